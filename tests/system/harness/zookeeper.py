"""A small client of ZooKeeper, whose session moves only when the test says so."""

import io
import socket
import struct

from harness.endpoint import ZOOKEEPER_PORT, Endpoint, Failed, receive

CREATE, DELETE, GET_DATA, SET_DATA, GET_CHILDREN, PING, CLOSE = 1, 2, 4, 5, 8, 11, -11
NODE_EXISTS = -110
ANY_VERSION, EPHEMERAL, ALL_PERMISSIONS, PING_XID = -1, 1, 31, -2


class Session:
    def __init__(self, timeout_s: int = 30) -> None:
        self.timeout_s = timeout_s
        self.connection: socket.socket | None = None
        self.agent: Endpoint | None = None
        self.abandon()

    def connect(self, at: Endpoint) -> bool:
        """False if the session has expired. The next call then opens a new one."""
        if self.agent is at:
            return True
        self.disconnect()
        self.connection = at.connect(ZOOKEEPER_PORT)
        answer = self._exchange(struct.pack(">iqiqi", 0, self.zxid, self.timeout_s * 1000, self.id, 16) + self.password)
        _, timeout_ms, session = struct.unpack(">iiq", answer[:16])
        if timeout_ms == 0:
            self.abandon()
            return False
        self.id: int = session
        self.password: bytes = answer[20:36]
        self.agent = at
        return True

    def disconnect(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = self.agent = None

    def abandon(self) -> None:
        """Forgets the session without telling the agent, as in a crash."""
        self.disconnect()
        self.id, self.password = 0, bytes(16)
        self.zxid: int = 0

    def close(self) -> None:
        try:
            self._ask(CLOSE)
        finally:
            self.abandon()

    def create(self, path: str, data: str) -> None:
        acl = number(1) + number(ALL_PERMISSIONS) + text("world") + text("anyone")
        self._ask(CREATE, text(path) + text(data) + acl + number(EPHEMERAL))

    def set_data(self, path: str, data: str) -> None:
        self._ask(SET_DATA, text(path) + text(data) + number(ANY_VERSION))

    def delete(self, path: str) -> None:
        self._ask(DELETE, text(path) + number(ANY_VERSION))

    def ping(self) -> None:
        self._ask(PING)

    def data(self, path: str) -> str:
        return read_text(self._ask(GET_DATA, text(path) + b"\0"))

    def children(self, path: str, watch: bool = False) -> list[str]:
        answer = self._ask(GET_CHILDREN, text(path) + bytes([watch]))
        return [read_text(answer) for _ in range(int.from_bytes(answer.read(4), "big"))]

    def _ask(self, call: int, body: bytes = b"") -> io.BytesIO:
        answer = self._exchange(number(PING_XID if call == PING else 1) + number(call) + body)
        _, zxid, error = struct.unpack(">iqi", answer[:16])
        self.zxid = max(self.zxid, zxid)
        if error:
            raise Failed(f"ZooKeeper error {error}", error)
        return io.BytesIO(answer[16:])

    def _exchange(self, data: bytes) -> bytes:
        if not self.connection:
            raise Failed("the session has no connection", was_sent=False)
        try:
            self.connection.sendall(number(len(data)) + data)
            return receive(self.connection, int.from_bytes(receive(self.connection, 4), "big"))
        except OSError as error:
            self.disconnect()
            raise Failed(error) from error


def number(value: int) -> bytes:
    return struct.pack(">i", value)


def text(value: str) -> bytes:
    return number(len(value.encode())) + value.encode()


def read_text(source: io.BytesIO) -> str:
    return source.read(int.from_bytes(source.read(4), "big")).decode()
