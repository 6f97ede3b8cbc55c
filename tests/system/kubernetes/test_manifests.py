"""Checks the manifests, and runs their pods as Kubernetes would, each on a host of its own.

The agent under test takes the place of the image. The environment, the commands, the probes and the hooks are those of
the manifests, and so is the order in which containers start and end. The DNS of Kubernetes is a hosts file, and
Services have no addresses.
"""

import functools
import json
import os
import re
import shutil
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import yaml
from harness.commands import output_of
from harness.hosts import Host, inside
from harness.packages import ROOT
from harness.waiting import until

pytestmark = pytest.mark.step("manifests")

NODES = 2
PATIENCE_S = 30
IMAGE_USER = "65532"
MANIFESTS = [one for file in ROOT.glob("contrib/kubernetes/*.yaml") for one in yaml.safe_load_all(file.read_text())]


class Pod:
    def __init__(self, network, name, spec):
        self.name = name
        self.spec = spec
        self.running = {}
        self.ip = f"10.42.0.{len(network.hosts) + 1}"
        self.host = Host(network, self.ip)
        self.secrets = {"tidings-key": {"key": network.key}}
        self.dir = f"{network.dir}/{name}"

    def environment_of(self, container):
        fields = dict.fromkeys(["metadata.name", "spec.nodeName"], self.name)
        fields |= dict.fromkeys(["status.podIP", "status.hostIP"], self.ip)
        environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}
        for entry in container.get("env", []):
            source = entry.get("valueFrom", {})
            if "fieldRef" in source:
                value = fields[source["fieldRef"]["fieldPath"]]
            elif "secretKeyRef" in source:
                value = self.secrets[source["secretKeyRef"]["name"]][source["secretKeyRef"]["key"]]
            else:
                value = re.sub(r"\$\((\w+)\)", lambda name: environment[name[1]], entry["value"])
            for mount in container.get("volumeMounts", []):
                value = value.replace(mount["mountPath"], self.dir)
            environment[entry["name"]] = value
        return environment

    def command(self, words):
        """A command with the rights that it has in a container."""
        user = ["setpriv", "--reuid", IMAGE_USER, "--regid", IMAGE_USER, "--clear-groups", "--no-new-privs"]
        return user + [word.replace("/usr/bin/tidings", f"{self.host.network.dir}/tidings") for word in words]

    def run(self, container, *words):
        place = {"env": self.environment_of(container), "cwd": self.dir}
        with inside(self.host.namespace):
            return subprocess.run(self.command(words), **place, capture_output=True, timeout=PATIENCE_S, check=False)

    def passes(self, container, probe):
        if "exec" in probe:
            return self.run(container, *probe["exec"]["command"]).returncode == 0
        http = probe["httpGet"]
        url = f"http://{http.get('host', self.ip)}:{http['port']}{http['path']}"
        return self.run(container, "curl", "--silent", "--fail", url).returncode == 0

    def make_volume(self):
        (volume,) = self.spec["volumes"]
        if "emptyDir" in volume:
            shutil.rmtree(self.dir, ignore_errors=True)
        if not os.path.exists(self.dir):
            os.mkdir(self.dir)
            os.chmod(self.dir, 0o777 if "emptyDir" in volume else 0o755)

    def run_as_root(self, container):
        added = "".join(f",+{name.lower()}" for name in container["securityContext"]["capabilities"]["add"])
        (mount,) = container["volumeMounts"]
        words = [word.replace(mount["mountPath"], self.dir) for word in container["command"]]
        subprocess.run(["setpriv", f"--bounding-set=-all{added}", *words], check=True)

    def start(self):
        self.make_volume()
        for container in self.spec["initContainers"] + self.spec["containers"]:
            name = container["name"]
            if container in self.spec["initContainers"] and "restartPolicy" not in container:
                self.run_as_root(container)
                continue
            command = self.command(container["command"])
            self.running[name] = self.host.launch(name, *command, env=self.environment_of(container), cwd=self.dir)
            for kind in ["startupProbe", "readinessProbe", "livenessProbe"]:
                if probe := container.get(kind):
                    until(f"{kind} of {name} in {self.name}", functools.partial(self.passes, container, probe))

    def end(self, before_signal):
        """All hooks run at once. A sidecar gets its signal when the containers have ended."""

        def end_container(container, predecessors):
            hook = container.get("lifecycle", {}).get("preStop", {})
            if "exec" in hook:
                result = self.run(container, *hook["exec"]["command"])
                assert result.returncode == 0, result
            time.sleep(hook.get("sleep", {}).get("seconds", 0))
            for predecessor in predecessors:
                predecessor.result()
            before_signal(container["name"])
            self.running[container["name"]].send_signal(signal.SIGTERM)
            return self.running[container["name"]].wait(PATIENCE_S)

        with ThreadPoolExecutor() as threads:
            programs = [threads.submit(end_container, container, []) for container in self.spec["containers"]]
            running = [one for one in self.spec["initContainers"] if "restartPolicy" in one]
            sidecars = [threads.submit(end_container, sidecar, programs) for sidecar in running]
            return [ended.result() for ended in programs + sidecars]


