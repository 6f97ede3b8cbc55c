"""Members and servers for the tests. All are on loopback, in a cluster of their own."""

import http.server
import os
import subprocess
import sys
import threading
import time
import unittest

import tidings

PATIENCE = 30
SETTINGS = {"cluster": f"python-{os.getpid()}", "bind": "127.0.0.1:0"}


def eventually(what, is_so):
    end = time.monotonic() + PATIENCE
    while not is_so():
        assert time.monotonic() < end, f"waited in vain until {what}"
        time.sleep(0.01)


def healthy(member, service):
    try:
        return member.service(service).lookup()
    except tidings.NoInstanceError:
        return ()


class WithMembers(unittest.TestCase):
    def setUp(self):
        self.a = self.enterContext(tidings.Member(name="a", **SETTINGS))

    def member(self, name):
        return self.enterContext(tidings.Member(name=name, join=[self.a.address], **SETTINGS))

    def program(self, *arguments, **variables):
        """Starts Python, whose member joins `a`."""
        variables |= {"TIDINGS_CLUSTER": SETTINGS["cluster"], "TIDINGS_JOIN": self.a.address}
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        process = subprocess.Popen([sys.executable, *arguments], env=os.environ | variables, text=True, **pipes)
        self.addCleanup(self.enterContext(process).kill)
        return process

    def server(self, status=200):
        """Starts an instance of `web` that notes its requests. Without a status, it hangs up."""
        requests = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def answer(self):
                body = self.rfile.read(int(self.headers.get("content-length", 0)))
                requests.append((self.command, self.path, self.headers["host"], body))
                if status:
                    self.send_response(status)
                    self.end_headers()

            do_GET = do_POST = answer

            def log_message(self, *_):
                pass

        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.shutdown)
        return self.a.register("web", server.server_port), server.server_port, requests
