"""Asks the agent of this host for the healthy instances of a service. tidings and Consul get the same questions."""

import asyncio
import json
import socket
import struct

from harness.agents import DNS_PORT, HTTP_PORT
from settings import DNS_TIMEOUT_S

BLOCKING_WAIT_S = 10
# Consul adds up to a sixteenth to the wait.
BLOCKING_TIMEOUT_S = BLOCKING_WAIT_S + 2
NOERROR, NXDOMAIN = 0, 3
TYPE_A, CLASS_IN = 1, 1


async def ask_dns(service: str) -> list[str]:
    """The addresses in the A records. Raises OSError if the lookup fails."""
    name = b"".join(bytes([len(label)]) + label.encode() for label in (service, "service", "consul", ""))
    question = struct.pack(">6H", 1, 0, 1, 0, 0, 0) + name + struct.pack(">2H", TYPE_A, CLASS_IN)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as udp:
        udp.connect(("127.0.0.1", DNS_PORT))
        udp.send(question)
        async with asyncio.timeout(DNS_TIMEOUT_S):
            answer = await asyncio.get_running_loop().sock_recv(udp, 4096)
    code = answer[3] & 0xF
    if code not in (NOERROR, NXDOMAIN):
        raise OSError(f"response code {code}")
    # A record has 16 bytes and ends with its address, because its name points to the question.
    ends = [len(question) + 16 * (n + 1) for n in range(answer[7])]
    return sorted(socket.inet_ntoa(answer[end - 4 : end]) for end in ends)


async def ask_api(service: str, index: int) -> tuple[list[str], int]:
    """The addresses and their index, from a blocking query. Raises OSError if the lookup fails."""
    path = f"{health_path(service)}&index={index}&wait={BLOCKING_WAIT_S}s"
    async with asyncio.timeout(BLOCKING_TIMEOUT_S):
        head, body = await http_get("127.0.0.1", HTTP_PORT, path)
    headers = dict(line.lower().split(": ", 1) for line in head[1:])
    return addresses_in(body), int(headers["x-consul-index"])


async def http_get(ip: str, port: int, path: str) -> tuple[list[str], str]:
    """The lines of the head, and the body. Raises OSError unless the status is 200."""
    loop = asyncio.get_running_loop()
    response = b""
    with socket.socket(socket.AF_INET, socket.SOCK_STREAM | socket.SOCK_NONBLOCK) as tcp:
        await loop.sock_connect(tcp, (ip, port))
        await loop.sock_sendall(tcp, f"GET {path} HTTP/1.0\r\nHost: {ip}\r\n\r\n".encode())
        while part := await loop.sock_recv(tcp, 65536):
            response += part
    head, _, body = response.decode().partition("\r\n\r\n")
    if head.split()[1:2] != ["200"]:
        raise OSError(f"the response is {head[:12]!r} {body[:100]!r}")
    return head.splitlines(), body


def health_path(service: str) -> str:
    return f"/v1/health/service/{service}?passing"


def addresses_in(health: str) -> list[str]:
    return sorted(entry["Service"]["Address"] or entry["Node"]["Address"] for entry in json.loads(health))
