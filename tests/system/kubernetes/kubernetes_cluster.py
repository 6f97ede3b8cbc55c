"""The control plane of Kubernetes on one host of the harness: etcd, the API server, and controllers."""

import contextlib
import http.client
import json
import os
import ssl
import subprocess
from typing import Any

from harness.agents import Process
from harness.hosts import Host, inside
from harness.waiting import until

Json = Any
API_PORT = 6443
START_SECONDS = 180


class ControlPlane:
    """Ends with the network of its host."""

    def __init__(self, host: Host) -> None:
        self.host, self.dir = host, host.network.dir / "kubernetes"
        self.dir.mkdir()
        self.authority, self.admin = self.dir / "apiserver.crt", os.urandom(16).hex()
        (self.dir / "tokens").write_text(f"{self.admin},admin,1,system:masters\n")
        subprocess.run(["openssl", "genrsa", "-out", self.dir / "key"], check=True, capture_output=True)
        self.openssl("req", "-x509", "-key", "key", "-subj", "/CN=clients", "-out", "clients.crt")
        cluster = {"server": f"https://{host.ip}:{API_PORT}", "certificate-authority": str(self.authority)}
        config = {
            "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "admin", "user": {"token": self.admin}}],
        }
        (self.dir / "config").write_text(json.dumps(config))
        self.spawn("etcd", "--data-dir=etcd", "--listen-client-urls=http://127.0.0.1:2379",
                   "--advertise-client-urls=http://127.0.0.1:2379")
        self.start_api_server()
        self.wait_until_ready()

    def openssl(self, *words: str) -> None:
        subprocess.run(["openssl", *words], cwd=self.dir, check=True, capture_output=True)

    def issue_certificate(self, user: str) -> None:
        """Writes USER.crt and USER.key, with which a client is that user. OpenSSL 3.0 gives it version 1."""
        self.openssl("req", "-newkey", "rsa:2048", "-noenc", "-subj", f"/CN={user}", "-keyout", f"{user}.key",
                     "-out", f"{user}.csr")
        self.openssl("x509", "-req", "-in", f"{user}.csr", "-CA", "clients.crt", "-CAkey", "key", "-out", f"{user}.crt")

    def spawn(self, *command: str) -> Process:
        with inside(self.host.namespace):
            return self.host.network.enter_context(Process(command, self.dir / f"{command[0]}.log", cwd=self.dir))

    def start_api_server(self) -> None:
        self.api_server = self.spawn(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--bind-address={self.host.ip}",
            f"--secure-port={API_PORT}", "--cert-dir=.", "--token-auth-file=tokens", "--authorization-mode=RBAC",
            "--service-account-issuer=test", "--service-account-key-file=key", "--service-account-signing-key-file=key",
            "--service-cluster-ip-range=10.78.0.0/24", "--disable-admission-plugins=ServiceAccount",
            "--shutdown-watch-termination-grace-period=1s", "--client-ca-file=clients.crt")

    def start_controller(self, names: str = "endpointslice") -> Process:
        return self.spawn("kube-controller-manager", "--kubeconfig=config", f"--controllers={names}",
                          "--secure-port=0", "--leader-elect=false")

    def wait_until_ready(self) -> None:
        until("the API server is ready", lambda: self.status("/readyz", self.admin) == 200, START_SECONDS)

    def connect(self) -> http.client.HTTPSConnection:
        context = ssl.create_default_context(cafile=self.authority)
        connection = http.client.HTTPSConnection(self.host.ip, API_PORT, timeout=30, context=context)
        with inside(self.host.namespace):
            connection.connect()
        return connection

    def status(self, path: str, token: str) -> int | None:
        try:
            with contextlib.closing(self.connect()) as connection:
                connection.request("GET", path, headers={"Authorization": f"Bearer {token}"})
                return connection.getresponse().status
        except (OSError, http.client.HTTPException):
            return None

    def send(self, method: str, path: str, body: Json = None, over: http.client.HTTPSConnection | None = None) -> Json:
        """A request of the administrator. It must succeed."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.admin}", "Content-Type": kind}
        with contextlib.nullcontext(over) if over else contextlib.closing(self.connect()) as connection:
            connection.request(method, path, body and json.dumps(body), headers)
            response = connection.getresponse()
            answer = json.load(response)
        assert response.status < 300, answer
        return answer

    def kubectl(self, *words: str) -> str:
        with inside(self.host.namespace):
            command = ["kubectl", "--kubeconfig=config", "--cache-dir=cache", *words]
            return subprocess.check_output(command, cwd=self.dir, text=True, timeout=120).strip()
