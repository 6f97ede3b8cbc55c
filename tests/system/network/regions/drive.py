"""Runs two regions with two gateways each, breaks parts of them, and checks where calls go."""

import json
import os
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

from harness.agents import Process
from harness.hosts import Host, Network, inside, isolate, shell
from harness.waiting import until

WAYS = ("library", "dns", "xds")
NETS = {"eu": "10.9.1", "us": "10.9.2"}
PROGRAMS = [sys.executable, str(Path(__file__).with_name("programs.py"))]
BOOTSTRAP = {
    "xds_servers": [
        {"server_uri": "127.0.0.1:8500", "channel_creds": [{"type": "insecure"}], "server_features": ["xds_v3"]}
    ],
    "node": {"id": "caller"},
}
failures = []


def verdict(holds: bool, text: str) -> None:
    print(f"{'ok    ' if holds else 'FAILED'} {text}")
    if not holds:
        failures.append(text)


def token_for(region: str) -> str:
    return f"opens-the-export-of-{region}"


def curl(host: Host, *arguments: str) -> tuple[str, str]:
    """The status and the body of a response, or of its first second."""
    command = ["curl", "-s", "-m", "1", "-w", "\n%{http_code}", *arguments]
    with inside(host.namespace):
        out = subprocess.run(command, capture_output=True, text=True, check=False, env={"PATH": os.defpath}).stdout
    body, _, status = out.rpartition("\n")
    return status, body


class Region:
    """Two gateways, a server with its agent, and one more agent."""

    def __init__(self, network: Network, name: str, other: str) -> None:
        self.network, self.name, self.other = network, name, other
        *self.gateways, self.server, self.reader = (Host(network, f"{NETS[name]}.{n}") for n in range(1, 5))
        self.env = {
            "TIDINGS_KEY": subprocess.check_output([network.binary, "keygen"], text=True).split()[-1],
            "TIDINGS_CLUSTER": name,
            "TIDINGS_DATACENTER": name,
            "TIDINGS_JOIN": self.reader.ip,
            "TIDINGS_FAILOVER": "eu,us",
        }
        (network.dir / f"{name}.tokens").write_text(f"{token_for(name)} export\n")
        (network.dir / f"{name}.tokens").chmod(0o600)
        self.reader.start(f"{name}-reader", "--xds", "--dns", "127.0.0.1:8600", env=self.env | {"TIDINGS_JOIN": ""})
        self.reader.wait_until_ready()
        self.start_server()
        for gateway in self.gateways:
            self.start_gateway(gateway)

    def run(self, host: Host, log: str, command: list[str], env: dict[str, str]) -> Process:
        output = self.network.dir / log
        with inside(host.namespace):
            return self.network.enter_context(Process(command, Path(f"{output}.log"), env, stdout=output))

    def start_server(self) -> None:
        self.program = self.run(self.server, f"{self.name}.served", [*PROGRAMS, "server"], {})
        until("the server listens", lambda: curl(self.server, "http://127.0.0.1/probe")[0] == "200")
        services = {"web": 80, "rpc": 50051, "secret": 81}
        flags = [word for name, port in services.items() for word in ("--service", f"name={name},addr=:{port}")]
        self.server.start(f"{self.name}-server", *flags, env=self.env).wait_until_ready()

    def start_gateway(self, gateway: Host) -> None:
        peers = ",".join(f"https://{NETS[self.other]}.{n}:8500" for n in (1, 2))
        flags = f"""--http 0.0.0.0:8500 --http-cert cert.pem --http-key key.pem --http-tokens {self.name}.tokens
            --export web,rpc --peer {self.other}={peers} --peer-token-file {self.other}={self.other}.token
            --peer-ca cert.pem"""
        gateway.start(f"{self.name}-gate-{gateway.ip[-1]}", *flags.split(), env=self.env)

    def source(self) -> dict:
        sources = json.loads(self.reader.http("/v2/sources") or "{}").get("sources")
        return sources[0] if sources else {"state": "", "importers": []}

    def wait_for_both_gateways(self) -> None:
        until("both gateways are live", lambda: sum(one["live"] for one in self.source()["importers"]) == 2)

    def answers(self) -> list[str | None]:
        paths = (f"/v2/instances?dc={self.other}", f"/v1/health/service/web?dc={self.other}", "/v1/query/web/execute")
        return [self.reader.http(path) for path in paths]

    def served(self, since: float) -> list[tuple[float, str]]:
        lines = [line.split() for line in (self.network.dir / f"{self.name}.served").read_text().splitlines()]
        return [(float(at), way) for at, way in lines if float(at) >= since and way in WAYS]


def failed_calls(network: Network, since: float) -> list[str]:
    printed = (network.dir / "calls").read_text().splitlines()
    lines = [line for line in printed if "answered" not in line and line.split()[3:] != ["changed"]]
    return [line for line in lines if float(line.split()[0]) >= since]


