"""Starts Consul with files of definitions, and tidings with their import, and compares what both have registered."""

import json
import subprocess
from pathlib import Path

from rig import CONSUL, TIDINGS, Servers, Table, ask, main, run

WEB = 'name = "web" port = 80'
TTL = 'ttl = "1h"'
TCP = 'tcp = ":80" interval = "1h"'
LONG_TAG = "traefik.http.routers.web.rule=" + " || ".join(f"Host(`shop{n}.example.com`)" for n in range(9))

# The text of a file, or the files of a directory.
DEFINITIONS: dict[str, str | dict[str, str]] = {
    "one check": f"service {{ {WEB} check {{ {TTL} }} }}",
    "a check with an id": f'service {{ {WEB} id = "web-1" check {{ id = "beat" name = "Beat" {TTL} }} }}',
    "the name of an inner check": f'service {{ {WEB} check {{ name = "beat" {TTL} }} }}',
    "the name of an outer check": f'service {{ {WEB} }} check {{ name = "beat" service_id = "web" {TTL} }}',
    "inner and outer checks": f'service {{ {WEB} check {{ {TTL} }} }} check {{ id = "a" service_id = "web" {TTL} }}',
    "check and checks": f'service {{ {WEB} check {{ {TTL} status = "passing" }} checks = [{{ {TCP} }}] }}',
    "two services with one id": (
        f'services {{ {WEB} check {{ id = "a" {TTL} }} }} services {{ name = "web" port = 81 check {{ {TTL} }} }}'
    ),
    "service and services": f'service {{ {WEB} }} services {{ name = "web" port = 81 }}',
    "two checks with one id": (
        f'services {{ {WEB} check {{ id = "a" {TTL} }} }} services {{ name = "db" check {{ id = "a" {TTL} }} }}'
    ),
    "a block and a list": f'services {{ {WEB} }} services = [{{ name = "db" port = 81 }}]',
    "repeated keys": f'service {{ {WEB} port = 81 tags = ["a"] tags = ["b"] }}',
    "the default warning weight": f"service {{ {WEB} weights {{ passing = 10 }} }}",
    "both weights": f"service {{ {WEB} weights {{ passing = 10 warning = 3 }} }}",
    "a block with a label": f'service {{ {WEB} tagged_addresses "lan" {{ address = "127.0.0.2" port = 1 }} }}',
    "long times": f'service {{ {WEB} check {{ ttl = "8760h" deregister_critical_service_after = "8760h" }} }}',
    "a scheme in capitals": f'service {{ {WEB} check {{ http = "HTTP://:80/" interval = "1h" timeout = "2h" }} }}',
    "empty and long tags": f'service {{ {WEB} tags = ["z", "", " a", "{LONG_TAG}"] }}',
    "a URL as tagged address": (
        f'service {{ {WEB} tagged_addresses {{ grpc {{ address = "grpc://127.0.0.2:9000" port = 9000 }} }} }}'
    ),
    "enable_tag_override": f"service {{ {WEB} enable_tag_override = true }}",
    "blocks as lists in JSON": {
        "a.json": json.dumps({"service": [{"name": "web", "meta": [{"a": "b,c"}], "check": [{"ttl": "1h"}]}]})
    },
    "a check before its service": {
        "a.hcl": f'check {{ name = "beat" service_id = "web" {TTL} }}',
        "b.json": json.dumps({"service": {"name": "web", "port": 80}}),
        "c.hcl": 'service { name = "web" port = 81 }',
        "d.txt": 'service { name = "db" }',
    },
    "a comment without an end": f"/* service {{ {WEB} }}",
    "a check of the machine": f'service {{ {WEB} }} check {{ name = "disk" {TTL} }}',
}

INTENDED = {"a check of the machine": "**A check without a service** is left out"}

SERVICE_FIELDS = ("Service", "Port", "Tags", "Meta", "Weights", "TaggedAddresses", "EnableTagOverride")


def registered(base: int, process: subprocess.Popen[bytes]) -> object:
    """The services and checks of an agent, which is then ended."""
    services = ask(base + 1, "/v1/agent/services").body
    checks = ask(base + 1, "/v1/agent/checks").body
    process.kill()
    process.wait()
    for service in services.values():
        # tidings shows the address of the agent for a service without one, also under the tags that Consul derives.
        for derived in ("lan_ipv4", "wan_ipv4"):
            (service.get("TaggedAddresses") or {}).pop(derived, None)
    return (
        {key: {field: service.get(field) or None for field in SERVICE_FIELDS} for key, service in services.items()},
        {key: (check["ServiceID"], check["Status"]) for key, check in checks.items()},
    )


def in_consul(servers: Servers, directory: Path) -> object:
    settings = servers.work / "agent.json"
    agent = {"bind_addr": "127.0.0.1", "data_dir": f"{directory}.data", "disable_update_check": True}
    settings.write_text(json.dumps({**agent, "ports": {"http": CONSUL + 1}}))
    if run("consul", "validate", str(settings), str(directory))[0] != 0:
        return "refused"
    words = ["consul", "agent", "-config-file", str(settings), "-config-dir", str(directory)]
    return registered(CONSUL, servers.start("consul", words, lambda: ask(CONSUL + 1, "/v1/agent/self").status == 200))


def in_tidings(servers: Servers, directory: Path) -> object:
    words = [str(servers.program), "import", "consul", str(directory)]
    imported = subprocess.run(words, capture_output=True, text=True, timeout=40, check=False)
    if imported.returncode != 0:
        return "refused"
    config = directory.with_suffix(".toml")
    config.touch(mode=0o600)
    config.write_text(imported.stdout)
    return registered(TIDINGS, servers.tidings(1, "--config", str(config)))


def cases(servers: Servers, table: Table) -> None:
    for number, (name, files) in enumerate(DEFINITIONS.items()):
        directory = servers.work / f"definitions{number}"
        directory.mkdir()
        for file, text in ({"a.hcl": files} if isinstance(files, str) else files).items():
            (directory / file).write_text(text)
        table.record(name, in_consul(servers, directory), in_tidings(servers, directory))


if __name__ == "__main__":
    main(cases, "docs/interfaces/consul.md", INTENDED)
