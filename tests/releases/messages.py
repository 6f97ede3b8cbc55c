"""Messages, values and queries beside members of a release that has none of them. Part of mixed.py."""

import json
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPResponse
from typing import Any

from members import PATIENCE_S, TODAY, Member, until


def events(response: HTTPResponse) -> Iterator[Any]:
    return (json.loads(line[5:]) for line in response if line.startswith(b"data:"))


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


def exchange_messages(members: list[Member], count: int) -> None:
    """The first member of today's version publishes, and the second one subscribes."""
    sender, receiver, *_ = (member for member in members if member.program == TODAY)
    old = [member for member in members if member.program != TODAY]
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
