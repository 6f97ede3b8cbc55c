"""The package changes nothing in a program but its calls by name, and a switch leaves even those to mocks."""

import asyncio
import gc
import json
import os
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path
from unittest import mock

import httpx
import plain_calls
import requests
import tidings
import tidings.httpx
import tidings.requests
from support import PATIENCE, WithMembers
from web_server import WebServer

SWITCH = {"TIDINGS_PASS_THROUGH": "true"}

PROCESS_STATE = """
import importlib, logging, os, signal, sys, threading, warnings
import aiohttp, aiohttp.client_reqrep, gunicorn.arbiter, httpx, httpx2, requests, uvicorn

def state():
    found = {"signals": [signal.getsignal(one) for one in signal.valid_signals()], "variables": dict(os.environ)}
    found |= {"threads": threading.active_count(), "descriptors": len(os.listdir("/dev/fd"))}
    found |= {"log": (logging.root.level, logging.root.handlers[:]), "warnings": warnings.filters[:]}
    for name in loaded:
        for key, value in list(vars(sys.modules[name]).items()):
            found[name, key] = id(value)
            if isinstance(value, type):
                found |= {(name, key, inner): id(one) for inner, one in vars(value).items()}
    return found

loaded = list(sys.modules.keys() - {"__main__"})
before = state()
for name in "aiohttp gunicorn httpx httpx2 requests testing uvicorn".split():
    importlib.import_module(f"tidings.{name}")
after = state()
print([key for key in before if before[key] != after.get(key)])
"""


def output_of(*arguments, **variables):
    command = [sys.executable, *arguments]
    variables = os.environ | variables
    done = subprocess.run(command, env=variables, capture_output=True, text=True, timeout=4 * PATIENCE, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


class PlainCalls(WithMembers):
    def test_an_import_changes_no_handler_logger_or_module(self):
        self.assertEqual(output_of("-c", PROCESS_STATE), "[]\n")

    def test_a_call_to_an_address_is_the_same_without_the_package_after_its_import_and_through_it(self):
        server = self.enterContext(WebServer())
        origin = f"http://127.0.0.1:{server.server_port}"
        variables = {"http_proxy": origin, "no_proxy": "127.0.0.1"}
        results = [json.loads(output_of(plain_calls.__file__, use, origin, **variables)) for use in plain_calls.USES]
        for client, without in results[0].items():
            with self.subTest(client):
                self.assertEqual([one[client] for one in results[1:]], [without] * 2)
                self.assertEqual(without["proxied"][0], 200)

    def test_a_call_by_name_uses_no_proxy_of_the_environment(self):
        _, _, seen = self.server()
        with mock.patch.dict(os.environ, http_proxy="http://127.0.0.1:1"):
            client = self.enterContext(httpx.Client(transport=tidings.httpx.Transport(self.a)))
        self.assertEqual((client.get("http://web/").status_code, len(seen)), (200, 1))

    def test_calls_by_name_need_neither_valid_proxy_variables_nor_the_real_class_of_the_client(self):
        self.server()
        with mock.patch.dict(os.environ, all_proxy="unknown://127.0.0.1:1"), mock.patch("httpx.Client"):
            transport = tidings.httpx.Transport(self.a)
        with httpx.Client(transport=transport) as client:
            self.assertEqual(client.get("http://web/").status_code, 200)

    def test_tracing_of_httpx_sees_the_name_and_another_transport_the_address(self):
        _, port, _ = self.server()
        urls = []
        send = httpx.HTTPTransport.handle_request

        def traced(transport, request):
            urls.append(str(request.url))
            return send(transport, request)

        other = type("Other", (httpx.HTTPTransport,), {})()
        with mock.patch.object(httpx.HTTPTransport, "handle_request", traced):
            for inner in [None, other]:
                with httpx.Client(transport=tidings.httpx.Transport(self.a, transport=inner)) as client:
                    client.get("http://web/a?b").raise_for_status()
        self.assertEqual(urls, ["http://web/a?b", f"http://127.0.0.1:{port}/a?b"])

    def test_a_closed_event_loop_leaves_no_descriptor(self):
        self.server()

        def count_after(loops):
            for _ in range(loops):
                asyncio.run(self.a.service("web").call_async(lambda address: asyncio.sleep(0, address)))
            gc.collect()
            return len(os.listdir("/dev/fd"))

        self.assertEqual(count_after(1), count_after(20))

    def test_calls_share_their_threads(self):
        self.server()
        web = self.a.service("web")
        threads = {web.call(lambda _: threading.current_thread(), idempotent=True) for _ in range(50)}
        self.assertLess(len(threads), 10)


class Switch(unittest.TestCase):
    def test_a_member_needs_no_cluster_and_waits_for_no_instance(self):
        seed = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        seed.bind(("127.0.0.1", 0))
        seed.setblocking(False)
        variables = SWITCH | {"TIDINGS_JOIN": f"127.0.0.1:{seed.getsockname()[1]}", "TIDINGS_KEY_FILE": "missing"}
        with mock.patch.dict(os.environ, variables), self.assertLogs("tidings", "WARNING") as log:
            with tidings.Member(name="shop", cluster="production", identity="missing") as member:
                self.assertEqual((member.name, list(member.discover("payments"))), ("shop", []))
            end = time.monotonic() + PATIENCE
            while not log.output and time.monotonic() < end:
                time.sleep(0.01)
        self.assertIn("TIDINGS_PASS_THROUGH is on", log.output[0])
        self.assertRaises(BlockingIOError, seed.recv, 1)

    def test_only_a_true_value_lets_calls_pass_through(self):
        session = self.enterContext(tidings.requests.Session(tidings.Member()))
        self.enterContext(mock.patch.object(requests.adapters.HTTPAdapter, "send", side_effect=EOFError))
        cases = [("1", EOFError), ("false", tidings.StoppedError), ("", tidings.StoppedError)]
        for value, error in [*cases, ("maybe", tidings.InvalidError)]:
            with self.subTest(value), mock.patch.dict(os.environ, TIDINGS_PASS_THROUGH=value):
                self.assertRaises(error, session.get, "http://payments/orders")

    def test_a_private_cluster_has_its_instances_all_the_same(self):
        code = """if True:
            import tidings.adapters
            def test(tidings_cluster):
                assert tidings.adapters.ServiceNames(tidings_cluster).find("http", "web", None)
                assert len(tidings.Member().start().members()) == 2
        """
        file = Path(self.enterContext(tempfile.TemporaryDirectory()), "test_own.py")
        file.write_text(code)
        output_of("-m", "pytest", "--rootdir", file.parent, file, **SWITCH)
