"""An HTTP server that knows nothing of registries. On SIGTERM it finishes its open calls, and ends.

server.py PID_FILE
"""

import contextlib
import os
import signal
import socketserver
import sys
import time
from pathlib import Path

from settings import CALL_TIMEOUT_S, DATABASE_AWAY, SERVER_PORT

# So that some calls are in progress when the server ends.
WORK_S = 0.002


class Handler(socketserver.StreamRequestHandler):
    timeout = CALL_TIMEOUT_S

    def handle(self) -> None:
        with contextlib.suppress(OSError):
            is_check = b"/health" in self.rfile.readline()
            while self.rfile.readline().strip():
                pass
            time.sleep(WORK_S)
            status = b"503 Service Unavailable" if is_check and Path(DATABASE_AWAY).exists() else b"200 OK"
            self.wfile.write(b"HTTP/1.0 %s\r\nContent-Length: 0\r\n\r\n" % status)


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 1024


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    Path(sys.argv[1]).write_text(str(os.getpid()))
    with Server(("0.0.0.0", SERVER_PORT), Handler) as server:
        server.serve_forever()
