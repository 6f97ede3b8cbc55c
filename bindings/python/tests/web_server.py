"""A server with a path for each kind of response. As a program, it is an instance of `web` with the id `victim`."""

import contextlib
import gzip
import hashlib
import http.server
import json
import threading

import tidings

AT_ONCE = 8


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def body(self):
        if not self.headers["transfer-encoding"]:
            return self.rfile.read(int(self.headers["content-length"] or 0))
        sizes = iter(lambda: int(self.rfile.readline(), 16), 0)
        body = b"".join(self.rfile.read(size + 2)[:-2] for size in sizes)
        self.rfile.readline()
        return body

    def reply(self, status, body=b"", *headers, length=None):
        lines = [f"HTTP/1.1 {status} Because", f"content-length: {length or len(body)}", *headers, "", ""]
        self.wfile.write("\r\n".join(lines).encode() + (b"" if self.command == "HEAD" else body))

    def answer(self):
        body = self.body()
        self.server.requests += 1
        match self.server.only or self.path:
            case "/cookies":
                self.reply(302, b"", "set-cookie: a=1", "set-cookie: b=2", "location: /")
            case "/moved":
                self.reply(307, b"moved", "location: /new?a=%2F")
            case "/gzip":
                self.reply(200, gzip.compress(b"tea" * 100_000, mtime=0), "content-encoding: gzip", "x-a: 1", "x-a: 2")
            case "/error":
                self.reply(503, b"why")
            case "/hang":
                self.rfile.read()
            case "/half":
                self.reply(200, b"half", length=8)
                self.rfile.read()
            case "/pause":
                self.reply(200, b"half", length=8)
                threading.Event().wait(1.2)
                self.wfile.write(b"full")
            case "/broken":
                self.reply(200, b"half", length=8)
                self.close_connection = True
            case "/hang-up":
                self.close_connection = True
            case "/together":
                self.server.together.wait(30)
                self.reply(200)
            case _:
                headers = sorted(one for one in self.headers.items() if one[0].lower() != "host")
                self.server.host = self.headers["host"]
                self.reply(200, json.dumps([self.command, self.path, headers, hashlib.sha1(body).hexdigest()]).encode())

    do_GET = do_HEAD = do_POST = do_PUT = answer


class WebServer(http.server.ThreadingHTTPServer):
    """With `only`, each request is answered as that path is."""

    request_queue_size = 1024

    def __init__(self, tls=None, only=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.tls = tls
        self.only = only
        self.requests = 0
        self.connections = set()
        self.together = threading.Barrier(AT_ONCE)
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def finish_request(self, request, address):
        self.connections.add(address)
        with contextlib.suppress(OSError), self.tls.wrap_socket(request, True) if self.tls else request as connection:
            super().finish_request(connection, address)
        self.connections.discard(address)

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


if __name__ == "__main__":
    tidings.Member().start().register("web", WebServer(only="/hang").server_port, id="victim")
    input()
