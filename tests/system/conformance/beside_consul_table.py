"""A migration beside a real Consul with two agents. The table has what must happen in the place of the original."""

import shutil

from beside import ALL, BOTH, BRIEF, HERE, THERE, Migration, by_consul_api, offer, start_web_servers, tell
from rig import CONSUL, DNS_OFFSET, Servers, Table, ask, main, register, run

ROOT_TOKEN = "root-token"
RULES = """
service_prefix "" { policy = "read" }
node_prefix "" { policy = "read" }
service "web" { policy = "write" }
service "tidings-exporter" { policy = "write" }
"""


def by_dns(port: int) -> list[int]:
    _, text = run("dig", "+short", "@127.0.0.1", "-p", str(port + DNS_OFFSET), "web.service.consul", "SRV")
    return sorted(int(line.split()[2]) for line in text.splitlines())


def cases(servers: Servers, table: Table) -> None:
    start_web_servers()
    consuls = [servers.consul(1), servers.consul(2)]

    def flags(n: int) -> list[str]:
        return ["--import-consul", f"http://127.0.0.1:{CONSUL + n}", "--export-consul", "*"]

    def stop() -> None:
        for n, consul in enumerate(consuls, 1):
            consul.kill()
            consul.wait()
            shutil.rmtree(servers.work / f"consul{n}")

    def start_empty() -> None:
        consuls[:] = [servers.consul(1), servers.consul(2)]

    migration = Migration(servers, table, by_consul_api(CONSUL + 1), flags)
    everything = by_consul_api(CONSUL + 1, "")
    migration.start()
    for agent, port in [(CONSUL + 2, THERE), (CONSUL + 2, BOTH), (migration.agent, HERE), (migration.agent, BOTH)]:
        offer(agent, port)
    migration.expect("clients of Consul find all", everything, ALL)
    migration.expect("clients of tidings find all", by_consul_api(migration.agent, ""), ALL)
    table.record("DNS finds all on both sides", [ALL, ALL], [by_dns(CONSUL + 1), by_dns(migration.agent)])
    table.record("only web is imported", ["web"], list(ask(migration.agent, "/v1/catalog/services").body))
    register(CONSUL + 2, Name="a//b", ID="odd")
    offer(CONSUL + 2, BRIEF)
    migration.expect("a new instance is imported", migration.here, [*ALL, BRIEF])
    tell(CONSUL + 2, f"service/maintenance/web-{BRIEF}?enable=true")
    migration.expect("a maintenance is imported", migration.here, ALL)
    tell(CONSUL + 2, f"service/deregister/web-{BRIEF}")
    migration.expect("an end is imported", by_consul_api(migration.agent, ""), ALL)

    migration.follows_changes()
    migration.survives_an_exporter(35)
    migration.expect("no copy of an earlier exporter stays", everything, ALL)
    migration.survives_the_registry(stop, start_empty)
    offer(CONSUL + 2, THERE)
    offer(CONSUL + 2, BOTH)
    migration.expect("Consul has filled again", everything, ALL)
    migration.ends_with_tidings(35)
    migration.expect("Consul removes exported entries without an exporter", everything, [THERE, BOTH], 120)
    stop()
    with_token_and_tls(migration)


def with_token_and_tls(migration: Migration) -> None:
    """Consul asks for a client certificate, and the token has only the rights that the manual names."""
    files = migration.certificates()
    acl = {"enabled": True, "default_policy": "deny", "tokens": {"master": ROOT_TOKEN, "default": ROOT_TOKEN}}
    tls = {"ca_file": files.ca, "cert_file": files.cert, "key_file": files.key, "verify_incoming_https": True}
    migration.servers.consul(1, acl=acl, ports={"http": CONSUL + 1, "https": CONSUL}, **tls)
    ask(CONSUL + 1, "/v1/acl/policy", "PUT", {"Name": "tidings", "Rules": RULES})
    token = ask(CONSUL + 1, "/v1/acl/token", "PUT", {"Policies": [{"Name": "tidings"}]}).body["SecretID"]
    (migration.servers.work / "token").write_text(token)
    offer(CONSUL + 1, THERE)
    flags = ["--import-consul", f"https://127.0.0.1:{CONSUL}", "--import-consul-token-file", "token"]
    migration.flags = lambda _: [*flags, *files.flags("consul"), "--export-consul", "*"]
    migration.start_exporter(1)
    ask(migration.agent, "/v1/agent/service/register", "PUT", {"Name": "forbidden"})
    migration.expect("the export works with a token and TLS", migration.there, ALL)
    log = migration.servers.work / "tidings1.log"
    migration.expect("a refused service is logged", lambda: "forbidden: status 403" in log.read_text(), True)


if __name__ == "__main__":
    main(cases, "docs/interfaces/consul.md", {})
