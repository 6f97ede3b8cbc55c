"""Imports from a real API server of Kubernetes into five agents. Two run as contrib/kubernetes/importer.yaml says.

kubernetes_api.py COMMAND

.ci/full kubernetes-api installs what this needs. Each program has a network namespace of its own.
"""

import contextlib
import http.client
import json
import os
import signal
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from harness.agents import HTTP_PORT
from harness.hosts import Host, Network, inside, isolate, shell
from harness.waiting import until
from kubernetes_cluster import API_PORT, START_SECONDS, ControlPlane, Json

MANIFEST = Path(__file__).resolve().parents[3] / "contrib/kubernetes/importer.yaml"
ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
ALL_SLICES = "/apis/discovery.k8s.io/v1/endpointslices"
SLICES = "/apis/discovery.k8s.io/v1/namespaces/{}/endpointslices"
CHANGES, CHANGE_MS_MAX = 100, 100
# More than one page of a list.
OTHER_SERVICES = 120
WEB = ["10.80.0.1", "10.80.0.2", "10.80.0.3"]


def endpoints(addresses: list[str]) -> Json:
    return [{"addresses": [address], "nodeName": "node-1", "zone": "a"} for address in addresses]


class BlockingQuery:
    """A client that waits at an agent for the next change of the service `moving`."""

    def __init__(self, agent: Host) -> None:
        self.connection = http.client.HTTPConnection("127.0.0.1", HTTP_PORT, timeout=30)
        with inside(agent.namespace):
            self.ask("0")
        self.next_addresses()

    def ask(self, index: str) -> None:
        self.connection.request("GET", f"/v1/health/service/moving?passing&wait=5s&index={index}")

    def next_addresses(self) -> list[str]:
        response = self.connection.getresponse()
        addresses = [entry["Service"]["Address"] for entry in json.load(response)]
        self.ask(response.headers["X-Consul-Index"])
        return addresses

    def close(self) -> None:
        self.connection.close()


