"""A web server that answers with its identity: `server.py PORT IDENTITY STATUS`."""

import contextlib
import socket
import sys


def listen(port):
    return socket.create_server(("", port), family=socket.AF_INET6, dualstack_ipv6=True)


def serve(listener, identity, status=200):
    """Returns when the listener is shut down."""
    with listener, contextlib.suppress(OSError):
        while True:
            connection, _ = listener.accept()
            with connection, contextlib.suppress(OSError):
                connection.settimeout(1)
                if connection.recv(4096):
                    connection.sendall(f"HTTP/1.0 {status} -\r\n\r\n{identity}".encode())


if __name__ == "__main__":
    serve(listen(int(sys.argv[1])), *sys.argv[2:])
