"""Stands in for the scheduler, the kubelets and the DNS of Kubernetes: runs the pods of an API server as processes.

A real kubelet changes the kernel's settings and the control groups of the whole machine. Here a pod has only a network
namespace, and the command under test takes the place of each image. kubernetes.py tests the users and hooks of pods.
"""

import base64
import signal
import subprocess
from pathlib import Path

from harness.agents import Process
from harness.hosts import Host, inside
from kubernetes_cluster import API_PORT, ControlPlane, Json

DEFAULT = "/api/v1/namespaces/default"
SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")


class Nodes:
    """Two nodes. Their pods change only in `step`."""

    def __init__(self, kubernetes: ControlPlane) -> None:
        self.kubernetes, self.network = kubernetes, kubernetes.host.network
        self.hosts = {f"node-{number}": Host(self.network, f"10.9.1.{number}") for number in (1, 2)}
        self.pods: dict[str, RunningPod] = {}
        self.seeds: list[str] = []
        for name in self.hosts:
            kubernetes.send("POST", "/api/v1/nodes", {"metadata": {"name": name}})

    def step(self) -> None:
        for pod in self.kubernetes.send("GET", f"{DEFAULT}/pods")["items"]:
            name = pod["metadata"]["name"]
            if "nodeName" not in pod["spec"]:
                self.schedule(pod)
            elif "deletionTimestamp" in pod["metadata"]:
                self.pods.pop(name).stop()
                self.kubernetes.send("DELETE", f"{DEFAULT}/pods/{name}?gracePeriodSeconds=0")
            elif name in self.pods:
                self.pods[name].step()
            else:
                self.pods[name] = RunningPod(self.kubernetes, self.host_for(pod), pod)
        seeds = sorted({ip for ip, _ in self.endpoints("tidings-seeds")})
        if seeds != self.seeds:
            self.seeds = seeds
            self.network.set_names({"tidings-seeds": seeds})

    def endpoints(self, service: str) -> list[tuple[str, int]]:
        """The addresses and ports to which a Service leads."""
        slices = self.kubernetes.send("GET", f"{SLICES}?labelSelector=kubernetes.io/service-name={service}")["items"]
        return [
            (endpoint["addresses"][0], one["ports"][0]["port"])
            for one in slices
            for endpoint in one["endpoints"] or []
            if endpoint["conditions"]["ready"]
        ]

    def schedule(self, pod: Json) -> None:
        # The controller of a DaemonSet names the node of each pod in its affinity.
        node = next((name for name in self.hosts if name in str(pod["spec"].get("affinity"))), "node-1")
        binding = {"metadata": {"name": pod["metadata"]["name"]}, "target": {"name": node}}
        self.kubernetes.send("POST", f"{DEFAULT}/bindings", binding)

    def host_for(self, pod: Json) -> Host:
        if pod["spec"].get("hostNetwork"):
            return self.hosts[pod["spec"]["nodeName"]]
        return Host(self.network, f"10.9.2.{len(self.network.hosts)}")


class RunningPod:
    """The processes of one pod. The file APP.CONTAINER.pid in the network's folder names the newest of each kind."""

    def __init__(self, kubernetes: ControlPlane, host: Host, pod: Json) -> None:
        self.kubernetes, self.host, self.spec = kubernetes, host, pod["spec"]
        self.name, self.app = pod["metadata"]["name"], pod["metadata"]["labels"]["app"]
        sidecars = [one for one in self.spec.get("initContainers", []) if "restartPolicy" in one]
        self.containers = sidecars + self.spec["containers"]
        self.processes: list[Process] = []
        self.is_ready = False
        self.dir = host.network.dir / self.name
        self.dir.mkdir()
        if account := self.spec.get("serviceAccountName"):
            self.mount_account(account)
        self.report()
        self.start(self.containers[0])

    def step(self) -> None:
        """Starts the next container once the last one has passed its probes."""
        assert not any(process.has_ended() for process in self.processes), f"a container of {self.name} has ended"
        last = self.containers[len(self.processes) - 1]
        probes = [last[kind] for kind in ["startupProbe", "readinessProbe"] if kind in last]
        if self.is_ready or not all(map(self.passes, probes)):
            return
        if last is self.containers[-1]:
            self.is_ready = True
            self.report()
        else:
            self.start(self.containers[len(self.processes)])

    def stop(self) -> None:
        for process in reversed(self.processes):
            process.stop(signal.SIGTERM)

    def mount_account(self, account: str) -> None:
        """All pods share this folder, because only the importers have an account."""
        if not ACCOUNT.exists():
            ACCOUNT.mkdir(parents=True)
            (ACCOUNT / "ca.crt").write_bytes(self.kubernetes.authority.read_bytes())
            (ACCOUNT / "token").write_text(self.kubernetes.kubectl("create", "token", account))

    def report(self) -> None:
        ready = {"type": "Ready", "status": str(self.is_ready)}
        status = {"phase": "Running", "podIP": self.host.ip, "conditions": [ready]}
        self.kubernetes.send("PATCH", f"{DEFAULT}/pods/{self.name}/status", {"status": status})

    def start(self, container: Json) -> None:
        env = {"KUBERNETES_SERVICE_HOST": self.kubernetes.host.ip, "KUBERNETES_SERVICE_PORT": str(API_PORT)}
        env |= {entry["name"]: self.value_of(entry) for entry in container.get("env", [])}
        for mount in container.get("volumeMounts", []):
            env = {name: value.replace(mount["mountPath"], str(self.dir / "volume")) for name, value in env.items()}
        log = self.dir / f"{self.name}-{container['name']}.log"
        with inside(self.host.namespace):
            process = Process(self.in_image(container["command"]), log, env, self.dir)
        self.processes.append(self.host.network.enter_context(process))
        (self.host.network.dir / f"{self.app}.{container['name']}.pid").write_text(str(process.pid))

    def value_of(self, variable: Json) -> str:
        if "value" in variable:
            return variable["value"]
        if secret := variable["valueFrom"].get("secretKeyRef"):
            data = self.kubernetes.send("GET", f"{DEFAULT}/secrets/{secret['name']}")["data"]
            return base64.b64decode(data[secret["key"]]).decode()
        fields = {"metadata.name": self.name, "spec.nodeName": self.spec["nodeName"]}
        fields |= dict.fromkeys(["status.podIP", "status.hostIP"], self.host.ip)
        return fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]

    def passes(self, probe: Json) -> bool:
        if "httpGet" in probe:
            return self.host.http(probe["httpGet"]["path"], port=probe["httpGet"]["port"]) is not None
        with inside(self.host.namespace):
            command = self.in_image(probe["exec"]["command"])
            return subprocess.run(command, env={}, capture_output=True, timeout=60, check=False).returncode == 0

    def in_image(self, command: list[str]) -> list[str]:
        return [word.replace("/usr/bin/tidings", self.host.network.binary) for word in command]
