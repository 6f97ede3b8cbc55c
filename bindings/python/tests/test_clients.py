"""With each client, a call by name behaves like a direct call. CALLS is the number of calls around cancellations."""

import asyncio
import contextlib
import functools
import gc
import os
import random
import signal
import ssl
import unittest
from concurrent.futures import ThreadPoolExecutor

import aiohttp
import anyio
import httpx
import httpx2
import requests
import tidings.aiohttp
import tidings.httpx
import tidings.httpx2
import tidings.requests
import trustme
import web_server
from support import PATIENCE, WithMembers, eventually, healthy
from web_server import AT_ONCE, WebServer

CALLS = int(os.environ.get("CALLS", "160"))
AUTHORITY = trustme.CA()
CHUNKS = [bytes([number]) * 100_000 for number in range(20)]
REQUESTS = [
    ("GET", "/a%20b?c=d%26e", {"headers": {"x-own": "1", "authorization": "secret"}}),
    ("HEAD", "/gzip", {}),
    ("GET", "/gzip", {}),
    ("GET", "/cookies", {}),
    ("POST", "/moved", {"body": b"tea", "headers": {"authorization": "secret"}}),
    ("POST", "/", {"body": CHUNKS}),
    ("GET", "/error", {}),
    ("POST", "/error", {"body": b"tea"}),
    ("GET", "/broken", {}),
    ("POST", "/hang-up", {}),
    ("GET", "/hang", {"timeout": 0.3}),
    ("GET", "/half", {"timeout": 1}),
]


async def async_chunks(chunks):
    for chunk in chunks:
        yield chunk


def described(response, status, body):
    path = str(response.url).split("/", 3)[3]
    return status, sorted(response.headers.items()), body, len(response.history), path


