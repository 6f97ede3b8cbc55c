"""Gives the same commands of etcdctl, and the same HTTP requests, to etcd and to tidings."""

import json

from rig import ETCD_PORT, TIDINGS, Servers, Table, ask, main, run, until

FIRST = TIDINGS + 1
SECOND = TIDINGS + 2

INTENDED = {
    "txn that compares": "The agent refuses what needs consensus",
    "put: configuration": "It also refuses a key without an address",
    "POST /v3/kv/range": "There is no JSON gateway",
}

# The name of each layout, its key, and its value.
LAYOUTS: list[tuple[str, str, object]] = [
    ("go-zero", "user.rpc/7587", "127.0.1.1:8080"),
    ("kratos", "/microservices/hello/h1", {"name": "hello", "metadata": None, "endpoints": ["grpc://127.0.1.1:90"]}),
    ("kratos without a name", "/microservices//h1", {"name": "", "endpoints": ["grpc://127.0.1.1:90"]}),
    ("endpoints manager", "foo/web/127.0.1.1:80", {"Op": 0, "Addr": "127.0.1.1:80", "Metadata": None}),
    ("endpoints manager without a port", "foo/bar/127.0.1.1", {"Op": 0, "Addr": "127.0.1.1", "Metadata": None}),
    ("go-micro", "/micro/registry/greeter/g-1", {"endpoints": [], "nodes": [{"id": "g-1", "address": "127.0.1.1:40"}]}),
    ("go-kit", "/services/foo/127.0.1.1:8080", "http://127.0.1.1:8080"),
    ("Kitex", "kitex/registry-etcd/echo/127.0.1.1:88", {"network": "tcp", "address": "127.0.1.1:88", "tags": None}),
    ("the address only in the key", "/services/bar/127.0.1.1:8080", ""),
    ("a URL in the key", "/services/baz/http://127.0.1.1:8080", "http://127.0.1.1:8080"),
    ("a port alone", "/services/port/1", ":8080"),
    ("unhealthy", "/services/sick/1", {"address": "127.0.1.1", "port": 80, "health": {"status": "unhealthy"}}),
    *[(f"plain {n}", f"/s/web/{n}", f"127.0.1.{n}:80") for n in (1, 2, 3, 4)],
]

# LEASE stands for a lease that the first server has granted, and NEW for a new one.
COMMANDS = [
    "put /x/web/1 127.0.1.1:80",
    "put /x/web/2 127.0.1.2:80",
    "get --from-key /",
    "get /s/web/1",
    "get /s/none",
    "get --prefix /s/ --keys-only",
    "get --prefix /s/ --limit=2",
    "get --prefix /s/ --order=DESCEND",
    "get --prefix /s/ --sort-by=CREATE",
    "get --prefix /s/ --consistency=s",
    "get /s/web/1 /s/web/3",
    "put /s/web/1 127.0.1.9:80 --lease LEASE --prev-kv",
    "put /s/web/1 127.0.1.8:80 --ignore-lease",
    "put /s/web/9 127.0.1.9:80 --lease 1234",
    "del /s/web/4 --prev-kv",
    "del /s/none",
    "lease keep-alive --once LEASE",
    "lease list",
    "lease timetolive 1234",
    "lease revoke 1234",
    "alarm list",
]

# These print addresses, ids or times, so only their success counts.
REPORTS = ["endpoint health", "endpoint status", "member list", "lease timetolive LEASE --keys"]

AT_ANOTHER_AGENT = [
    "get --prefix /s/",
    "put /s/web/2 127.0.1.2:80 --lease NEW",
    "put /s/web/1 127.0.1.7:80",
    "put /x/web/1 127.0.1.3:80 --prev-kv",
    "del /x/web/2",
    "del /s/web/3",
    "lease revoke LEASE",
    "get --from-key /",
]


def etcdctl(port: int, *words: str, stdin: str = "") -> tuple[int, str]:
    """Runs etcdctl at a port on loopback."""
    return run("etcdctl", f"--endpoints=127.0.0.1:{port}", *words, stdin=stdin)


def grant(port: int) -> str:
    """The id of a new lease."""
    return etcdctl(port, "lease", "grant", "600")[1].split()[1]


def answer(port: int, lease: str, words: list[str], stdin: str = "") -> str:
    """What a command prints, or the last line of its error."""
    given = [grant(port) if word == "NEW" else word.replace("LEASE", lease) for word in words]
    code, text = etcdctl(port, *given, stdin=stdin)
    return text.splitlines()[-1] if code else text.replace(lease, "LEASE")


def cases(servers: Servers, table: Table) -> None:
    """One etcd answers what two agents answer."""
    servers.etcd()
    servers.tidings(1)
    servers.tidings(2)
    leases = {port: grant(port) for port in (ETCD_PORT, FIRST)}

    def compare(name: str, words: list[str], agent: int = FIRST, stdin: str = "") -> None:
        original = answer(ETCD_PORT, leases[ETCD_PORT], words, stdin)
        table.record(name, original, answer(agent, leases[FIRST], words, stdin))

    for name, key, value in LAYOUTS:
        text = value if isinstance(value, str) else json.dumps(value)
        compare(f"put: {name}", ["put", key, text, "--lease", "LEASE"])
    for command in COMMANDS:
        compare(command, command.split())
    for command in REPORTS:
        codes = [etcdctl(port, *command.replace("LEASE", lease).split())[0] for port, lease in leases.items()]
        table.record(command, *codes)
    compare("txn that reads", ["txn"], stdin="\nget /s/web/1\n\n\n")
    compare("txn that compares", ["txn"], stdin='create("/s/web/7") = "0"\n\nget /s/web/1\n\n\n')
    for command in AT_ANOTHER_AGENT:
        until(lambda: etcdctl(FIRST, "get", "--from-key", "/") == etcdctl(SECOND, "get", "--from-key", "/"))
        compare(f"at another agent: {command}", command.split(), SECOND)
    compare("put: configuration", ["put", "/config/timeout", "30"])

    table.record("GET /health", *[ask(port, "/health").body["health"] for port in leases])
    table.record("GET /version", *[sorted(ask(port, "/version").body) for port in leases])
    table.record("POST /v3/kv/range", *[ask(port, "/v3/kv/range", "POST", {"key": "YQ=="}).status for port in leases])


if __name__ == "__main__":
    main(cases, "docs/interfaces/etcd.md", INTENDED)
