"""Messages, values and queries between the versions, or beside a release that has none of them. Part of mixed.py."""

import json
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPResponse
from typing import Any

from harness.waiting import until
from members import PATIENCE_S, TODAY, Member

BEFORE_MESSAGES = ["f32790b", "d5a7355", "d28bbb6"]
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


def exchange_messages(commit: str, members: list[Member], count: int) -> None:
    """Each version sends to the other. If the release has no messages, two members of today exchange them."""
    new = [member for member in members if member.program == TODAY]
    old = [member for member in members if member.program != TODAY]
    if commit in BEFORE_MESSAGES:
        exchange(new[0], new[1], members, old, count)
        return
    exchange(new[0], old[0], members, [], count)
    exchange(old[0], new[0], members, [], MESSAGES_FROM_RELEASE)
    answer_query(new[0], old[0])
    answer_query(old[0], new[0])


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


def exchange(sender: Member, receiver: Member, members: list[Member], old: list[Member], count: int) -> None:
    """`old` are the members that have no messages."""
    before = [member.get("/v2/view")["fingerprint"] for member in old]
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
    if [member.get("/v2/view")["fingerprint"] for member in old] != before:
        sys.exit("FAILED: a member of the release shows a value or a message")
    answers = json.loads(sender.must("POST", "/v2/queries/load", {}))["answers"]
    wanted = {member.name: "unsupported" if member in old else "no_handler" for member in members}
    if {answer["member"]: answer["result"] for answer in answers} != wanted:
        sys.exit(f"FAILED: a query has the results {answers}")
    sender.must("DELETE", "/v2/values/large")
    until("the value is gone", lambda: not any(one.get("/v2/values")["values"] for one in (sender, receiver)))
