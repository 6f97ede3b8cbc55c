"""A server, and the callers that find it through DNS and xDS. Each prints a line for every call.

    programs.py server | dns | xds
"""

import concurrent.futures
import http.server
import socket
import struct
import sys
import time
import urllib.request
from collections.abc import Callable

import grpc

RUN_SECONDS = 300
CALL_EVERY = 0.02
TIMEOUT = 0.5


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        print(f"{time.time():.3f} {self.path.strip('/') or 'library'}", flush=True)
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


def serve() -> None:
    def answer(request, _context):
        print(f"{time.time():.3f} xds", flush=True)
        return request

    rpc = grpc.server(concurrent.futures.ThreadPoolExecutor(2))
    methods = {"Call": grpc.unary_unary_rpc_method_handler(answer)}
    rpc.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("Test", methods)])
    rpc.add_insecure_port("0.0.0.0:50051")
    rpc.start()
    http.server.ThreadingHTTPServer(("0.0.0.0", 80), Page).serve_forever()


def call_through_dns() -> None:
    name = b"".join(bytes([len(label)]) + label for label in (b"web", b"query", b"consul", b""))
    question = struct.pack(">6H", 1, 0, 1, 0, 0, 0) + name + struct.pack(">2H", 1, 1)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
        udp.settimeout(TIMEOUT)
        udp.sendto(question, ("127.0.0.1", 8600))
        answer = udp.recv(512)
    if answer[7] == 0:
        raise OSError("no address")
    address = socket.inet_ntoa(answer[len(question) + 12 : len(question) + 16])
    urllib.request.urlopen(f"http://{address}/dns", timeout=TIMEOUT).close()


def keep_calling(way: str, call: Callable[[], object]) -> None:
    end = time.time() + RUN_SECONDS
    while (began := time.time()) < end:
        try:
            call()
            print(f"{began:.3f} {way} web answered", flush=True)
        except (OSError, grpc.RpcError) as error:
            print(f"{began:.3f} {way} web failed {error!r}".replace("\n", " "), flush=True)
        time.sleep(CALL_EVERY)


if sys.argv[1] == "server":
    serve()
elif sys.argv[1] == "dns":
    keep_calling("dns", call_through_dns)
else:
    method = grpc.insecure_channel("xds:///rpc").unary_unary("/Test/Call")
    keep_calling("xds", lambda: method(b"", timeout=TIMEOUT))
