"""Registrations, reads, blocking queries, DNS and commands, at two agents of Consul and two of tidings.

Most requests register at n1 and read at n2. Fields that only tidings has, indexes, node ids and the texts of errors do
not count.
"""

import json
import sys
import zlib
from collections.abc import Callable
from functools import partial
from typing import Any
from urllib.parse import quote

from rig import CONSUL, DNS_OFFSET, TIDINGS, Servers, Table, ask, main, register, run, until

ONE_CHECK = "A service of another member has one check"
NO_INSTANCE = "A known service without a fitting instance gets NODATA, not NXDOMAIN"
REVERSE = "Reverse lookups give names in the domain `tidings`"

# The cases that differ, each with its reason in the words of docs/interfaces/consul.md.
NO_CALLS = "all checks of an instance that gets no calls are critical"
INTENDED = {
    "write: an unknown field and a check": "Unknown fields and `Address: 0.0.0.0` are accepted",
    "write: address 0.0.0.0": "Unknown fields and `Address: 0.0.0.0` are accepted",
    "write: text as address": "An address must be a host, `HOST:PORT` or a URL",
    "write: a long name": "Names have at most 128 bytes",
    "write: a node alone": "A node without a service cannot be registered",
    "write: a key": "Writing a key gets status 501",
    "read: health/service/bare Address": "A service without an address is listed with that of its node",
    "read: health/service/heavy Weights": "keeps the weight of `Passing`",
    "read: health/checks/two": ONE_CHECK,
    "read: health/checks/bare": ONE_CHECK,
    "read: health/checks/fab": NO_CALLS,
    "read: health/state/critical": NO_CALLS,
    "read: agent/self": "`Config.Version` is 1.8.0",
    "header: content-encoding": "Responses are not compressed",
    "dns: web.service.consul ANY": "ANY gets a minimal response",
    "dns: no.web.service.consul A": NO_INSTANCE,
    "dns: fab.service.consul A": NO_INSTANCE,
    "dns: web.service.other.consul A": "An unknown datacenter gets NXDOMAIN",
    "dns: ext-x2.service.consul SRV": "its address in hexadecimal digits, as `HEX.addr`",
    "dns: -x 127.0.0.2": REVERSE,
    "dns: -x 127.0.1.1": REVERSE,
    "dns: consul.service.consul A": "There is no service `consul`",
}

UP = {"TTL": "10m", "Status": "passing"}

# go-micro describes each method of a service in a tag.
METHOD = {"name": "Orders.Create", "request": [{"name": f"field{n * n}", "type": f"T{n}"} for n in range(20)]}
MICRO_TAG = "e-" + zlib.compress(json.dumps(METHOD).encode()).hex()
TRAEFIK_TAG = "traefik.http.routers.site.rule=" + " || ".join(f"Host(`shop{n}.example.com`)" for n in range(9))

