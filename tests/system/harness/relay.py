"""Passes HTTP/1.1 between a program and an agent byte for byte, and notes the status of each request."""

import contextlib
import re
import socket
import threading
from collections import Counter
from socketserver import BaseRequestHandler, ThreadingTCPServer

from harness.agents import HTTP_PORT

RELAY_PORT = 8400


class Relay(ThreadingTCPServer):
    """Listens at RELAY_PORT of loopback until the script ends."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", RELAY_PORT), Connection)
        self.answered: list[tuple[str, int]] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def count(self, request: str) -> int:
        """How often a request such as `GET /v1/agent/self` was answered. Its query does not count."""
        return sum(one == request for one, _ in self.answered)

    def refusals(self) -> Counter[str]:
        """Counts the answers with an error, as in `GET /v1/kv/x: 404`."""
        return Counter(f"{request}: {status}" for request, status in self.answered if status >= 400)


class Connection(BaseRequestHandler):
    """The client must wait for each response before its next request, as the clients for Go do."""

    server: Relay
    pending = ""

    def handle(self) -> None:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", HTTP_PORT)) as agent:
            threading.Thread(target=self.pass_responses, args=(agent,), daemon=True).start()
            while data := self.request.recv(65536):
                if line := re.match(rb"([A-Z]+ /[^ ?]*)\S* HTTP/1\.1\r\n", data):
                    self.pending = line[1].decode()
                agent.sendall(data)
            agent.shutdown(socket.SHUT_RDWR)

    def pass_responses(self, agent: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := agent.recv(65536):
                if line := re.match(rb"HTTP/1\.1 (\d{3}) ", data):
                    self.server.answered.append((self.pending, int(line[1])))
                self.request.sendall(data)
            self.request.shutdown(socket.SHUT_RDWR)
