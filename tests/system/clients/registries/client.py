"""Uses the Python clients of etcd, Eureka and xDS. The first argument names the client; test_registries.py describes the others."""

import asyncio
import signal
import sys
import threading
import time

import grpc

client, mode, agent, token, service, *port = sys.argv[1:]


async def etcd():
    import aetcd

    host, agent_port = agent.split(":")
    prefix = f"/microservices/{service}/".encode()
    # This library leaves it to the program to try again, also with a real etcd.
    for _ in range(1000):
        try:
            async with aetcd.Client(host, int(agent_port), username="any", password=token) as etcd:
                if mode == "refused":
                    await etcd.lock(b"a").acquire()
                if mode == "register":
                    lease = await etcd.lease(6)
                    value = f'{{"endpoints":["grpc://127.0.0.1:{port[0]}"]}}'
                    await etcd.put(prefix + b"%d" % lease.id, value.encode(), lease)
                    while (await lease.refresh()).TTL > 0:
                        await asyncio.sleep(2)
                if mode == "watch":
                    events = await etcd.watch_prefix(prefix)
                    print("sees", *(kv.value for kv in await etcd.get_prefix(prefix)))
                    async for _ in events:
                        print("sees", *(kv.value for kv in await etcd.get_prefix(prefix)))
        except (aetcd.ClientError, grpc.RpcError) as error:
            print(repr(error))
        await asyncio.sleep(0.1)


def eureka():
    from py_eureka_client import eureka_client

    eureka = eureka_client.init(
        eureka_server=f"http://any:{token}@{agent}/eureka",
        app_name=service,
        instance_host="localhost",
        instance_ip="127.0.0.1",
        instance_port=int(port[0]) if port else 70000,
        should_register=mode != "watch",
        renewal_interval_in_secs=1,
        duration_in_secs=6,
    )
    for _ in range(6000):
        if mode == "watch" and eureka.applications:
            up = eureka.applications.get_application(service.upper()).up_instances
            print("sees", *(f"{one.ipAddr}:{one.port.port}" for one in up))
        time.sleep(0.05)


def xds():
    channel = grpc.insecure_channel(f"xds:///{service}", [("grpc.enable_retries", 0)])
    call = channel.unary_unary("/grpc.health.v1.Health/Check")
    if mode == "load":
        return load(call)
    for _ in range(6000):
        try:
            answers = [call.with_call(b"", timeout=5)[1] for _ in range(4)]
            print("sees", *{dict(answer.initial_metadata())["backend"] for answer in answers})
        except grpc.RpcError as error:
            print(error.details())
            time.sleep(0.05)


def load(call):
    """Makes 500 calls a second until SIGTERM."""
    ended, calls = threading.Event(), []
    signal.signal(signal.SIGTERM, lambda *_: ended.set())
    call(b"", timeout=5)
    print("calling")
    began = time.monotonic()
    while not ended.is_set():
        calls.append(call.future(b"", timeout=5))
        time.sleep(max(0, began + len(calls) / 500 - time.monotonic()))
    print(sum(one.exception() is not None for one in calls), "of", len(calls), "calls failed")


{"etcd": lambda: asyncio.run(etcd()), "eureka": eureka, "xds": xds}[client]()
