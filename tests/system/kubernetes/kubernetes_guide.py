"""Runs every block of docs/guides/kubernetes.md, and that for Kubernetes in docs/guides/upgrade.md.

kubernetes_guide.py COMMAND

kubectl, the API server, its controllers and CoreDNS are real, and kubernetes_nodes.py runs the pods.
.ci/full kubernetes-api installs what this needs.
"""

import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from harness.agents import Process
from harness.hosts import Host, Network, inside, isolate, shell
from harness.waiting import until
from kubernetes_cluster import ControlPlane
from kubernetes_nodes import Nodes

ROOT = Path(__file__).resolve().parents[3]
BLOCK = re.compile(r"```\w+\n(.*?)```", re.DOTALL)
# `kubectl exec` needs a kubelet. So kubectl only checks its flags and finds the workload, and nsenter runs the command.
PRELUDE = """
kubectl() {
    [ "$1" = exec ] || { command kubectl "$@"; return; }
    command kubectl exec --help "${@:2}" >/dev/null
    local app container
    read -r app container < <(command kubectl get "$2" \\
        --output 'jsonpath={.spec.template.metadata.labels.app} {.spec.template.spec.containers[0].name}{"\\n"}')
    if [ "$3" = --container ]; then container="$4"; shift 2; fi
    [ "$3 $4" = "-- /usr/bin/tidings" ]
    nsenter --net --target "$(cat "$HOME/$app.$container.pid")" tidings "${@:5}"
}
"""


class Reader:
    """Follows the guide, in the root of the repository."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self.kubernetes = ControlPlane(Host(network, "10.9.0.1"))
        self.kubernetes.start_controller("daemonset,deployment,replicaset,endpointslice")
        self.nodes = Nodes(self.kubernetes)
        self.unused = set(BLOCK.findall((ROOT / "docs/guides/kubernetes.md").read_text()))
        (network.dir / "tidings").symlink_to(network.binary)

    def block(self, heading: str, number: int = 0, guide: str = "kubernetes") -> str:
        section = (ROOT / f"docs/guides/{guide}.md").read_text().split(f"## {heading}\n")[1].split("\n##")[0]
        block = BLOCK.findall(section)[number]
        self.unused.discard(block)
        return block

    def wait_until(self, what: str, is_so: Callable[[], object]) -> None:
        until(what, lambda: self.nodes.step() or is_so(), 120, every=0.3)

    def run(self, script: str) -> str:
        home = self.network.dir
        env = {"PATH": f"{home}:{os.environ['PATH']}", "HOME": str(home), "KUBECONFIG": f"{self.kubernetes.dir}/config"}
        log = home / "shell.log"
        log.unlink(missing_ok=True)
        with inside(self.kubernetes.host.namespace), Process(["bash", "-ec", PRELUDE + script], log, env, ROOT) as bash:
            self.wait_until(script, bash.has_ended)
            assert bash.returncode == 0, script
            return bash.log()

    def web_pods(self) -> list[str]:
        return sorted(pod.host.ip for pod in self.nodes.pods.values() if pod.app == "web")

    def finds_web_pods(self, host: Host, service: str) -> None:
        self.wait_until(f"{host.ip} finds {service}", lambda: host.passing(service) == self.web_pods())

    def starts_an_agent_on_each_node(self) -> None:
        self.run(self.block("Prepare"))
        printed = self.run(self.block("An agent on each node"))
        assert "successfully rolled out" in printed and "reachable" in printed, printed

    def starts_agents_in_pods(self) -> None:
        printed = self.run(self.block("An agent in the pod"))
        assert len(self.web_pods()) == 3 and all(f"{ip}:8080" in printed for ip in self.web_pods()), printed
        for node in self.nodes.hosts.values():
            self.finds_web_pods(node, "web")

    def asks_coredns(self) -> None:
        # Without kube-proxy, the address of a Service leads nowhere. So CoreDNS gets those of its endpoints.
        agents = " ".join(f"{ip}:{port}" for ip, port in self.nodes.endpoints("tidings-dns"))
        corefile = self.block("An agent on each node", 1).replace("ADDRESS-OF-tidings-dns", agents)
        (self.kubernetes.dir / "Corefile").write_text(corefile)
        self.kubernetes.spawn("coredns", "-conf", "Corefile")

        def found() -> list[str]:
            dig = ["dig", "+short", "+time=1", f"@{self.kubernetes.host.ip}", "web.service.tidings"]
            with inside(self.nodes.hosts["node-1"].namespace):
                return sorted(subprocess.run(dig, capture_output=True, text=True, check=False).stdout.split())

        self.wait_until("CoreDNS finds web", lambda: found() == self.web_pods())

    def imports_a_service(self) -> None:
        self.run("kubectl expose deployment web --name payments --port 8080")
        self.run(self.block("Import Services"))
        self.finds_web_pods(self.nodes.hosts["node-2"], "payments")

    def imports_from_outside(self) -> None:
        self.run("""kubectl config set-credentials importer --token "$(kubectl create token tidings-importer)"
            kubectl config set-context production --cluster test --user importer""")
        settings, file = self.block("From outside of Kubernetes"), self.network.dir / "outside.toml"
        file.write_text(settings.replace("/etc/tidings/kubeconfig", f"{self.kubernetes.dir}/config"))
        self.finds_web_pods(Host(self.network, "10.9.3.1").start("outside", f"--config={file}"), "payments")

    def upgrades(self) -> None:
        upgrade = self.block("Kubernetes", guide="upgrade")
        # The manifest has the new image already, so the commands would change nothing.
        self.run("kubectl set image daemonset/tidings tidings=tidings:earlier")
        self.run("kubectl rollout status daemonset/tidings")
        earlier = set(self.nodes.pods)
        self.run(upgrade)
        assert len(earlier - set(self.nodes.pods)) == len(self.nodes.hosts), "not all agents were replaced"
        for node in self.nodes.hosts.values():
            self.finds_web_pods(node, "web")


def main() -> None:
    isolate()
    # Hides any service account of this machine, and keeps the data of etcd in memory.
    tempfile.tempdir = os.path.realpath("/var/run")
    shell(f"mount -t tmpfs tmpfs {tempfile.tempdir}")
    with Network(sys.argv[1]) as network:
        # Python's web server looks up the name of its machine before it listens. No name server is here to answer.
        (network.dir / "resolv.conf").write_text("nameserver 127.0.0.1\n")
        shell(f"mount --bind {network.dir}/resolv.conf /etc/resolv.conf")
        reader = Reader(network)
        for step in [
            reader.starts_an_agent_on_each_node,
            reader.starts_agents_in_pods,
            reader.asks_coredns,
            reader.imports_a_service,
            reader.imports_from_outside,
            reader.upgrades,
        ]:
            print(f"== the reader {step.__name__.replace('_', ' ')}")
            step()
    assert not reader.unused, f"no test runs {reader.unused}"
    print("kubernetes_guide passed")


if __name__ == "__main__":
    main()
