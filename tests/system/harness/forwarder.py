"""One address in front of several agents."""

import contextlib
import socket
import threading
from socketserver import BaseRequestHandler, ThreadingTCPServer

Address = tuple[str, int]


class Forwarder(ThreadingTCPServer):
    """Passes connections to `target` until the process ends. A client moves when `target` is another agent."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, address: Address, target: Address) -> None:
        super().__init__(address, ForwardedConnection)
        self.port = self.server_address[1]
        self.target = target
        threading.Thread(target=self.serve_forever, daemon=True).start()


class ForwardedConnection(BaseRequestHandler):
    server: Forwarder

    def handle(self) -> None:
        with contextlib.suppress(OSError), socket.create_connection(self.server.target) as agent:
            threading.Thread(target=copy, args=(agent, self.request), daemon=True).start()
            copy(self.request, agent)


def copy(source: socket.socket, sink: socket.socket) -> None:
    with contextlib.suppress(OSError):
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(65536):
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)
