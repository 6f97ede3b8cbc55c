"""The steps of `.ci/full`. Each test names its step with the marker `step`."""

from typing import NamedTuple


class Step(NamedTuple):
    name: str
    purpose: str
    # The timeout of each test, without what its fixtures install and build.
    minutes: float = 5
    # The programs of Debian that the tests need; harness/packages.py has their packages.
    needs: str = ""
    # Whether each test uses all cores, or needs them idle.
    runs_alone: bool = False


# Each worker begins with two neighbours of this list, so the two longest tests come early and apart.
BEHAVIOUR = [
    Step("renewal", "certificates of a minute, and a new authority", 20),
    Step("answers", "each HTTP API gives the recorded answers to a fixed script"),
    Step("joining", "joining works, or says why not"),
    Step("firewalls", "firewalls and forged packets", 12),
    Step("hostile-traffic", "forged, replayed and random packets do no harm", 10),
    Step("key-rotation", "members change their key under calls and faults", 10),
    Step("beside-agent", "members start in any order, and after a new interface"),
    Step("addresses", "the advertised address on all kinds of machines; instances on loopback"),
    Step("protections", "other users, removed tokens, misspelt variables and secrets"),
    Step("acknowledged", "default data directories, full disks, machines in maintenance, drains and default checks"),
    Step("hosts", "SRV records, port mapping, small MTU, IPv6", needs="dnsmasq"),
    Step("real-networks", "bridges, balancers, NAT and slow links"),
    Step("regions", "two regions under calls", 10, "openssl curl"),
    Step("embedding", "the README's program, from a laptop to production", needs="curl"),
    Step("identities-guide", "the guide for identities", needs="openssl"),
    Step("moving-guides", "the guides for other registries", needs="etcd"),
    Step("manifests", "the manifests for Kubernetes, and their pods", needs="dig curl"),
    Step("kills", "a killed agent loses no acknowledged change", 15),
    Step("history-cases", "short sequences undo no acknowledged write", 10, "cc"),
    Step("histories", "random histories agree with a model", 10, "cc"),
    Step("worlds", "whatever operators do to random machines, lookups give what a call would reach", 45),
    Step("networks", "a cluster forms on random networks, and stays while they change", 45, needs="dnsmasq"),
    Step("rolling", "watchers miss nothing in planned restarts", 10, "cc"),
    Step("measure", "tidings scenario measures delay, loss and pauses", needs="ping vde_switch wirefilter"),
    Step("languages", "services in Rust, Python and Node.js call each other through faults", 10, runs_alone=True),
    Step("caches", "caches without a TTL serve nothing stale through ten minutes of faults", 15),
    Step("rollouts", "rolling deployments of the usual servers lose no request", 10, "npm javac mvn"),
    Step("callers", "each screen names a failing or slow instance, and the cause", 4, "npm chromium"),
    Step("faults", "each client avoids a broken instance, and survives overload", 10, "npm javac mvn go"),
    Step("own-health", "the health that the starter and gunicorn publish", 10, "npm javac mvn"),
    Step("runtimes", "the packages under uWSGI, Celery, gevent and Jest", 15, "npm cc openssl"),
    Step("guides", "the commands of the guides, with systemd and Podman", 15, runs_alone=True),
    Step("machines", "deployments and reboots under systemd", 10, "systemd-nspawn sudo", runs_alone=True),
    Step("page", "the agent's web page in Chromium", 10, "npm chromium", runs_alone=True),
    Step("playground", "the simulator's playground and report in Chromium", 10, "npm chromium", runs_alone=True),
    # On full cores, a resumed member answers so slowly that its pause counts as a latency spike, and is waited out.
    Step("partition", "a partial partition, and pauses", runs_alone=True),
    Step("revocation", "a revoked identity leaves 50 views", 10, runs_alone=True),
    Step("storm", "300 members start on one machine", runs_alone=True),
]

BUILD = [
    Step("features", "the crates compile without features, and with each one alone", 15),
    Step("rustdoc", "the API documentation builds without a warning", 30),
    Step("fuzz-targets", "the fuzz targets compile", 30),
]

