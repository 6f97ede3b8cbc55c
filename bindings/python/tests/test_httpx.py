"""Calls by name. Each test runs with both clients of httpx."""

import asyncio
import signal
import socket
import threading

import httpx
import tidings
import tidings.httpx
from support import PATIENCE, WithMembers, eventually, healthy


class PlainClient(WithMembers):
    def request(self, method, url, transport=None, **options):
        with httpx.Client(transport=tidings.httpx.Transport(self.a, **transport or {}), timeout=None) as client:
            return client.request(method, url, **options)

    def test_a_name_is_a_service_and_other_hosts_pass_through(self):
        _, port, requests = self.server()
        self.assertEqual(self.request("POST", "http://web/a%20b?c=d", content=b"tea").url.host, "web")
        self.request("GET", f"http://localhost:{port}/")
        self.assertEqual(requests, [("POST", "/a%20b?c=d", "web", b"tea"), ("GET", "/", f"localhost:{port}", b"")])
        self.assertRaisesRegex(httpx.ConnectError, 'no service "other"', self.request, "GET", "http://other/")
        mock = {"pass_through": ["web"], "transport": httpx.MockTransport(lambda _: httpx.Response(418))}
        self.assertEqual(self.request("GET", "http://web/", mock).status_code, 418)

    def test_only_a_request_that_is_safe_to_repeat_is_sent_twice(self):
        marked = {"extensions": {"idempotent": True}}
        for status in [500, 503, None]:
            for method, options, tries in [
                ("GET", {}, 2),
                ("POST", {}, 1),
                ("GET", {"content": b"x"}, 1),
                ("POST", {"content": b"x"} | marked, 2),
                ("POST", {"content": bytes(65537)} | marked, 1),
            ]:
                with self.subTest(status=status, method=method, tries=tries):
                    servers = [self.server(status), self.server(status)]
                    try:
                        self.assertEqual(self.request(method, "http://web/", **options).status_code, status)
                    except httpx.TransportError:
                        self.assertIsNone(status)
                    self.a.leave()
                    self.a.start()
                    self.assertEqual(sum(len(requests) for _, _, requests in servers), tries)

    def test_any_request_goes_on_after_a_refused_connection(self):
        _, _, requests = self.server()
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        refusing = self.a.register("web", closed.getsockname()[1])
        self.request("POST", "http://web/", content=b"tea", extensions={"key": self.key_of(refusing.id)})
        self.assertEqual(requests, [("POST", "/", "web", b"tea")])

    def test_an_open_request_moves_when_its_member_is_lost(self):
        _, _, requests = self.server()
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        silent.settimeout(PATIENCE)
        code = f"import tidings; tidings.Member().start().register('web', {silent.getsockname()[1]}, id='s'); input()"
        program = self.program("-c", code)
        eventually("both serve", lambda: len(healthy(self.a, "web")) == 2)

        def lose_member():
            self.enterContext(silent.accept()[0])
            program.send_signal(signal.SIGKILL)

        threading.Thread(target=lose_member).start()
        self.assertEqual(self.request("GET", "http://web/", extensions={"key": self.key_of("s")}).status_code, 200)
        self.assertEqual((len(requests), program.wait(PATIENCE)), (1, -signal.SIGKILL))

    def key_of(self, instance):
        return next(key for key in map(str, range(1000)) if self.a.service("web").owner(key).id == instance)


class AsyncClient(PlainClient):
    def request(self, method, url, transport=None, **options):
        async def main():
            by_name = tidings.httpx.AsyncTransport(self.a, **transport or {})
            async with asyncio.timeout(PATIENCE), httpx.AsyncClient(transport=by_name, timeout=None) as client:
                return await client.request(method, url, **options)

        return asyncio.run(main())
