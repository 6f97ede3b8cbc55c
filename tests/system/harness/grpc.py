"""Enough of protobuf and HTTP/2 for small calls of gRPC, on a connection that ends exactly when the test says so."""

import contextlib
import io
import socket
import struct
from typing import Any

from harness.endpoint import Failed, receive

# The values of a message, by the number of their field.
Fields = dict[int, list[Any]]

# RFC 9113, section 6.
DATA, HEADERS, RST_STREAM, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 3, 4, 6, 8
END_STREAM, ACK, END_HEADERS, INITIAL_WINDOW_SIZE = 1, 1, 4, 4
# No test receives that much, so the window is never updated.
WINDOW_BYTES = 1 << 30
FRAMES_PER_MESSAGE_MAX = 10_000


class Channel:
    """One connection, for one thread. Headers are not decoded: a call that ends without a message has failed."""

    def __init__(self, connection: socket.socket) -> None:
        self.connection = connection
        self.unread: dict[int, bytes] = {}
        self.ended: set[int] = set()
        self._write(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self._write_frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, WINDOW_BYTES))
        self._write_frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW_BYTES))

    def call(self, path: str, request: bytes) -> Fields:
        stream = self.open(path)
        self.send(stream, request, is_last=True)
        return self.receive(stream)

    def open(self, path: str) -> int:
        """Begins a call, and returns its stream."""
        stream = 2 * len(self.unread) + 1
        self.unread[stream] = b""
        headers = {":method": "POST", ":scheme": "http", ":path": path, ":authority": "localhost"}
        headers |= {"content-type": "application/grpc", "te": "trailers"}
        block = "".join(f"\0{len(name):c}{name}{len(value):c}{value}" for name, value in headers.items())
        self._write_frame(HEADERS, END_HEADERS, stream, block.encode())
        return stream

    def send(self, stream: int, message: bytes, is_last: bool = False) -> None:
        self._write_frame(DATA, END_STREAM if is_last else 0, stream, struct.pack(">BI", 0, len(message)) + message)

    def receive(self, stream: int) -> Fields:
        for _ in range(FRAMES_PER_MESSAGE_MAX):
            data = self.unread[stream]
            end = 5 + int.from_bytes(data[1:5], "big")
            if len(data) >= end:
                self.unread[stream] = data[end:]
                return decode(data[5:end])
            if self.has_ended(stream):
                break
            try:
                self._read_frame()
            except OSError as error:
                raise Failed(error) from error
        raise Failed("gRPC error", status=500)

    def has_ended(self, stream: int) -> bool:
        return stream in self.ended

    def close(self) -> None:
        self.connection.close()

    def _read_frame(self) -> None:
        length, kind, flags, stream = struct.unpack(">IBBI", b"\0" + receive(self.connection, 9))
        payload = receive(self.connection, length)
        if kind == DATA:
            self.unread[stream] += payload
        if kind in (SETTINGS, PING) and not flags & ACK:
            self._write_frame(kind, ACK, 0, payload if kind == PING else b"")
        if kind == RST_STREAM or (kind in (DATA, HEADERS) and flags & END_STREAM):
            self.ended.add(stream)

    def _write_frame(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        self._write(struct.pack(">IBBI", len(payload), kind, flags, stream)[1:] + payload)

    def _write(self, data: bytes) -> None:
        # The next read reports a broken connection, after the messages that arrived before.
        with contextlib.suppress(OSError):
            self.connection.sendall(data)


def encode(fields: dict[int, int | str | bytes]) -> bytes:
    data = b""
    for number, value in fields.items():
        if isinstance(value, int):
            data += varint(number << 3) + varint(value)
        else:
            content = value.encode() if isinstance(value, str) else value
            data += varint(number << 3 | 2) + varint(len(content)) + content
    return data


def decode(data: bytes) -> Fields:
    fields: Fields = {}
    source = io.BytesIO(data)
    while source.tell() < len(data):
        tag, value = read_varint(source), read_varint(source)
        fields.setdefault(tag >> 3, []).append(source.read(value) if tag & 7 == 2 else value)
    return fields


def varint(number: int) -> bytes:
    return bytes([number & 127 | 128]) + varint(number >> 7) if number > 127 else bytes([number])


def read_varint(source: io.BytesIO) -> int:
    [byte] = source.read(1)
    return byte & 127 | read_varint(source) << 7 if byte > 127 else byte
