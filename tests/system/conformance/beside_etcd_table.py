"""A migration beside a real etcd. The table has what must happen in the place of the original."""

import base64
import json
import shutil

from beside import ALL, BOTH, BRIEF, HERE, THERE, Migration, offer, start_web_servers
from rig import ETCD_PORT, Servers, Table, ask, main, run

PREFIX = "/services/"


def etcdctl(*words: str, port: int = ETCD_PORT) -> str:
    code, text = run("etcdctl", "--endpoints", f"127.0.0.1:{port}", *words)
    assert code == 0, text
    return text


def put(port: int, at: int = ETCD_PORT) -> None:
    """Registers a server as etcd's endpoints manager does."""
    etcdctl("put", f"{PREFIX}web/127.0.0.1:{port}", json.dumps({"Addr": f"127.0.0.1:{port}"}), port=at)


def ports_of(values: list[str]) -> list[int]:
    return sorted(int(json.loads(value)["Addr"].split(":")[1]) for value in values)


def by_gateway() -> list[int]:
    key, end = (base64.b64encode(f"{PREFIX}web{last}".encode()).decode() for last in "/0")
    kvs = ask(ETCD_PORT, "/v3/kv/range", "POST", {"key": key, "range_end": end}).body.get("kvs", [])
    return ports_of([base64.b64decode(kv["value"]).decode() for kv in kvs])


def by_etcdctl(port: int, *more: str) -> list[int]:
    return ports_of(etcdctl("get", "--prefix", f"{PREFIX}web/", "--print-value-only", *more, port=port).splitlines())


def cases(servers: Servers, table: Table) -> None:
    start_web_servers()
    etcds = [servers.etcd()]
    flags = ["--import-etcd", f"http://127.0.0.1:{ETCD_PORT}", "--export-etcd", "*"]

    def stop() -> None:
        etcds[-1].kill()
        etcds[-1].wait()
        shutil.rmtree(servers.work / "etcd")

    migration = Migration(servers, table, by_gateway, lambda _: flags)
    migration.common_flags = ["--map-prefix", f"{PREFIX} format=endpoints"]
    put(THERE)
    put(BOTH)
    etcdctl("put", f"{PREFIX}config/timeout", "30")
    etcdctl("compact", "4")
    migration.start()
    put(HERE, migration.agent)
    offer(migration.agent, BOTH)
    migration.expect("clients of etcd find all", lambda: by_etcdctl(ETCD_PORT), ALL)
    migration.expect("clients of etcd find all at an agent", lambda: by_etcdctl(migration.agent), ALL)
    migration.expect("other clients of tidings find all", migration.here, ALL)
    put(BRIEF)
    migration.expect("a new key is imported", migration.here, [*ALL, BRIEF])
    etcdctl("del", f"{PREFIX}web/127.0.0.1:{BRIEF}")
    migration.expect("a deletion is imported", migration.here, ALL)

    migration.follows_changes()
    migration.survives_an_exporter(12)
    migration.survives_the_registry(stop, lambda: etcds.append(servers.etcd()))
    put(THERE)
    put(BOTH)
    migration.expect("etcd has filled again", by_gateway, ALL)
    migration.ends_with_tidings(15)
    stop()
    with_user_and_tls(migration)


def with_user_and_tls(migration: Migration) -> None:
    """etcd asks for a client certificate, and the user has rights only below the prefix."""
    files, url = migration.certificates(), f"https://127.0.0.1:{ETCD_PORT - 1}"
    tls = ["--cert-file", files.cert, "--key-file", files.key, "--trusted-ca-file", files.ca, "--client-cert-auth"]
    urls = f"http://127.0.0.1:{ETCD_PORT},{url}"
    migration.servers.etcd("--listen-client-urls", urls, "--advertise-client-urls", url, *tls)
    put(THERE)
    for command in [
        "user add root:root",
        "user grant-role root root",
        "user add tidings:secret",
        "role add tidings",
        f"role grant-permission tidings readwrite {PREFIX} --prefix",
        "user grant-role tidings tidings",
        "auth enable",
    ]:
        etcdctl(*command.split())
    (migration.servers.work / "password").write_text("secret\n")
    flags = ["--import-etcd", url, "--import-etcd-user", "tidings", "--import-etcd-password-file", "password"]
    migration.flags = lambda _: [*flags, *files.flags("etcd"), "--export-etcd", "web"]
    migration.start_exporter(1)
    migration.expect("the export works with a user and TLS", lambda: by_etcdctl(ETCD_PORT, "--user=root:root"), ALL)


if __name__ == "__main__":
    main(cases, "docs/interfaces/etcd.md", {})