class Trial:
    def __init__(self, network: Network) -> None:
        self.network = network
        self.kubernetes = ControlPlane(Host(network, "10.9.0.1"))
        self.agents = [Host(network, f"10.9.1.{number}") for number in range(1, 6)]
        self.importers, self.readers = self.agents[:2], self.agents[2:]
        network.set_names({"tidings-seeds": [agent.ip for agent in self.agents]})
        self.changes = 0

    def add_slice(self, namespace: str, service: str, addresses: list[str], opts_in: str = "true") -> None:
        labels = {"kubernetes.io/service-name": service, "tidings/import": opts_in}
        body = {"metadata": {"name": service, "labels": labels}, "addressType": "IPv4", "ports": [{"port": 80}]}
        self.kubernetes.send("POST", SLICES.format(namespace), body | {"endpoints": endpoints(addresses)})

    def write_token(self, secret: str) -> str:
        """Replaces the token as a kubelet does. It is valid while the Secret exists."""
        self.kubernetes.kubectl("create", "secret", "generic", secret)
        bound = ["--bound-object-kind=Secret", f"--bound-object-name={secret}"]
        token = self.kubernetes.kubectl("create", "token", "tidings-importer", *bound)
        (ACCOUNT / "next").write_text(token)
        (ACCOUNT / "next").replace(ACCOUNT / "token")
        return token

    def everywhere(self, service: str, addresses: list[str]) -> None:
        for agent in self.agents:
            until(f"{agent.ip} has {service} at {addresses}", lambda at=agent: at.passing(service) == addresses, 60)

    def is_stale(self, agent: Host) -> bool:
        answer = agent.http("/v2/sources")
        return answer is not None and [source["state"] for source in json.loads(answer)["sources"]] != ["live"]

    @contextlib.contextmanager
    def web_stays(self, may_be_stale: bool) -> Iterator[None]:
        """Asks all agents again and again while the block runs."""
        wrong: list[object] = []
        done = threading.Event()

        def ask() -> None:
            while not done.wait(0.05):
                for host in self.agents:
                    found = host.passing("web")
                    # No answer in time is the fault of a busy machine.
                    if found not in (WEB, None) or host.agent.has_ended() or (not may_be_stale and self.is_stale(host)):
                        wrong.append((host.ip, found, host.http("/v2/sources")))

        asking = threading.Thread(target=ask)
        asking.start()
        try:
            yield
        finally:
            done.set()
            asking.join()
        assert not wrong, wrong[:3]
        self.everywhere("web", WEB)

    def change(self) -> float:
        """Moves an endpoint. Returns the ms from before the request until the last agent has shown it."""
        self.changes += 1
        address = f"10.81.{self.changes // 250}.{self.changes % 250 + 1}"
        with contextlib.ExitStack() as opened:
            connection = opened.enter_context(contextlib.closing(self.kubernetes.connect()))
            queries = [opened.enter_context(contextlib.closing(BlockingQuery(agent))) for agent in self.agents]
            start = time.monotonic()
            self.kubernetes.send("PATCH", SLICES.format("default") + "/moving", {"endpoints": endpoints([address])},
                                 connection)
            for query in queries:
                assert any(query.next_addresses() == [address] for _ in range(12)), f"{address} never arrives"
            return (time.monotonic() - start) * 1000

    def the_manifest_gives_the_least_rights(self) -> None:
        self.kubernetes.kubectl("apply", "--validate=strict", f"--filename={MANIFEST}")
        ACCOUNT.mkdir(parents=True)
        (ACCOUNT / "ca.crt").write_bytes(self.kubernetes.authority.read_bytes())
        self.token = self.write_token("first")
        until("the account may list", lambda: self.kubernetes.status(ALL_SLICES, self.token) == 200)
        for path in ["/api/v1/secrets", "/api/v1/pods", "/api/v1/services", SLICES.format("default") + "/kubernetes"]:
            assert self.kubernetes.status(path, self.token) == 403, path

    def only_services_with_the_label_are_imported(self) -> None:
        self.kubernetes.kubectl("create", "namespace", "shop")
        self.add_slice("default", "web", WEB)
        self.add_slice("shop", "web", ["10.80.1.1"])
        self.add_slice("default", "moving", [])
        self.add_slice("default", "hidden", ["10.80.2.1"], opts_in="false")
        for number in range(OTHER_SERVICES):
            self.add_slice("default", f"other-{number}", [f"10.80.3.{number + 1}"])
        deployment = self.kubernetes.send("GET", "/apis/apps/v1/namespaces/default/deployments/tidings-importer")
        assert deployment["spec"]["replicas"] == len(self.importers)
        (container,) = deployment["spec"]["template"]["spec"]["containers"]
        stated = {entry["name"]: entry["value"] for entry in container["env"] if "value" in entry}
        in_pod = {"KUBERNETES_SERVICE_HOST": self.kubernetes.host.ip, "KUBERNETES_SERVICE_PORT": str(API_PORT)}
        for number, agent in enumerate(self.agents):
            role = in_pod if agent in self.importers else {"TIDINGS_KUBERNETES": "false"}
            agent.start(f"agent-{number}", env=stated | role | {"POD_IP": agent.ip, "TIDINGS_DATA_DIR": agent.link})
        self.everywhere("web", WEB)
        self.everywhere(f"other-{OTHER_SERVICES - 1}", [f"10.80.3.{OTHER_SERVICES}"])
        self.everywhere("hidden", [])
        (in_shop,) = json.loads(self.readers[0].http("/v1/health/service/web?ns=shop") or "")
        assert in_shop["Service"]["Address"] == "10.80.1.1", in_shop

    def a_pod_is_followed_from_its_start_to_its_end(self) -> None:
        controller = self.kubernetes.start_controller()
        send, default = self.kubernetes.send, "/api/v1/namespaces/default"
        send("POST", "/api/v1/nodes", {"metadata": {"name": "node-1", "labels": {"topology.kubernetes.io/zone": "a"}}})
        spec = {"nodeName": "node-1", "containers": [{"name": "api", "image": "none"}]}
        send("POST", f"{default}/pods", {"metadata": {"name": "api-1", "labels": {"app": "api"}}, "spec": spec})
        spec = {"selector": {"app": "api"}, "ports": [{"name": "http", "port": 80}, {"name": "admin", "port": 81}]}
        send("POST", f"{default}/services", {"metadata": {"name": "api"}, "spec": spec})
        self.kubernetes.kubectl("label", "service", "api", "tidings/import=true", "tidings/port=http")

        def listed() -> Json:
            answer = json.loads(self.readers[0].http("/v2/services/api") or "{}")
            return [instance["record"] for instance in answer.get("instances", [])]

        def becomes(*statuses: str) -> None:
            until(f"api is {statuses}", lambda: tuple(one["status"]["state"] for one in listed()) == statuses, 120)

        for ready, status in [("False", "critical"), ("True", "passing")]:
            state = {"phase": "Running", "podIP": "10.80.4.1", "conditions": [{"type": "Ready", "status": ready}]}
            send("PATCH", f"{default}/pods/api-1/status", {"status": state})
            becomes(status)
        (pod,) = listed()
        assert (pod["address"]["port"], pod["zone"], pod["ports"]) == (80, "a", {"admin": 81, "http": 80}), pod
        # No kubelet ends the pod, so it stays terminating.
        send("DELETE", f"{default}/pods/api-1")
        becomes("draining")
        self.kubernetes.kubectl("label", "service", "api", "tidings/import-")
        becomes()
        controller.kill()

    def a_change_is_in_every_view_in_time(self) -> None:
        times = []
        for _ in range(CHANGES):
            times.append(self.change())
            # The changes span several watches.
            time.sleep(0.12)
        print(f"{CHANGES} changes: median {statistics.median(times):.0f} ms, worst {max(times):.0f} ms")
        self.slowest_ms = max(times)

    def a_rotated_token_is_read(self) -> None:
        with self.web_stays(may_be_stale=False):
            self.write_token("second")
            self.kubernetes.kubectl("delete", "secret", "first")
            until("the old token is refused", lambda: self.kubernetes.status(ALL_SLICES, self.token) == 401)
            # Longer than a watch, and than the time until imports are stale.
            time.sleep(12)
            self.change()

    def a_restart_of_the_server_removes_nothing(self) -> None:
        for how in [signal.SIGTERM, signal.SIGKILL]:
            with self.web_stays(may_be_stale=True):
                self.kubernetes.api_server.stop(how, START_SECONDS)
                until("the imports are stale", lambda: all(map(self.is_stale, self.agents)))
                self.kubernetes.start_api_server()
                self.kubernetes.wait_until_ready()
                until("the imports are fresh", lambda: not any(map(self.is_stale, self.agents)), 60)
                self.change()

    def a_silent_server_removes_nothing(self) -> None:
        with self.web_stays(may_be_stale=True):
            self.kubernetes.api_server.pause()
            seconds = until("the imports are stale", lambda: all(map(self.is_stale, self.agents)))
            self.kubernetes.api_server.resume()
            until("the imports are fresh", lambda: not any(map(self.is_stale, self.agents)), 60)
            self.change()
        print(f"stale after {seconds:.1f} s")

    def the_death_of_either_importer_changes_nothing(self) -> None:
        for number, importer in enumerate(self.importers):
            environment = Path(f"/proc/{importer.agent.pid}/environ").read_text().split("\0")
            self.agents.remove(importer)
            with self.web_stays(may_be_stale=True):
                importer.stop()
                print(f"a change right after the death: {self.change():.0f} ms")
                time.sleep(6)
                assert not any(map(self.is_stale, self.agents))
            importer.start(f"agent-{number}-again", env=dict(entry.split("=", 1) for entry in environment if entry))
            self.agents.append(importer.wait_until_ready())
            self.everywhere("web", WEB)

    def a_role_is_enough_for_one_namespace(self) -> None:
        for words in [
            "serviceaccount shop",
            "role shop --verb=list,watch --resource=endpointslices.discovery.k8s.io",
            "rolebinding shop --role=shop --serviceaccount=shop:shop",
        ]:
            self.kubernetes.kubectl("--namespace=shop", "create", *words.split())
        token = self.network.dir / "shop-token"
        token.touch(0o600)
        token.write_text(self.kubernetes.kubectl("--namespace=shop", "create", "token", "shop"))
        outside = ["--kubernetes", f"--kubernetes-url=https://{self.kubernetes.host.ip}:{API_PORT}",
                   f"--kubernetes-token-file={token}", f"--kubernetes-ca={self.kubernetes.authority}"]
        limited = Host(self.network, "10.9.2.1")
        limited.start("limited", *outside, "--kubernetes-namespace=shop", "--kubernetes-default-namespace=shop")
        until("the namespace is imported", lambda: limited.passing("web") == ["10.80.1.1"])
        refused = Host(self.network, "10.9.2.2").start("refused", *outside)
        until("the log names the missing right", lambda: "list and watch endpointslices" in refused.agent.log())

    def a_kubeconfig_of_kubectl_works_with_a_token_and_with_a_certificate(self) -> None:
        kubernetes = self.kubernetes
        kubernetes.issue_certificate("carol")
        kubernetes.kubectl("create", "clusterrolebinding", "carol", "--clusterrole=tidings-importer", "--user=carol")
        certificate = ["--client-certificate=carol.crt", "--client-key=carol.key"]
        users = {
            "token": ["--token", kubernetes.kubectl("create", "token", "tidings-importer")],
            "files": certificate,
            "embedded": [*certificate, "--embed-certs"],
        }
        for number, (user, credentials) in enumerate(users.items(), 1):
            kubernetes.kubectl("config", "set-credentials", user, *credentials)
            kubernetes.kubectl("config", "set-context", user, "--cluster=test", f"--user={user}")
            options = ["--kubernetes", f"--kubernetes-config={kubernetes.dir}/config", f"--kubernetes-context={user}"]
            importer = Host(self.network, f"10.9.3.{number}").start(user, *options)
            until(f"the user {user} imports", lambda at=importer: at.passing("web") == WEB)


