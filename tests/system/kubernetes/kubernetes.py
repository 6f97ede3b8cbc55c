"""Checks manifests, and runs their pods as Kubernetes would, each in a network namespace.

kubernetes.py DIR MANIFEST ...

DIR/tidings takes the place of the image. The environment, the commands, the probes and the hooks are those of the
manifests, and so is the order in which containers start and end. The DNS of Kubernetes is a hosts file, and Services
have no addresses. Needs the namespaces of tests/system/kubernetes/kubernetes.sh.
"""

import json
import os
import re
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import kubernetes_validate
import yaml

NODES, PATIENCE_S = 2, 30
IMAGE_USER = "65532"
WORK = sys.argv[1]


def until(what, condition):
    deadline = time.monotonic() + PATIENCE_S
    while not (found := condition()):
        assert time.monotonic() < deadline, f"never: {what}"
        time.sleep(0.1)
    return found


class Pod:
    def __init__(self, name, number, spec):
        self.name, self.spec, self.running, self.environment = name, spec, {}, {}
        self.ip, self.dir = f"10.42.0.{number}", f"{WORK}/{name}"
        os.mkdir(self.dir)
        os.chown(self.dir, int(IMAGE_USER), int(IMAGE_USER))
        os.makedirs(f"/etc/netns/{name}")
        for command in [
            f"ip netns add {name}",
            f"ip link add port{number} type veth peer name eth0 netns {name}",
            f"ip link set port{number} master bridge0 up",
            f"ip -n {name} link set lo up",
            f"ip -n {name} link set eth0 up",
            f"ip -n {name} address add {self.ip}/24 dev eth0",
        ]:
            subprocess.run(command.split(), check=True)

    def environment_of(self, container):
        fields = dict.fromkeys(["metadata.name", "spec.nodeName"], self.name)
        fields |= dict.fromkeys(["status.podIP", "status.hostIP"], self.ip)
        environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}
        for entry in container.get("env", []):
            source = entry.get("valueFrom", {})
            if "fieldRef" in source:
                value = fields[source["fieldRef"]["fieldPath"]]
            elif "secretKeyRef" in source:
                value = SECRETS[source["secretKeyRef"]["name"]][source["secretKeyRef"]["key"]]
            else:
                value = re.sub(r"\$\((\w+)\)", lambda name: environment[name[1]], entry["value"])
            for mount in container.get("volumeMounts", []):
                value = value.replace(mount["mountPath"], self.dir)
            environment[entry["name"]] = value
        return environment

    def command(self, container, command):
        """A command in a container, with the rights that it has there."""
        command = [word.replace("/usr/bin/tidings", f"{WORK}/tidings") for word in command]
        user = ["setpriv", "--reuid", IMAGE_USER, "--regid", IMAGE_USER, "--clear-groups", "--no-new-privs"]
        arguments = ["ip", "netns", "exec", self.name, *user, *command]
        return {"args": arguments, "env": self.environment_of(container), "cwd": self.dir}

    def run(self, container, *command):
        return subprocess.run(**self.command(container, command), capture_output=True, text=True, timeout=PATIENCE_S)

    def passes(self, container, probe):
        if "exec" in probe:
            return self.run(container, *probe["exec"]["command"]).returncode == 0
        http = probe["httpGet"]
        url = f"http://{http.get('host', self.ip)}:{http['port']}{http['path']}"
        return self.run(container, "curl", "--silent", "--fail", url).returncode == 0

    def start(self):
        for container in self.spec.get("initContainers", []) + self.spec["containers"]:
            log = open(f"{self.dir}/{container['name']}.log", "w")
            process = subprocess.Popen(**self.command(container, container["command"]), stdout=log, stderr=log)
            self.running[container["name"]] = process
            for kind in ["startupProbe", "readinessProbe", "livenessProbe"]:
                if probe := container.get(kind):
                    until(f"{kind} of {container['name']} in {self.name}", lambda: self.passes(container, probe))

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
            sidecars = [threads.submit(end_container, sidecar, programs) for sidecar in self.spec["initContainers"]]
            return [ended.result() for ended in programs + sidecars]


manifests = [manifest for path in sys.argv[2:] for manifest in yaml.safe_load_all(open(path))]
for version in ["1.30", "1.33", kubernetes_validate.latest_version()]:
    for manifest in manifests:
        kubernetes_validate.validate(manifest, version, strict=True)
    print(f"{len(manifests)} manifests follow the schemas of Kubernetes {version}")

by_name = {(manifest["kind"], manifest["metadata"]["name"]): manifest.get("spec") for manifest in manifests}
for command in [
    "mount -t tmpfs tmpfs /run",
    "mkdir -p /etc/netns",
    "mount -t tmpfs tmpfs /etc/netns",
    "ip link add bridge0 type bridge",
    "ip link set bridge0 up",
]:
    subprocess.run(command.split(), check=True)
SECRETS = {"tidings-key": {"key": subprocess.check_output([f"{WORK}/tidings", "keygen"], text=True).strip()}}
agents, web = by_name["DaemonSet", "tidings"], by_name["Deployment", "web"]
names = [(f"node-{n}", agents) for n in range(NODES)] + [(f"web-{n}", web) for n in range(web["replicas"])]
pods = [Pod(name, number, spec["template"]["spec"]) for number, (name, spec) in enumerate(names, 1)]
seeds = by_name["Service", "tidings-seeds"]["selector"].items()
assert all(seeds <= spec["template"]["metadata"]["labels"].items() for spec in [agents, web])
for pod in pods:
    with open(f"/etc/netns/{pod.name}/hosts", "w") as hosts:
        hosts.writelines(f"{other.ip} tidings-seeds\n" for other in pods)

with ThreadPoolExecutor() as threads:
    list(threads.map(Pod.start, pods))
agent = agents["template"]["spec"]["containers"][0]


def passing():
    """The pods whose web server gets calls, as the agent of the first node knows them."""
    answer = json.loads(pods[0].run(agent, "/usr/bin/tidings", "get", "web", "--output", "json").stdout)
    return {instance["member"] for instance in answer["instances"] if instance["healthy"]}


everyone = {pod.name for pod in pods[NODES:]}
until("an agent lists all web servers", lambda: passing() == everyone)
for port in by_name["Service", "tidings-dns"]["ports"]:
    transport = "+notcp" if port.get("protocol") == "UDP" else "+tcp"
    query = f"dig +short {transport} -p {port['targetPort']} @{pods[1].ip} web.service.tidings"
    found = subprocess.check_output(["ip", "netns", "exec", pods[-1].name, *query.split()], text=True).split()
    assert sorted(found) == [pod.ip for pod in pods[NODES:]], found
print(f"{len(pods)} pods run, and find the web servers over HTTP and DNS")

last = pods[-1]
sidecar = last.spec["initContainers"][0]


def check_drained(container):
    assert passing() == everyone - {last.name}, f"{container} ends, but still gets calls"
    assert last.passes(sidecar, sidecar["startupProbe"]), f"the agent ended before {container}"
    print(f"{container} ends after the drain")


codes = last.end(check_drained)
assert codes == [-signal.SIGTERM, 0], codes
print("kubernetes passed")
