"""Gives Consul and tidings the same health checks of the same servers, and compares their statuses."""

import base64
import http.server
import socket
import ssl
import threading
import time
from typing import Any

from rig import CONSUL, TIDINGS, Servers, Table, ask, main, register, run, until

PLAIN, VERSION_3, VERSION_1, LATE, CLOSED = range(9000, 9005)
URL = f"http://127.0.0.1:{PLAIN}"

# Paths that redirect, each with its Location.
MOVED = {
    "/a": "ok/",
    "/b": "./ok",
    "/c/d": "../ok",
    "/e": f"//127.0.0.1:{PLAIN}/ok",
    "/f": "/ok",
    "/g": "ok?next=1",
    "/h": "ok#part",
    "/i": f"HTTP://localhost:{PLAIN}/ok",
    "/j": "/ok with space",
    "/k": "/missing",
    "/loop": "loop",
}

CHECKS: dict[str, dict[str, object]] = {
    "HTTP": {"HTTP": f"{URL}/ok"},
    "status 404": {"HTTP": f"{URL}/missing"},
    "status 429": {"HTTP": f"{URL}/busy"},
    "localhost": {"HTTP": f"http://localhost:{PLAIN}/ok"},
    "a scheme in capitals": {"HTTP": f"HTTP://127.0.0.1:{PLAIN}/ok"},
    "a space in the path": {"HTTP": f"{URL}/ok now"},
    "HTTP without a host": {"HTTP": f"http://:{PLAIN}/ok"},
    "an answer after the interval": {"HTTP": f"{URL}/ok-slow", "Timeout": "5s"},
    "an answer within the default timeout": {"HTTP": f"{URL}/ok-slow"},
    "an answer after the timeout": {"HTTP": f"{URL}/ok-slow", "Timeout": "500ms"},
    "a body that breaks off": {"HTTP": f"{URL}/ok-short"},
    "a body without an end": {"HTTP": f"{URL}/ok-endless", "Timeout": "2s"},
    "an escaped password": {"HTTP": f"http://user:p%40ss@127.0.0.1:{PLAIN}/secret"},
    "a wrong password": {"HTTP": f"http://user:other@127.0.0.1:{PLAIN}/secret"},
    "PUT becomes GET after 302": {"HTTP": f"{URL}/f", "Method": "PUT"},
    "a header without values": {"HTTP": f"{URL}/ok", "Header": {"X-A": None}},
    "an unknown certificate": {"HTTP": f"https://127.0.0.1:{VERSION_3}/ok"},
    "TLSSkipVerify": {"HTTP": f"https://127.0.0.1:{VERSION_3}/ok", "TLSSkipVerify": True},
    "TLSSkipVerify with X.509 version 1": {"HTTP": f"https://127.0.0.1:{VERSION_1}/ok", "TLSSkipVerify": True},
    "TCP": {"TCP": f"localhost:{PLAIN}"},
    "TCP without a host": {"TCP": f":{PLAIN}"},
    "TCP at a closed port": {"TCP": f":{CLOSED}"},
    "an interval of 10 ns": {"TCP": f":{PLAIN}", "Interval": 10},
    "HTTP and TCP": {"HTTP": f"{URL}/ok", "TCP": f":{CLOSED}"},
    "a deregistration after a year": {"TCP": f":{PLAIN}", "DeregisterCriticalServiceAfter": "8760h"},
    "a slow start": {"TCP": f"127.0.0.1:{LATE}", "DeregisterCriticalServiceAfter": "1s"},
    "an empty check": {"Interval": None},
    "HTTP and TTL": {"HTTP": f"{URL}/ok", "TTL": "1h", "Status": "passing"},
    "an unknown field": {"TCP": f":{PLAIN}", "Timeuot": "1s"},
    "the port 80800": {"HTTP": "http://127.0.0.1:80800/"},
    **{f"Location: {location}": {"HTTP": URL + path} for path, location in MOVED.items()},
}

INTENDED = {
    "a body without an end": "A response must end within the timeout",
    "HTTP and TTL": "are ignored with a warning in the log",
    "an unknown field": "are ignored with a warning in the log",
    "the port 80800": "A port above 65,535 is refused",
}


class Backend(http.server.BaseHTTPRequestHandler):
    """Speaks HTTP/1.0, so a body ends with its connection, and sends no close_notify."""

    def do_GET(self) -> None:
        if self.path == "/ok-slow":
            time.sleep(1.5)
        has_password = self.headers["Authorization"] == "Basic " + base64.b64encode(b"user:p@ss").decode()
        if self.path in MOVED:
            self.send_response(302)
            self.send_header("Location", MOVED[self.path])
        elif self.path == "/busy":
            self.send_response(429)
        else:
            self.send_response(200 if has_password or self.path.startswith("/ok") else 404)
        if self.path == "/ok-short":
            self.send_header("Content-Length", "100")
        self.end_headers()
        if self.path == "/ok-endless":
            time.sleep(5)

    def do_PUT(self) -> None:
        if self.path in MOVED:
            self.do_GET()
        else:
            self.send_error(405)

    def log_message(self, format: str, *args: object) -> None:
        pass


class QuietServer(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def handle_error(self, request: socket.socket | tuple[bytes, socket.socket], client_address: object) -> None:
        """Checks close their connections early."""


def serve(port: int, tls: ssl.SSLContext | None = None) -> None:
    server = QuietServer(("127.0.0.1", port), Backend)
    if tls:
        server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever, daemon=True).start()


def certified(servers: Servers, command: str) -> ssl.SSLContext:
    """A TLS server with the files `key` and `certificate` that this command writes."""
    code, printed = run("sh", "-c", command, cwd=servers.work)
    if code != 0:
        raise RuntimeError(printed)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(servers.work / "certificate", servers.work / "key")
    return context


def checks_at(base: int) -> Any:
    return ask(base + 1, "/v1/agent/checks").body


def have_results(base: int) -> bool:
    """Whether each check that the agent runs has run, and the slow service is healthy or gone."""
    checks = checks_at(base).values()
    is_late = any(check["ServiceID"] == "a slow start" and check["Status"] != "passing" for check in checks)
    return not is_late and all(check["Output"] or check["Type"] == "ttl" for check in checks)


def cases(servers: Servers, table: Table) -> None:
    request = "openssl req -newkey rsa:2048 -nodes -keyout key -subj /CN=localhost"
    serve(PLAIN)
    serve(VERSION_3, certified(servers, f"{request} -x509 -out certificate"))
    # Before OpenSSL 3.2, a certificate without extensions has version 1.
    signing = "openssl x509 -req -in request -signkey key -out certificate"
    serve(VERSION_1, certified(servers, f"{request} -out request && {signing}"))
    servers.consul(1)
    servers.tidings(1)
    statuses = {
        (base, name): register(base + 1, ID=name, Name="web", Port=1, Check={"Interval": "1s", **check}).status
        for name, check in CHECKS.items()
        for base in (CONSUL, TIDINGS)
    }
    # The start of this service takes longer than its check allows.
    time.sleep(4)
    serve(LATE)
    until(lambda: have_results(CONSUL) and have_results(TIDINGS))
    results = {base: checks_at(base) for base in (CONSUL, TIDINGS)}
    for name in CHECKS:
        original, ours = (
            (statuses[base, name], results[base].get(f"service:{name}", {}).get("Status")) for base in (CONSUL, TIDINGS)
        )
        table.record(name, original, ours)


if __name__ == "__main__":
    main(cases, "docs/interfaces/consul.md", INTENDED)
