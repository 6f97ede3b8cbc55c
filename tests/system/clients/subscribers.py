"""Reads what a client in the mode `watch` prints: "sees", and the addresses that it would call."""

import re

from harness.waiting import until

TOKEN = "a-token-for-this-test"


def lists_of(subscriber):
    """The sorted ports of each list so far."""
    lines = re.findall(r"^sees.*\n", subscriber.log(), re.MULTILINE)
    return [sorted(map(int, re.findall(r"127.0.0.1:(\d+)", line))) for line in lines]


def own_ports(agent):
    return [one["Port"] for one in agent.call("/v1/agent/services", token=TOKEN).values()]


def sees(subscriber, *ports, seconds=60):
    """Waits until the last list has exactly these ports, and returns how long that took."""
    took = until(f"the subscriber sees {ports}", lambda: lists_of(subscriber)[-1:] == [sorted(ports)], seconds, 0.01)
    return f"{took:.2f} s"
