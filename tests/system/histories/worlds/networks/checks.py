"""Calls what each member hands out, from its machine. A violation is a kind and a text."""

import contextlib

from harness.endpoint import Endpoint, Failed
from networks.wiring import BEHIND_BRIDGE


def handed_out(endpoint, service):
    """The host and the port of each instance that gets calls, by its id."""
    answer = endpoint.ask("GET", f"/v2/services/{service}")
    instances = answer.body["instances"] if answer.status == 200 else []
    addresses = {one["record"]["id"]: one["record"]["address"] for one in instances if one["gets_calls"]}
    return {identity: (address["host"], address["port"]) for identity, address in addresses.items()}


def call(namespace, host, port):
    with contextlib.suppress(Failed):
        return Endpoint(host, host, namespace=namespace, timeout_s=1).ask("GET", "/", port=port).text
    return None


def of_member(members, index, everyone):
    endpoint, wiring = members.endpoint(index), members.wiring
    found = handed_out(endpoint, "web")
    for identity in sorted({one.identity(index) for one in everyone for index in one.indexes} - found.keys()):
        yield "missing", f"{endpoint} lacks {identity}"
    # A machine without a bridge cannot know that nothing routes it to another machine's.
    if wiring.container:
        boxed = handed_out(endpoint, "boxed")
        if f"{wiring.machine.name}-boxed" not in boxed:
            yield "missing", f"{endpoint} lacks the instance behind its own bridge"
        found |= boxed
    for identity, (host, port) in found.items():
        if (answer := call(wiring.namespace, host, port)) != identity:
            kind = "other-bridge" if host == BEHIND_BRIDGE else "wrong-address"
            yield kind, f"{endpoint} gives {host} for {identity}, where {answer or 'nothing'} answers"


def of_lookups(everyone):
    for members in everyone:
        for index, process in members.processes.items():
            if process.has_ended():
                yield "ended", f"{members.identity(index)} has ended: {' '.join(process.log()[-300:].split())}"
                continue
            try:
                yield from of_member(members, index, everyone)
            except Failed as error:
                yield "no-answer", f"at {members.identity(index)}: {error}"


def of_doctor(everyone):
    for members in everyone:
        if (result := members.doctor()).returncode != 0:
            lines = [" ".join(line.split()) for line in result.stdout.splitlines() if not line.startswith("ok")]
            yield "doctor-fails", f"at {members.identity(0)}, doctor says: {' '.join(lines)[:400]}"


def own_hosts(everyone):
    """The address that each agent gives its own instance."""
    found = {members: handed_out(members.endpoint(0), "web") for members in everyone}
    return {members: found[members][members.identity(0)][0] for members in everyone}


def of_moves(before, after):
    for members, host in before.items():
        if after[members] != host and members.wiring.has_address(host):
            yield "moved", f"{members.identity(0)} has left {host}, which its machine has, for {after[members]}"
