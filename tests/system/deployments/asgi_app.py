"""The application for uvicorn. rollout.py describes the requests."""

import asyncio
import contextlib
import os
import time

import httpx
import tidings
import tidings.httpx
import tidings.uvicorn
import uvicorn
from starlette.applications import Starlette
from starlette.responses import Response
from starlette.routing import Route

member = tidings.AsyncMember()
client = httpx.AsyncClient(transport=tidings.httpx.AsyncTransport(member))


@contextlib.asynccontextmanager
async def lifespan(_):
    async with member:
        yield


def block(body):
    os.write(1, b"got %s\n" % body)
    time.sleep(0.02)


async def work(request):
    if body := await request.body():
        block(body)
    if body.startswith(b"slow"):
        await asyncio.sleep(2.5)
        (await client.get("http://ledger/")).raise_for_status()
    return Response(body)


app = Starlette(routes=[Route("/", work, methods=["GET", "POST"])], lifespan=lifespan)

if __name__ == "__main__":
    config = uvicorn.Config(app, port=int(os.environ["PORT"]), timeout_keep_alive=10, access_log=False)
    tidings.uvicorn.Server(config, member, "payments").run()
