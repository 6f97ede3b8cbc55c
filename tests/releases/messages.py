"""Messages, values and queries between the versions. Part of mixed.py."""

import json
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from http.client import HTTPConnection, HTTPResponse
from pathlib import Path
from typing import Any

from harness.waiting import until
from members import PATIENCE_S, TODAY, Member

MESSAGES_FROM_RELEASE = 500


def events(response: HTTPResponse) -> Iterator[Any]:
    """The agent sends keep-alive comments, so the timeout of the socket never ends the wait for an event."""
    deadline = time.monotonic() + PATIENCE_S
    for line in response:
        if line.startswith(b"data:"):
            yield json.loads(line[5:])
            deadline = time.monotonic() + PATIENCE_S
        elif time.monotonic() > deadline:
            sys.exit(f"FAILED: waited {PATIENCE_S} s for an event")
    sys.exit("FAILED: the stream of events has ended")


def publish(member: Member, count: int) -> None:
    connection = HTTPConnection(member.http, timeout=PATIENCE_S)
    deadline = time.monotonic() + PATIENCE_S + count / 100
    number = 0
    while number < count and time.monotonic() < deadline:
        connection.request("POST", "/v2/messages/load", json.dumps({"data": str(number)}).encode())
        response = connection.getresponse()
        answer = response.read()
        if response.status == 200:
            number += 1
        elif response.status == 429:
            time.sleep(0.05)
        else:
            sys.exit(f"FAILED: {member.name} does not publish: {answer!r}")
    if number < count:
        print(f"{member.name} has published only {number} of {count} messages in time", file=sys.stderr)


def exchange_messages(members: list[Member], count: int) -> None:
    """Each version sends to the other."""
    new = [member for member in members if member.program == TODAY]
    old = [member for member in members if member.program != TODAY]
    exchange(new[0], old[0], members, count)
    exchange(old[0], new[0], members, MESSAGES_FROM_RELEASE)
    answer_query(new[0], old[0])
    answer_query(old[0], new[0])


def crash_beside_release(released: Path) -> None:
    """Which crashes give a notice at each version, and what becomes of a query whose member restarts."""
    new = Member(TODAY, 0, "new", "").ready()
    old = Member(released, 1, "old", f"--join {new.gossip}").ready()
    at_new, at_old = (open_stream(one, "GET", "/v2/messages/load") for one in (new, old))
    for name, program, notified in [
        ("silent-new", TODAY, []),
        ("silent-old", released, []),
        ("publisher", TODAY, [at_old, at_new]),
    ]:
        member = join(program, name, new)
        until("the release knows it", partial(knows, old, name))
        if name == "publisher":
            publish(member, 1)
            next(at_new), next(at_old)
        member.kill()
        notices = [next(stream) for stream in notified]
        if any((notice.get("reason"), notice.get("member")) != ("sender_lost", name) for notice in notices):
            sys.exit(f"FAILED: the crash of {name} gives {notices}")
    for asker, name, program in [(new, "asked-new", TODAY), (new, "asked-old", released), (old, "asked-by-old", TODAY)]:
        result = restart_during_query(asker, program, name)
        if result != "failed":
            sys.exit(f"FAILED: {name} restarts during a query, and {asker.name} gets {result}")
    print("a crash and a restart give the same notices and results at each version", flush=True)
    new.stop()
    old.stop()


def knows(member: Member, name: str) -> bool:
    return any(one["member"] == name for one in member.get("/v2/members")["members"])


def join(program: Path, name: str, seed: Member) -> Member:
    member = Member(program, 2, name, f"--join {seed.gossip} --data-dir {name}-of-{seed.id()}").ready()
    until("the seed knows it", lambda: knows(seed, name))
    return member


def open_stream(member: Member, method: str, path: str) -> Iterator[Any]:
    connection = HTTPConnection(member.http, timeout=PATIENCE_S)
    connection.request(method, path)
    return events(connection.getresponse())


def restart_during_query(asker: Member, program: Path, name: str) -> str:
    """`no_handler` shows that the second start has taken the query again."""
    member = join(program, name, asker)
    queries = open_stream(member, "POST", "/v2/handlers/upgrade")
    with ThreadPoolExecutor(1) as pool:
        asking = pool.submit(asker.must, "POST", "/v2/queries/upgrade", {"members": [name], "timeout_ms": 20_000})
        next(queries)
        member.kill()
        member = join(program, name, asker)
        [answer] = json.loads(asking.result())["answers"]
    member.stop()
    return str(answer["result"])


def answer_query(sender: Member, receiver: Member) -> None:
    connection = HTTPConnection(receiver.http, timeout=PATIENCE_S)
    connection.request("POST", "/v2/handlers/echo")
    queries = events(connection.getresponse())
    with ThreadPoolExecutor(1) as pool:
        asking = pool.submit(sender.must, "POST", "/v2/queries/echo", {"data": "hello", "members": [receiver.name]})
        query = next(queries)
        receiver.must("POST", f"/v2/answers/{query['id']}", {"data": query["data"].upper()})
        answers = json.loads(asking.result())["answers"]
    connection.close()
    if [answer.get("data") for answer in answers] != ["HELLO"]:
        sys.exit(f"FAILED: a query of {sender.name} to {receiver.name} has the results {answers}")


def exchange(sender: Member, receiver: Member, members: list[Member], count: int) -> None:
    connection = HTTPConnection(receiver.http, timeout=PATIENCE_S)
    connection.request("GET", "/v2/messages/load")
    response = connection.getresponse()
    # A member that has crashed just before gives a notice of its own.
    of_sender = (event for event in events(response) if event.get("member", sender.name) == sender.name)
    of_sender = (event for event in of_sender if event.get("reason") != "sender_lost")
    with ThreadPoolExecutor(1) as pool:
        publishing = pool.submit(publish, sender, count)
        for number, event in zip(range(count), of_sender):
            if event.get("data") != str(number):
                sys.exit(f"FAILED: {event} came in place of message {number}")
        publishing.result()
    connection.close()

    sender.must("PUT", "/v2/values/large", {"data": "x" * 2000})
    until("the other member has the value", lambda: len(receiver.get("/v2/values")["values"]) == 1)
    until("all have the same records", lambda: all(one.get("/v2/agreement")["share"] == 1 for one in members))
    answers = json.loads(sender.must("POST", "/v2/queries/load", {}))["answers"]
    wanted = {member.name: "no_handler" for member in members}
    if {answer["member"]: answer["result"] for answer in answers} != wanted:
        sys.exit(f"FAILED: a query has the results {answers}")
    sender.must("DELETE", "/v2/values/large")
    until("the value is gone", lambda: not any(one.get("/v2/values")["values"] for one in (sender, receiver)))