def main() -> None:
    isolate()
    # Hides any service account of this machine. etcd gets memory too, so that no change waits for a disk.
    run = os.path.realpath("/var/run")
    shell(f"mount -t tmpfs tmpfs {run}")
    tempfile.tempdir = run
    with Network(sys.argv[1]) as network:
        trial = Trial(network)
        for step in [
            trial.the_manifest_gives_the_least_rights,
            trial.only_services_with_the_label_are_imported,
            trial.a_pod_is_followed_from_its_start_to_its_end,
            trial.a_change_is_in_every_view_in_time,
            trial.a_rotated_token_is_read,
            trial.a_restart_of_the_server_removes_nothing,
            trial.a_silent_server_removes_nothing,
            trial.the_death_of_either_importer_changes_nothing,
            trial.a_role_is_enough_for_one_namespace,
            trial.a_kubeconfig_of_kubectl_works_with_a_token_and_with_a_certificate,
        ]:
            print(f"== {step.__name__.replace('_', ' ')}")
            step()
    # At the end, so that a busy machine does not hide the other results.
    assert trial.slowest_ms <= CHANGE_MS_MAX, f"a change took {trial.slowest_ms:.0f} ms, the limit is {CHANGE_MS_MAX}"
    print("kubernetes_api passed")


if __name__ == "__main__":
    main()
