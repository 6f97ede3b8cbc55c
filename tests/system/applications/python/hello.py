"""An HTTP service and its caller, on py-consul. row.py describes the arguments."""

import random
import signal
import socket
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.request import urlopen

import consul

HOUR_S = 3600
instances: list[str] = []


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(sys.argv[3].encode())


def provide(client: consul.Consul, ip: str, port: int) -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    server = HTTPServer((ip, port), Handler)
    threading.Thread(target=server.serve_forever).start()
    check = consul.Check.http(f"http://{ip}:{port}/", interval="2s")
    client.agent.service.register("hello", service_id=f"hello-{port}", address=ip, port=port, check=check)
    signal.sigtimedwait([signal.SIGTERM], HOUR_S)
    client.agent.service.deregister(f"hello-{port}")
    server.shutdown()


def follow(client: consul.Consul, end: float) -> None:
    index = None
    while time.monotonic() < end:
        try:
            index, entries = client.health.service("hello", passing=True, index=index)
            instances[:] = [f"{entry['Service']['Address']}:{entry['Service']['Port']}" for entry in entries]
        except (OSError, consul.ConsulException):
            time.sleep(1)  # The agent restarts, and the last list stays in use.


def consume(client: consul.Consul) -> None:
    threading.Thread(target=follow, args=(client, time.monotonic() + HOUR_S), daemon=True).start()
    for _ in range(20 * HOUR_S):
        time.sleep(0.05)
        start = time.time_ns() // 1_000_000
        try:
            with urlopen(f"http://{random.choice(instances)}/", timeout=1) as response:
                print("call", start, "ok", int(response.read()), flush=True)
        except (OSError, IndexError, ValueError) as error:
            print("call", start, "failed", error, flush=True)


if __name__ == "__main__":
    agent_host, agent_port = sys.argv[2].split(":")
    agent = consul.Consul(agent_host, int(agent_port))
    if sys.argv[1] == "provider":
        provide(agent, socket.gethostbyname(socket.gethostname()), int(sys.argv[3]))
    else:
        consume(agent)
