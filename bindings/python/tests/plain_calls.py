"""Prints what each client gets for many kinds of request to an address:  plain_calls.py USE ORIGIN"""

import asyncio
import importlib
import json
import sys

USES = ["without", "imported", "through"]


def kinds(origin):
    chunks = [b"a" * 100_000, b"b"]
    return {
        "query": ("GET", f"{origin}/a%20b?c=d%26e", {"headers": {"x-own": "1", "authorization": "secret"}}),
        "head": ("HEAD", f"{origin}/gzip", {}),
        "gzip": ("GET", f"{origin}/gzip", {}),
        "cookies": ("GET", f"{origin}/cookies", {}),
        "redirect": ("POST", f"{origin}/moved", {"body": b"tea"}),
        "length": ("PUT", f"{origin}/", {"body": b"tea", "headers": {"content-length": "3"}}),
        "stream": ("POST", f"{origin}/", {"body": chunks}),
        "json": ("POST", f"{origin}/", {"json": {"a": 1}}),
        "status": ("GET", f"{origin}/error", {}),
        "broken": ("GET", f"{origin}/broken", {}),
        "hang-up": ("POST", f"{origin}/hang-up", {}),
        "refused": ("GET", "http://127.0.0.1:1/", {}),
        "scheme": ("GET", "gopher://127.0.0.1/", {}),
        # The server at the origin is also the proxy.
        "proxied": ("GET", "http://localhost:1/", {}),
    }


async def async_chunks(chunks):
    for chunk in chunks:
        yield chunk


async def send(name, client, method, url, body=None, **options):
    if isinstance(body, list):
        body = async_chunks(body) if "async" in name or name == "aiohttp" else iter(body)
    options["content" if "httpx" in name else "data"] = body
    response = client.request(method, url, **options)
    if name == "aiohttp":
        async with response as response:
            return response, response.status, await response.read()
    response = await response if "async" in name else response
    return response, response.status_code, response.content


def clients(use):
    load = importlib.import_module
    is_through = use == "through"
    names = ["aiohttp", "httpx", "httpx2", "requests"]
    adapters = {name: load(f"tidings.{name}") for name in names if use != "without"}
    member = load("tidings").Member(bind="127.0.0.1:0").start() if is_through else None
    yield "requests", adapters["requests"].Session(member) if is_through else load("requests").Session()
    middlewares = [adapters["aiohttp"].ByName(member)] if is_through else []
    yield "aiohttp", load("aiohttp").ClientSession(trust_env=True, middlewares=middlewares)
    for name in ["httpx", "httpx2"]:
        transport = adapters[name].Transport(member) if is_through else None
        yield name, load(name).Client(transport=transport, follow_redirects=True)
        transport = adapters[name].AsyncTransport(member) if is_through else None
        yield f"async {name}", load(name).AsyncClient(transport=transport, follow_redirects=True)


async def main(use, origin):
    results = {}
    for name, client in clients(use):
        results[name] = {}
        for kind, (method, url, options) in kinds(origin).items():
            try:
                response, status, body = await send(name, client, method, url, **options)
                result = [status, sorted(response.headers.items()), str(body), str(response.url), len(response.history)]
            except Exception as error:  # noqa: BLE001 - it is a result
                result = [type(error).__name__]
            results[name][kind] = result
        if name == "aiohttp":
            await client.close()
    assert ("tidings" in sys.modules) == (use != "without")
    print(json.dumps(results))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
