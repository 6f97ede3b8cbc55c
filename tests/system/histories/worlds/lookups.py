"""Asks each interface for a service. A lookup returns the addresses, or None if the interface says it does not know.

Each address maps to the id of its instance, or to None if the interface gives no id.
"""

import json
import socket
import struct

from harness.agents import DNS_PORT
from harness.endpoint import Failed, consul_addresses
from harness.hosts import inside
from harness.waiting import until

A, SRV, NXDOMAIN = 1, 33, 3
# With so many keys, each of 20 instances owns one in all but one of a million draws.
KEYS = 400


def body_of(agent, path, if_absent=None):
    answer = agent.ask("GET", path)
    return {200: answer.body, 404: if_absent}.get(answer.status)


def called_in_v2(body):
    records = [one["record"] for one in body["instances"] if one["gets_calls"]]
    return {f"{record['address']['host']}:{record['address']['port']}": record["id"] for record in records}


def v2(agent, service):
    body = body_of(agent, f"/v2/services/{service}", {"instances": []})
    return None if body is None else called_in_v2(body)


def consul_health(agent, service):
    entries = body_of(agent, f"/v1/health/service/{service}?passing")
    return None if entries is None else {consul_addresses([one])[0]: one["Service"]["ID"] for one in entries}


def consul_catalog(agent, service):
    """The catalog also lists instances that get no calls."""
    names = body_of(agent, "/v1/catalog/services")
    if names is None:
        return None
    entries = body_of(agent, f"/v1/catalog/service/{service}") if service in names else []
    return entries and {f"{one['ServiceAddress'] or one['Address']}:{one['ServicePort']}": None for one in entries}


def eureka(agent, service):
    body = body_of(agent, "/eureka/apps")
    if body is None:
        return None
    apps = [app for app in body["applications"].get("application", []) if app["name"] == service.upper()]
    instances = [one for app in apps for one in app["instance"] if one["status"] == "UP"]
    return {f"{one['ipAddr']}:{one['port']['$']}": None for one in instances}


def prometheus(agent, service):
    groups = body_of(agent, f"/v1/sd/prometheus?healthy=true&service={service}")
    if groups is None:
        return None
    return {target: group["labels"]["__meta_tidings_instance_id"] for group in groups for target in group["targets"]}


def dns(agent, service):
    name = b"".join(bytes([len(label)]) + label.encode() for label in (service, "service", "tidings", ""))
    question = struct.pack(">6H", 1, 0, 1, 0, 0, 1) + name + struct.pack(">2H", SRV, 1)
    with inside(agent.namespace), socket.socket(type=socket.SOCK_DGRAM) as udp:
        try:
            udp.settimeout(agent.timeout_s)
            udp.connect((agent.ip, DNS_PORT))
            # The record of EDNS allows an answer of 4,096 bytes.
            udp.send(question + struct.pack(">BHHIH", 0, 41, 4096, 0, 0))
            message = udp.recv(4096)
        except OSError as error:
            raise Failed(error) from error
    if message[3] & 15 not in (0, NXDOMAIN):
        return None
    at, hosts, targets = len(question), {}, []
    for _ in range(sum(struct.unpack_from(">3H", message, 6))):
        owner, at = read_name(message, at)
        kind, _, _, size = struct.unpack_from(">HHIH", message, at)
        at += 10
        if kind == A:
            hosts[owner] = socket.inet_ntoa(message[at : at + 4])
        elif kind == SRV:
            targets.append((read_name(message, at + 6)[0], int.from_bytes(message[at + 4 : at + 6])))
        at += size
    return {f"{hosts.get(target)}:{port}": None for target, port in targets}


def read_name(message, at):
    """The name, and the position after it."""
    size = message[at]
    if size == 0:
        return b"", at + 1
    if size >= 0xC0:
        return read_name(message, int.from_bytes(message[at : at + 2]) & 0x3FFF)[0], at + 2
    rest, end = read_name(message, at + 1 + size)
    return message[at + 1 : at + 1 + size] + b"." + rest, end


def tidings_get(machines, agent, service):
    code, output = machines.run(agent, "get", service, "--healthy", "--output", "json")
    if code == 0:
        return called_in_v2(json.JSONDecoder().raw_decode(output, output.index("{"))[0])
    return {} if code == 3 else None


def embedded(process, service):
    """The names of the members among whose instances an embedded member divides keys.

    The program of 0.2.0 ends if it does not know the service.
    """
    start = len(process.log())

    def answers():
        lines = process.log()[start:].splitlines(keepends=True)
        return [line for line in lines if line.startswith(("owners", "Error: no service")) and line.endswith("\n")]

    try:
        process.tell(f"owners {service} {KEYS}")
        until("the embedded member answers", answers, 3, 0.02)
    except OSError as error:
        raise Failed(error) from error
    word, *owners = answers()[0].split()
    return set(owners) if word == "owners" else set()


INTERFACES = (v2, consul_health, consul_catalog, dns, eureka, prometheus)
# An agent that waits for its saved members answers only these. The others cannot mark an answer as stale.
MARKING_STALE = ("v2", "consul_health", "dns", "tidings_get")