SERVICES: dict[str, dict[str, object]] = {
    "plain": {
        "ID": "web-1",
        "Name": "web",
        "Address": "127.0.1.1",
        "Port": 80,
        "Tags": ["a", "v1"],
        "Meta": {"k": "v"},
        "Check": UP,
    },
    "warning": {
        "ID": "web-2",
        "Name": "web",
        "Address": "127.0.1.2",
        "Port": 80,
        "Tags": ["v2"],
        "Weights": {"Passing": 10, "Warning": 2},
        "Check": {**UP, "Status": "warning"},
    },
    "critical": {"ID": "web-3", "Name": "web", "Address": "127.0.1.3", "Port": 80, "Check": {"TTL": "10m"}},
    "weights while passing": {"Name": "light", "Port": 80, "Weights": {"Passing": 7, "Warning": 0}, "Check": UP},
    "no warning weight": {"Name": "heavy", "Port": 80, "Weights": {"Passing": 10}},
    "no address, no check": {"Name": "bare", "Port": 81, "Tags": ["z", "a"], "EnableTagOverride": True},
    "IPv6": {"Name": "six", "Address": "::1", "Port": 82},
    "host name": {"Name": "named", "Address": "db.example", "Port": 83},
    "upper case": {"Name": "OrderService", "Address": "127.0.1.4", "Port": 84},
    "one spelling": {"ID": "pay-1", "Name": "pay", "Address": "127.0.1.9", "Port": 84},
    "another spelling": {"ID": "pay-2", "Name": "Pay", "Address": "127.0.1.10", "Port": 84},
    "Spring": {
        "ID": "shop-8080",
        "Name": "shop",
        "Address": "127.0.1.5",
        "Port": 8080,
        "Tags": [],
        "Meta": {"secure": "false"},
        "EnableTagOverride": None,
        "Checks": None,
        "Check": {"TTL": "600s", "Header": {}},
    },
    "kratos": {
        "ID": "host1",
        "Name": "hello",
        "Address": "127.0.1.6",
        "Port": 9000,
        "Tags": ["version="],
        "TaggedAddresses": {
            "grpc": {"Address": "grpc://127.0.1.6:9000", "Port": 9000},
            "http": {"Address": "http://127.0.1.6:8000?isSecure=false", "Port": 8000},
        },
        "Checks": [UP, {**UP, "CheckID": "service:host1"}],
    },
    "go-micro": {"Name": "micro", "Port": 85, "Tags": [MICRO_TAG, "v-1"]},
    "Traefik": {"Name": "site", "Port": 86, "Tags": [TRAEFIK_TAG]},
    "fabio": {"Name": "fab", "Port": 87, "Tags": ["urlprefix-/foo strip=/foo"], "Check": UP},
    "registrator": {"ID": "host:box_1:80", "Name": "box-80", "Port": 88, "Check": None, "Tags": None},
    "odd tags": {
        "Name": "odd",
        "Address": "127.0.1.11",
        "Port": 89,
        "Tags": ["z", "", " b", "z", "two\nlines"],
        "Check": UP,
    },
    "many tags": {"Name": "many", "Address": "127.0.1.12", "Port": 89, "Tags": [f"t{n}" for n in range(300)]},
    "an empty check": {"Name": "emptycheck", "Port": 90, "Check": {}},
    "an empty kind": {"Name": "kind", "Port": 90, "Kind": ""},
    "slash in the id": {"ID": "api/127.0.1.7:80", "Name": "api", "Port": 91, "Check": UP},
    "slash in the name": {"Name": "team/api", "Port": 92, "Check": UP},
    "space in the name": {"Name": "My Service", "Port": 93},
    "dots in the name": {"Name": "user.rpc", "Port": 94},
    "a URL as address": {"Name": "url", "Address": "http://127.0.1.8", "Port": 95},
    "a port in the address": {"Name": "hostport", "Address": "db.example:5432"},
    "address 0.0.0.0": {"Name": "any", "Address": "0.0.0.0", "Port": 96},
    "text as address": {"Name": "text", "Address": "a; b", "Port": 96},
    "an unknown field": {"Name": "typo", "Prot": 80},
    "an unknown field and a check": {"Name": "typo", "Prot": 80, "Check": UP},
    "no name": {"Port": 97},
    "a long name": {"Name": "n" * 129},
    "two checks": {"Name": "two", "Port": 98, "Checks": [{**UP, "Name": "disk"}, {**UP, "Name": "db"}]},
}

QUERIES = (
    "passing passing=1 passing=false tag=v1 tag=V1 tag=v1&tag=a tag= stale stale= consistent cached dc=dc1 dc= "
    "dc=other near=_agent token= index=1&wait=100ms index=x wait=x node-meta=a:b"
)

FILTERS = [
    '"v1" in Service.Tags',
    "Service.Meta.k == v",
    'Service.Meta["k"] == "v"',
    "Service.Port != 80",
    "Service.Tags is empty",
    'Service.Tags contains "v2"',
    'not (Service.ID matches "-[12]$")',
    "Checks.Status == critical",
    "Checks.Status != critical",
    "Checks.Status != passing",
    "not Checks.Status == critical",
    'Checks.CheckID contains "web-2"',
    "k in Service.Meta",
    "Service.Connect.Native == false",
    'Service.Proxy.DestinationServiceName == ""',
    "Service.Weights.Passing == 10",
    "v1 in Checks.ServiceTags",
    "v1 not in Checks.ServiceTags",
    "Nothing == 1",
]