def test_the_manifests_follow_the_schemas_of_kubernetes():
    # This import takes long, and each worker of pytest reads this file.
    import kubernetes_validate

    assert MANIFESTS
    for version in ["1.30", "1.33", kubernetes_validate.latest_version()]:
        for manifest in MANIFESTS:
            kubernetes_validate.validate(manifest, version, strict=True)


def test_pods_find_each_other_and_drain_before_they_end(network):
    # The pods run as another user.
    network.dir.chmod(0o755)
    shutil.copy(network.binary, network.dir / "tidings")
    by_name = {(manifest["kind"], manifest["metadata"]["name"]): manifest.get("spec") for manifest in MANIFESTS}
    agents = by_name["DaemonSet", "tidings"]
    web = by_name["Deployment", "web"]
    seeds = by_name["Service", "tidings-seeds"]["selector"].items()
    assert all(seeds <= spec["template"]["metadata"]["labels"].items() for spec in [agents, web])

    nodes = [Pod(network, f"node-{n}", agents["template"]["spec"]) for n in range(NODES)]
    servers = [Pod(network, f"web-{n}", web["template"]["spec"]) for n in range(web["replicas"])]
    network.set_names({"tidings-seeds": [pod.ip for pod in nodes + servers]})
    with ThreadPoolExecutor() as threads:
        list(threads.map(Pod.start, nodes + servers))

    def passing():
        """The pods whose web server gets calls, as the agent of the first node knows them."""
        answer = nodes[0].run(nodes[0].spec["containers"][0], "/usr/bin/tidings", "get", "web", "--output", "json")
        return {instance["member"] for instance in json.loads(answer.stdout)["instances"] if instance["healthy"]}

    everyone = {pod.name for pod in servers}
    until("an agent lists all web servers", lambda: passing() == everyone)
    last = servers[-1]
    for port in by_name["Service", "tidings-dns"]["ports"]:
        transport = "+notcp" if port.get("protocol") == "UDP" else "+tcp"
        with inside(last.host.namespace):
            found = output_of(f"dig +short {transport} -p {port['targetPort']} @{nodes[1].ip} web.service.tidings")
        assert sorted(found.split()) == [pod.ip for pod in servers]

    def check_drained(container):
        sidecar = last.spec["initContainers"][0]
        assert passing() == everyone - {last.name}, f"{container} ends, but still gets calls"
        assert last.passes(sidecar, sidecar["startupProbe"]), f"the agent ended before {container}"

    assert last.end(check_drained) == [-signal.SIGTERM, 0]


def test_a_registration_outlives_the_pod_of_its_agent(network):
    network.dir.chmod(0o755)
    shutil.copy(network.binary, network.dir / "tidings")
    (spec,) = [one["spec"]["template"]["spec"] for one in MANIFESTS if one["kind"] == "DaemonSet"]
    node = Pod(network, "node", spec)
    network.set_names({"tidings-seeds": [node.ip]})
    node.start()
    agent = spec["containers"][0]
    assert node.run(agent, "/usr/bin/tidings", "register", "name=db,addr=db.example:5432").returncode == 0
    assert node.end(lambda _: None) == [0]
    node.start()
    assert b"db.example:5432" in node.run(agent, "/usr/bin/tidings", "get", "db").stdout
