"""A web server that answers with its identity: `server.py PORT IDENTITY STATUS`."""

import contextlib
import socket
import sys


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
    serve(socket.create_server(("", int(sys.argv[1]))), *sys.argv[2:])