# The fields to compare, by service.
FIELDS = {
    "bare": "Address Tags EnableTagOverride",
    "web": "Weights Port TaggedAddresses",
    "light": "Weights",
    "heavy": "Weights",
    "shop": "Meta",
    "hello": "TaggedAddresses Tags",
    "six": "Address",
    "micro": "Tags",
    "site": "Tags",
    "odd": "Tags",
    "many": "Tags",
    "team/api": "Service ID",
    "PAY": "Service",
    "url": "Address Port",
    "hostport": "Address Port",
}

QUESTIONS = [
    *(f"web.service.consul {kind}" for kind in ["A", "SRV", "AAAA", "ANY", "SRV +tcp", "A +noedns"]),
    *(
        f"{name}.service.consul A"
        for name in ["v1.web", "V1.web", "no.web", "named", "orderservice", "none", "fab", "consul", "pay"]
    ),
    *(f"{name}.service.consul A" for name in ["z.odd", "t299.many"]),
    *(f"{name}.service.consul SRV" for name in ["_web._tcp", "_web._v1", "bare", "six", "named", "ext-x2"]),
    *(f"{name}.consul A" for name in ["web.service.dc1", "web.service.other", "n1.node", "n1.node.dc1", "x2.node"]),
    "WEB.Service.Consul A",
    "_web._tcp.consul SRV",
    "_web._v1.consul SRV",
    "six.service.consul AAAA",
    "7f000101.addr.dc1.consul A",
    "consul SOA",
    "consul NS",
    "-x 127.0.0.2",
    "-x 127.0.1.1",
]

COMMANDS = [
    "members",
    "members -detailed",
    "info",
    "catalog services -tags",
    "catalog nodes -detailed",
    "catalog datacenters",
    "catalog nodes -service=web",
    "catalog services -node=n1",
    "services register -name=cli -port=1 -tag=a -meta=a=b",
    "maint",
    "maint -enable -service=cli",
    "maint -disable -service=cli",
    "maint -enable",
    "maint -disable",
    "services deregister -id=cli",
    "watch -type=service -service=web",
    "watch -type=services",
    "watch -type=nodes",
    "watch -type=checks",
    "kv get -recurse config/",
    "reload",
    "join 127.0.0.2",
]


def settle(base: int, mark: str) -> None:
    """Waits until n2 knows all that n1 was told so far."""
    # Consul's agent synchronises its changes in any order, so only the second mark proves that the round is over.
    for step in "ab":
        tag = f"{mark}-{step}"
        register(base + 1, Name="mark", Tags=[tag])
        if not until(partial(lambda tag: ask(base + 2, f"/v1/health/service/mark?tag={tag}").body, tag)):
            sys.exit(f"the agent at port {base + 2} has not heard of {tag}")