class ClientTests:
    """`client(member)` gives a function that makes a request. Without a member it is the plain client."""

    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(AT_ONCE))
        self.authority = self.enterContext(AUTHORITY.cert_pem.tempfile())
        self.trust = ssl.create_default_context(cafile=self.authority)

    def web(self, id="web", **options):
        server = self.enterContext(WebServer(**options))
        self.a.register("web", server.server_port, id=id)
        return server

    def key_of(self, instance):
        return next(key for key in map(str, range(1000)) if self.a.service("web").owner(key).id == instance)

    async def result(self, call):
        [result] = await asyncio.gather(call, return_exceptions=True)
        return type(result) if isinstance(result, Exception) else result

    async def cancel_after(self, seconds, request, url):
        """A thread has only the client's timeout."""
        await self.result(request("GET", url, timeout=seconds))

    async def test_each_kind_of_request_has_the_result_of_a_direct_one(self):
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        AUTHORITY.issue_cert("localhost", "secure").configure_cert(tls)
        for scheme, name, context in [("http", "web", None), ("https", "secure", tls)]:
            server = self.enterContext(WebServer(context))
            self.a.register(name, server.server_port)
            direct = f"{scheme}://localhost:{server.server_port}"
            plain, by_name = self.client(None), self.client(self.a)
            for method, path, options in REQUESTS:
                named = f"{scheme}://{name}{path}"
                calls = [plain(method, direct + path, **options), by_name(method, named, **options)]
                wanted, got = await asyncio.gather(*map(self.result, calls))
                self.assertEqual(got, wanted, f"{scheme} {method} {path}")
                self.assertEqual(isinstance(got, type), path in ["/broken", "/hang-up", "/hang", "/half"], got)
            self.assertEqual(await by_name("GET", f"{direct}/gzip"), await plain("GET", f"{direct}/gzip"))
            self.assertIn(b"a=1; b=2", (await by_name("GET", f"{scheme}://{name}/"))[2])
            self.assertEqual(server.host, name)
        # The pool has a connection to this address, with a certificate for another name.
        self.a.register("other", server.server_port)
        wrong_name = await self.result(plain("GET", f"https://127.0.0.1:{server.server_port}/"))
        self.assertIs(await self.result(by_name("GET", "https://other/")), wrong_name)

    async def test_cancelled_calls_leave_no_more_connections_than_direct_ones(self):
        async def connections_left(request, server, origin):
            chance = random.Random(1)

            async def call_often():
                for _ in range(CALLS // AT_ONCE // 2):
                    self.assertEqual((await request("GET", f"{origin}/"))[0], 200)
                    path = chance.choice(["/", "/error", "/hang", "/half"])
                    await self.cancel_after(chance.uniform(0.0001, 0.03), request, origin + path)

            await asyncio.gather(*(call_often() for _ in range(AT_ONCE)))
            # Now the pool is as full as these callers can make it.
            await asyncio.gather(*(request("GET", f"{origin}/together") for _ in range(AT_ONCE)))
            for _ in range(20):
                gc.collect()
                await asyncio.sleep(0.1)
                if len(server.connections) <= AT_ONCE:
                    break
            return len(server.connections)

        server = self.enterContext(WebServer())
        plain = await connections_left(self.client(None), server, f"http://127.0.0.1:{server.server_port}")
        by_name = await connections_left(self.client(self.a), self.web(), "http://web")
        print(f"{type(self).__name__}: {by_name} connections after {CALLS} calls by name, {plain} after direct ones")
        self.assertLessEqual(by_name, plain)

    async def test_a_killed_or_stopped_instance_loses_no_call_that_is_safe_to_repeat(self):
        self.web()
        request = self.client(self.a)
        for fault in [signal.SIGKILL, signal.SIGSTOP]:
            victim = self.program(web_server.__file__)
            eventually("both serve", lambda: len(healthy(self.a, "web")) == 2)
            with tidings.call_options(key=self.key_of("victim"), idempotent=True):
                calls = asyncio.gather(request("GET", "http://web/"), request("POST", "http://web/", body=b"tea"))
            self.assertFalse((await asyncio.wait([calls], timeout=0.2))[0])
            victim.send_signal(fault)
            self.assertEqual([result[0] for result in await calls], [200, 200])
            eventually("one serves", lambda: len(healthy(self.a, "web")) == 1)

    async def test_a_hung_server_has_the_timeout_of_an_attempt_and_no_post_is_sent_twice(self):
        good = self.web()
        hung = self.web("hung", only="/hang")
        request = self.client(self.a, services=[self.a.service("web", attempt_timeout=1)])
        with tidings.call_options(key=self.key_of("hung")):
            calls = [request(method, "http://web/") for method in ["GET", "POST"]]
            answer, error = await asyncio.gather(*map(self.result, calls))
        self.assertEqual((answer[0], "Timeout" in error.__name__, good.requests), (200, True, 1))
        with tidings.call_options(key=self.key_of("web")):
            self.assertEqual((await request("GET", "http://web/pause"))[2], b"halffull", "the body has no such limit")
        self.assertEqual(hung.connections, set())

    async def test_a_streamed_body_goes_on_after_a_refused_connection(self):
        request = self.client(self.a)
        self.assertTrue(issubclass(await self.result(request("GET", "http://web/")), tidings.NoInstanceError))
        self.web()
        wanted = await request("POST", "http://web/", body=CHUNKS)
        with WebServer() as closed:
            self.a.register("web", closed.server_port, id="closed")
        with tidings.call_options(key=self.key_of("closed")):
            self.assertEqual(await request("POST", "http://web/", body=CHUNKS), wanted)


class Requests(ClientTests, WithMembers, unittest.IsolatedAsyncioTestCase):
    def client(self, member, **names):
        session = self.enterContext(tidings.requests.Session(member, **names) if member else requests.Session())
        session.trust_env = False

        def request(method, url, body=None, timeout=PATIENCE, **options):
            data = iter(body) if body is CHUNKS else body
            response = session.request(method, url, data=data, timeout=timeout, verify=self.authority, **options)
            return described(response, response.status_code, response.content)

        return functools.partial(asyncio.to_thread, request)

    def test_a_service_never_gets_the_password_of_a_proxy(self):
        self.web()
        with tidings.requests.Session(self.a) as session:
            response = session.get("http://web/moved", proxies={"http": "http://user:secret@127.0.0.1:1"})
        self.assertEqual((len(response.history), "Proxy" in response.text), (1, False))


class Aiohttp(ClientTests, WithMembers, unittest.IsolatedAsyncioTestCase):
    def client(self, member, **names):
        session = aiohttp.ClientSession(middlewares=[tidings.aiohttp.ByName(member, **names)] if member else [])
        self.addAsyncCleanup(session.close)

        async def request(method, url, body=None, timeout=PATIENCE, **options):
            options |= {"data": async_chunks(body) if body is CHUNKS else body, "ssl": self.trust}
            async with session.request(method, url, timeout=aiohttp.ClientTimeout(timeout), **options) as response:
                return described(response, response.status, await response.read())

        return request

    async def cancel_after(self, seconds, request, url):
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await request("GET", url)


class Httpx(ClientTests, WithMembers, unittest.IsolatedAsyncioTestCase):
    library, adapter = httpx, tidings.httpx

    def client(self, member, **names):
        plain = self.library.HTTPTransport(verify=self.trust)
        transport = self.adapter.Transport(member, transport=plain, **names) if member else plain
        client = self.enterContext(self.library.Client(transport=transport, follow_redirects=True, timeout=PATIENCE))

        def request(method, url, body=None, **options):
            response = client.request(method, url, content=iter(body) if body is CHUNKS else body, **options)
            return described(response, response.status_code, response.content)

        return functools.partial(asyncio.to_thread, request)


class AsyncHttpx(Httpx):
    def client(self, member, **names):
        plain = self.library.AsyncHTTPTransport(verify=self.trust)
        transport = self.adapter.AsyncTransport(member, transport=plain, **names) if member else plain
        client = self.library.AsyncClient(transport=transport, follow_redirects=True, timeout=PATIENCE)
        self.addAsyncCleanup(client.aclose)

        async def request(method, url, body=None, **options):
            content = async_chunks(body) if body is CHUNKS else body
            response = await client.request(method, url, content=content, **options)
            return described(response, response.status_code, response.content)

        return request

    async def cancel_after(self, seconds, request, url):
        with anyio.move_on_after(seconds):
            await request("GET", url)


class Httpx2(Httpx):
    library, adapter = httpx2, tidings.httpx2


class AsyncHttpx2(AsyncHttpx):
    library, adapter = httpx2, tidings.httpx2
