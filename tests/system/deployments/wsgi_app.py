"""The application for gunicorn's plain workers. rollout.py describes the requests."""

import os
import time

import httpx
import tidings
import tidings.httpx

member = tidings.Member()
client = httpx.Client(transport=tidings.httpx.Transport(member))


def app(environ, start):
    if body := environ["wsgi.input"].read():
        os.write(1, b"got %s\n" % body)
        time.sleep(0.02)
    if body.startswith(b"slow"):
        time.sleep(2.5)
        client.get("http://ledger/").raise_for_status()
    start("200 OK", [("content-length", str(len(body)))])
    return [body]