def writes(table: Table) -> None:
    def write(name: str, path: str, body: object = None, agent: int = 1) -> None:
        table.compare(f"write: {name}", lambda base: ask(base + agent, f"/v1/{path}", "PUT", body).status == 200)

    for name, service in SERVICES.items():
        write(name, "agent/service/register", service)
    write("pass", "agent/check/pass/service:shop-8080")
    write("pass, escaped", "agent/check/pass/service%3Ashop-8080?note=ok&token=")
    write("pass the second check", "agent/check/pass/service:two:2")
    write("update", "agent/check/update/service:web-1", {"Status": "passing", "Output": ""})
    for verb in "fail", "warn", "pass":
        write(f"{verb}, slash in the id", f"agent/check/{verb}/service:api/127.0.1.7:80")
    write("update, slash in the id", "agent/check/update/service:api/127.0.1.7:80", {"Status": "passing"})
    write("maintenance, slash in the id", "agent/service/maintenance/api/127.0.1.7:80?enable=true")
    write("deregister a check, slash in the id", "agent/check/deregister/service:api/127.0.1.7:80")
    write("deregister, slash in the id", "agent/service/deregister/api/127.0.1.7:80")
    write("pass an unknown check", "agent/check/pass/none")
    write("maintenance", "agent/service/maintenance/fab?enable=true&reason=why")
    write("check of a node", "agent/check/register", {"Name": "mem", **UP})
    write("a key", "kv/written", "value")
    write("a node alone", "catalog/register", {"Node": "x1", "Address": "127.0.2.1"})
    for node in "x2", "x3":
        external = {
            "Node": node,
            "Address": "127.0.2.2",
            "NodeMeta": {"rack": "r1"},
            "TaggedAddresses": {"wan": "127.0.2.9"},
            "Service": {"Service": f"ext-{node}", "Port": 5432, "Tags": ["b", "a"]},
        }
        write(f"external service on {node}", "catalog/register", external)
    for base in CONSUL, TIDINGS:
        settle(base, "registered")
    write("deregister at another agent", "catalog/deregister", {"Node": "x3", "ServiceID": "ext-x3"}, agent=2)
    for base in CONSUL, TIDINGS:
        settle(base, "deregistered")


def ids(entries: Any) -> object:
    return sorted(entry["Service"]["ID"] for entry in entries)


def checks(found: Any) -> object:
    return sorted((check["CheckID"], check["Status"]) for check in found)


def each(part: str, key: str, entries: Any) -> object:
    return [entry[part][key] for entry in sorted(entries, key=lambda entry: entry["Service"]["ID"])]


def reads(table: Table) -> None:
    def read(path: str, part: Callable[[Any], object], note: str = "", agent: int = 2) -> None:
        def probe(base: int) -> object:
            answer = ask(base + agent, f"/v1/{path}")
            status, body = answer.status, answer.body
            # Consul 1.7 answers many malformed requests with 500, and later versions with 400.
            return part(body) if status == 200 else "error" if status in (400, 500) else status

        table.compare(f"read: {path} {note}".strip(), probe)

    for query in QUERIES.split():
        read(f"health/service/web?{query}", ids)
    for text in FILTERS:
        read(f"health/service/web?filter={quote(text)}", ids)
    for name in [
        "web",
        "none",
        "OrderService",
        "orderservice",
        "WEB",
        "pay",
        "user.rpc",
        "api",
        "team/api",
        "team%2Fapi",
        "ext-x2",
        "ext-x3",
    ]:
        read(f"health/service/{name}", ids)
    for query in ["ext-x2?node-meta=rack:r1", "fab?passing", "odd?tag=b", "odd?tag=%20b", "odd?tag=", "many?tag=t299"]:
        read(f"health/service/{query}", ids)
    read(f"health/service/micro?tag={MICRO_TAG}", ids)
    for name, keys in FIELDS.items():
        for key in keys.split():
            read(f"health/service/{name}", partial(each, "Service", key), key)
    read("health/service/ext-x2", partial(each, "Service", "Tags"), "Tags")
    read("health/service/ext-x2", partial(each, "Node", "TaggedAddresses"), "TaggedAddresses of the node")
    for name in ["web", "WEB", "two", "bare", "fab", "team/api"]:
        read(f"health/checks/{name}", checks)
    for path in ["state/warning", "state/critical", "node/n2", "node/N2", "node/none"]:
        read(f"health/{path}", checks)
    read("health/checks/odd", lambda found: [check["ServiceTags"] for check in found], "ServiceTags")
    for name in ["web", "odd", "team/api", "pay", "Pay"]:
        read("catalog/services", partial(lambda name, found: sorted(found.get(name, ["absent"])), name), name)
    for name in "web", "ORDERSERVICE":
        read(f"catalog/service/{name}", lambda rows: [(one["Node"], one["ServiceAddress"]) for one in rows])
    read("catalog/service/team/api", lambda rows: [row["ServiceName"] for row in rows])
    read("catalog/nodes?node-meta=rack:r1&filter=Node==x2", lambda nodes: [node["Meta"]["rack"] for node in nodes])
    for path in ["node/N1", "node/X2", "node/none", "datacenters"]:
        read(f"catalog/{path}", bool)
    read("agent/members", lambda members: sorted((one["Name"], one["Addr"], one["Status"]) for one in members))
    read("agent/self", lambda agent: agent["Config"]["Version"])
    for path in "kv/none", "kv/config/application/?recurse", "kv/none?index=1&wait=100ms":
        read(path, bool)
    for path in ["service/web-1", "service/none", "service/team/api"]:
        read(f"agent/{path}", lambda service: service["Service"], agent=1)
    for path in ["id/web-1", "id/web-2", "id/team/api", "name/web", "name/team/api"]:
        read(f"agent/health/service/{path}", bool, agent=1)