def stay_at(region: Region, other: Region, what: str, seconds: float, act=lambda: None) -> None:
    """Checks that all calls succeed in `region`, and that no answer about the other one changes."""
    eu = region if region.name == "eu" else other
    before, began, changed = eu.answers(), time.time(), 0
    act()
    while time.time() < began + seconds:
        changed += eu.answers() != before
        time.sleep(0.05)
    calls = Counter(way for _, way in region.served(began))
    elsewhere, failed = len(other.served(began)), failed_calls(region.network, began)
    holds = all(calls[way] > 10 for way in WAYS) and not (elsewhere or failed or changed)
    counts = f"{dict(calls)} in {region.name}, {elsewhere} in {other.name}, {len(failed)} failed {failed[:1]}"
    verdict(holds, f"{what}: {counts}, {changed} changed answers")


def ask_gateway(eu: Region, us: Region, path: str, token: str) -> tuple[str, str]:
    url, authority = f"https://{us.gateways[0].ip}:8500{path}", str(eu.network.dir / "cert.pem")
    return curl(eu.reader, "--cacert", authority, "-H", f"Authorization: Bearer {token}", url)


def check_tokens(eu: Region, us: Region) -> None:
    for token in ("", token_for("eu")):
        status, body = ask_gateway(eu, us, "/peer/1/export", token)
        verdict(status == "401" and "web" not in body, f"the export with the token {token!r}: {status}")
    for path in ("/v1/catalog/services", "/v1/health/service/web", "/v2/services", "/v2/view"):
        status, _ = ask_gateway(eu, us, path, token_for("us"))
        verdict(status == "403", f"{path} with the peer's token: {status}")
    status, body = ask_gateway(eu, us, "/peer/1/export", token_for("us"))
    verdict(status == "200" and '"web"' in body and "secret" not in body, "the export has web, and not secret")


def check_gateways(eu: Region, us: Region) -> None:
    for region in (eu, us):
        for gateway in region.gateways:
            stay_at(us, eu, f"{gateway.ip} is killed", 4, gateway.stop)
            region.start_gateway(gateway)
            region.wait_for_both_gateways()
    for gateway in (*eu.gateways, *us.gateways):
        stay_at(us, eu, f"{gateway.ip} is paused", 6, gateway.agent.pause)
        gateway.agent.resume()
        eu.wait_for_both_gateways()
        us.wait_for_both_gateways()


def check_failover(eu: Region, us: Region) -> None:
    killed = time.time()
    eu.program.kill()
    eu.server.stop()
    time.sleep(2)
    for way in WAYS:
        first = min((at - killed for at, by in us.served(killed) if by == way), default=99)
        verdict(first < 1, f"after the kill, a call through {way} succeeds abroad within {first * 1000:.0f} ms")
    verdict(not failed_calls(eu.network, killed + 1), "no call fails later than a second after the kill")


def check_return(eu: Region, us: Region) -> None:
    eu.start_server()
    back = time.time()
    until("calls return", lambda: {way for _, way in eu.served(back)} == set(WAYS))
    first = min(at for at, _ in eu.served(back)) - back
    verdict(first > 4 and not failed_calls(eu.network, back), f"calls return after {first:.1f} s, and none fails")


def check_cut(eu: Region, us: Region) -> None:
    began, local = time.time(), eu.reader.passing("web")
    eu.network.drop(f"ip saddr {NETS['us']}.0/24 ip daddr {NETS['eu']}.0/24")
    took = until("the imports are stale", lambda: eu.source()["state"] == "stale")
    verdict(eu.source()["instances"] == 2, f"after a cut, the imports stay, and are stale after {took:.1f} s")
    holds = eu.reader.passing("web") == local and not us.served(began) and not failed_calls(eu.network, began)
    verdict(holds, "the cut changes nothing at home")
    eu.network.at_router("nft flush chain inet router forward")
    print(f"       live again after {until('the link heals', lambda: eu.source()['state'] == 'live'):.1f} s")


def main() -> None:
    isolate()
    with Network(sys.argv[1]) as network:
        names = ",".join(f"IP:{net}.{n}" for net in NETS.values() for n in (1, 2))
        shell(f"""cd {network.dir}; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 \
            -subj /CN=gateways -addext subjectAltName={names} -addext basicConstraints=critical,CA:FALSE \
            -keyout key.pem -out cert.pem 2>/dev/null""")
        for region in NETS:
            (network.dir / f"{region}.token").write_text(token_for(region))
        eu, us = Region(network, "eu", "us"), Region(network, "us", "eu")
        eu.wait_for_both_gateways()
        us.wait_for_both_gateways()
        of_library = eu.env | {"TIDINGS_BIND": f"{eu.reader.ip}:7901"}
        eu.run(eu.reader, "calls", [os.path.abspath(sys.argv[2]), "300", "0.5", "web=50"], of_library)
        eu.run(eu.reader, "calls", [*PROGRAMS, "dns"], {})
        eu.run(eu.reader, "calls", [*PROGRAMS, "xds"], {"GRPC_XDS_BOOTSTRAP_CONFIG": json.dumps(BOOTSTRAP)})
        until("all callers run", lambda: {way for _, way in eu.served(0)} == set(WAYS))
        verdict(not us.served(0), "no call goes abroad at the start")
        stay_at(eu, us, "healthy at home", 5)
        check_tokens(eu, us)
        check_failover(eu, us)
        check_gateways(eu, us)
        check_return(eu, us)
        time.sleep(1)
        check_cut(eu, us)
        if failures:
            sys.exit(1)


main()