COMPATIBILITY = [
    Step("consul-clients", "Consul's clients, Ansible and Patroni", needs="npm"),
    Step("consul-events", "consul event and consul watch", 20),
    Step("registries", "clients of etcd, Eureka and xDS", needs="go npm dig openssl"),
    Step("etcd3", "etcd's client for Node.js", 20),
    Step("etcdctl", "etcdctl, with revisions from jq", needs="etcdctl jq"),
    Step("eureka-js", "Eureka's client for Node.js", 20),
    Step("zookeeper-nacos", "clients of ZooKeeper, Nacos and Dubbo", 20, "go javac npm"),
    Step("conformance", "the same answers as Consul, etcd and Eureka", 20, "dig openssl javac mvn"),
    Step("contract", "requests made from the OpenAPI document", 30),
    Step(
        "dns", "resolvers and proxies that ask the DNS server", 5, "dig kdig unbound dnsmasq named haproxy caddy nginx"
    ),
    Step("many-instances", "proxies keep 60 instances from DNS", needs="haproxy caddy nginx"),
    Step("nomad", "Nomad runs, deploys and stops a job", 20),
    Step("vault", "Vault registers as sealed and as active", 20),
    Step("traefik", "Traefik routes by Consul's catalog", 20),
    Step("envoy", "Envoy passes responses of a minute", 20),
    Step("prometheus", "Prometheus, the alerts and the dashboard", 10, "prometheus promtool unbound openssl"),
    Step("template", "proxies with files from tidings template", 3, "haproxy caddy nginx dnsmasq dig"),
    Step("deployment", "a rolling deployment loses no request behind proxies", 15, "haproxy caddy nginx"),
    Step("stopping", "tidings run stops real servers without a lost call", 25),
    Step("kubernetes-api", "imports from a real API server", 15, "openssl dig", runs_alone=True),
    Step("applications", "applications for Java and Go", 240, runs_alone=True),
    Step("mixed-releases", "members of the last release in one cluster with today's", 30),
    Step("languages-upgrade", "three machines with three languages upgrade under calls, and back", 15, runs_alone=True),
    Step("identities-upgrade", "a cluster of the last release turns identities on"),
    Step("first-release", "the data of the first release is converted, also under kill -9", 15),
    Step("resolver-upgrade", "Go's resolver in an upgrade", 15, "go"),
    Step("released-programs", "the last release's tests and examples for Python and Node.js", 15, "npm cc openssl"),
    Step("packages", "the wheel, the npm tarball and the jars of a release", 60, "npm javac mvn", runs_alone=True),
    Step("install-from-source", "the README's install command", 120, runs_alone=True),
    Step("install", "the static program, the package and the image", 120, runs_alone=True),
]

SIMULATION = [
    Step("convergence", "all views converge in 14,500 random trials", 30),
    Step("regressions", "each reduced scenario holds with 200 seeds", 30),
    Step("identities-fuzz", "500 random trials with identities", 90),
    Step("determinism", "equal seeds give equal runs in both profiles", 15),
    Step("largest-scenarios", "the largest scenarios, and three seeds of each other one", 60),
    Step("simulated-pauses", "200 members tell pauses from silent hosts", 60),
    Step("hostile", "liars with a certificate do no harm in 200 seeds", 60),
    Step("rule-faults", "the rules reach all members in 1,000 seeds", 60),
    Step("messaging", "a model checks messages in 2,000 seeds; 1,000 members are asked", 60),
    Step("agents", "10,000 random histories of clients at simulated agents", 120),
    Step("simulated-services", "the library keeps its promises in 500 simulated histories", 90),
    Step("planted", "random trials find bugs that are planted in the core and the library", 180),
    Step("tune-holds", "the advice of tune holds for random questions", 90),
    Step("tune-safe", "the settings that tune does not check at each call pass the short scenarios", 60),
    Step("layers", "what each layer of failure detection finds", 60),
]

BENCHMARK = [
    Step("tune", "the README's question to tune, within a minute"),
    Step("storm-speed", "300 members on one machine know each other within 15 s"),
    Step("dns-speed", "DNS queries a second, beside unbound", needs="dig dnsperf unbound"),
    Step("silent-host", "open requests to a silent host end soon", 60),
    Step("shards", "keys in 50 random partitions", 60),
    Step("lost-calls", "faults lose no safe call", 60),
    Step("day", "a day of production, beside Consul", 60),
    Step("pauses", "real and simulated members agree on pauses", 60),
]

KINDS = {
    "behaviour": BEHAVIOUR,
    "build": [step._replace(runs_alone=True) for step in BUILD],
    "compatibility": COMPATIBILITY,
    "simulation": [step._replace(runs_alone=True) for step in SIMULATION],
    "benchmark": [step._replace(runs_alone=True) for step in BENCHMARK],
}
STEPS = {step.name: step for steps in KINDS.values() for step in steps}

# These run only with `--release`, or by their names. All others together must stay within two hours on two cores.
MEASURING = {*(step.name for step in BENCHMARK), "layers", "planted", "tune-holds", "tune-safe"}
PACKAGING = {"machines", "packages", "install-from-source", "install"}
MANY_FRAMEWORKS = {"applications", "conformance", "faults", "rollouts", "runtimes", "stopping", "zookeeper-nacos"}
OWN_BUILDS = {"determinism", "features", "languages-upgrade", "simulated-services"}
ONLY_FOR_RELEASE = MEASURING | PACKAGING | MANY_FRAMEWORKS | OWN_BUILDS

if __name__ == "__main__":
    for kind, steps in KINDS.items():
        print(kind)
        for step in steps:
            mark = " (--release)" if step.name in ONLY_FOR_RELEASE else ""
            print(f"  {step.name:20} {step.purpose}{mark}")