def has_header(name: str, path: str, base: int) -> bool:
    return name in ask(base + 2, path, headers={"Accept-Encoding": "gzip"}).headers


def headers(table: Table) -> None:
    of_consul = [f"x-consul-{name}" for name in ["index", "knownleader", "lastcontact", "effective-consistency"]]
    for name in [*of_consul, "content-encoding"]:
        table.compare(f"header: {name}", partial(has_header, name, "/v1/health/service/web"))
    table.compare("header: x-consul-index of a key", partial(has_header, "x-consul-index", "/v1/kv/none"))


def wakes(path: str, before: dict[str, object], change: dict[str, object], base: int) -> bool:
    """Whether a registration ends a blocking query."""
    register(base + 1, **before)
    settle(base, f"{before['ID']}-{'-'.join(change)}")
    index = ask(base + 2, f"/v1/{path}").headers["x-consul-index"]
    register(base + 1, **{**before, **change})
    return ask(base + 2, f"/v1/{path}?index={index}&wait=5s").headers["x-consul-index"] != index


def waits(table: Table) -> None:
    paths = ["health/service/W0", "health/service/w1", "catalog/service/w2", "catalog/services", "health/state/any"]
    for n, path in enumerate(paths):
        before: dict[str, object] = {"ID": f"w{n}", "Name": f"W{n}", "Address": "127.0.3.1", "Port": 80, "Check": UP}
        changes: dict[str, dict[str, object]] = {
            "a new port": {"Port": 81},
            "new tags": {"Tags": ["t"]},
            "new metadata": {"Meta": {"k": "v"}},
            "a second instance": {"ID": f"v{n}", "Name": f"w{n}"},
        }
        for name, change in changes.items():
            table.compare(f"wait: {path} wakes for {name}", partial(wakes, path, before, change))


def dig(question: str, base: int) -> object:
    """The status and the records of an answer, without the weights of SRV records and the names of servers."""
    port = str(base + DNS_OFFSET + 2)
    text = run("dig", "@127.0.0.1", "-p", port, "+noall", "+comments", "+answer", *question.split())[1]
    rows = [line.split()[3:] for line in text.splitlines() if line and not line.startswith(";")]
    rows = [row[:2] + row[3:] if row[0] == "SRV" else row[:1] if row[0] in ("SOA", "NS") else row for row in rows]
    return text.split("status: ")[1].split(",")[0], sorted(" ".join(row).lower() for row in rows)


def command(words: str, base: int) -> object:
    """0 if a command of `consul` succeeds, or else what it printed."""
    code, text = run("consul", *words.split(), env={"CONSUL_HTTP_ADDR": f"127.0.0.1:{base + 1}"})
    return code and text


def cases(servers: Servers, table: Table) -> None:
    for n in 1, 2:
        servers.consul(n)
        servers.tidings(n)
    writes(table)
    reads(table)
    headers(table)
    waits(table)
    for question in QUESTIONS:
        table.compare(f"dns: {question}", partial(dig, question))
    for words in COMMANDS:
        table.compare(f"command: {words}", partial(command, words))


if __name__ == "__main__":
    main(cases, "docs/interfaces/consul.md", INTENDED)
