"""A host that boots systemd, with a copy of this system's files. Needs systemd-nspawn and a mount namespace."""

import os
import signal
import subprocess
import tempfile
from pathlib import Path

from harness.hosts import Host, Network, shell
from harness.waiting import until

BOOTS_WITHIN_S = 90
# Where systemd tracks processes: with cgroup v2, or in the hybrid layout.
SYSTEMD_HIERARCHIES = [("", "/sys/fs/cgroup"), ("", "/sys/fs/cgroup/unified"), ("name=systemd", "/sys/fs/cgroup/systemd")]


class BootedHost(Host):
    """Its files outlast a reboot. Each boot has a new boot id."""

    def __init__(self, network: Network, ip: str) -> None:
        super().__init__(network, ip)
        disk = network.dir / ip
        self.files = disk / "files"
        shell(f"mkdir {disk}; mount -t tmpfs tmpfs {disk}")
        network.callback(shell, f"umount --lazy {disk}")
        # It starts none of the services that are installed here.
        shell(f"""
            cd {disk}; mkdir changes work files
            mount -t overlay overlay -o lowerdir=/,upperdir=changes,workdir=work files
            rm -rf files/etc/systemd/system/*.wants; : >files/etc/machine-id
            echo 127.0.0.1 localhost {self.link} >files/etc/hosts; echo {self.link} >files/etc/hostname
            : >files/etc/resolv.conf""")
        self.boot()

    def boot(self) -> None:
        self._set_cable(is_plugged=True)
        options = "--register=no --keep-unit --link-journal=no --resolv-conf=off --timezone=off --console=pipe"
        command = ["systemd-nspawn", "--boot", f"--directory={self.files}", f"--machine={self.link}", *options.split()]
        enter = "".join(f"echo $$ >'{cgroup}/cgroup.procs'; " for cgroup in self._new_cgroups())
        self._container = self.launch("nspawn", "sh", "-ec", enter + 'exec "$@"', "-", *command)
        self.network.callback(self._kill)
        until(f"{self.ip} has booted", self._has_booted, BOOTS_WITHIN_S, 0.2, despite=(ChildProcessError, ValueError))

    def reboot(self) -> None:
        # This is how systemd is told to reboot. systemd-nspawn then ends.
        os.kill(self._init(), signal.SIGRTMIN + 5)
        self._container.wait(BOOTS_WITHIN_S)
        self.boot()

    def cut_power(self) -> None:
        self._set_cable(is_plugged=False)
        self._kill()

    def run(self, script: str) -> str:
        """The output of a script that must succeed. It runs as root, in /root."""
        command = ["nsenter", f"--target={self._init()}", "--all", "bash", "-ec", f"exec 2>&1; cd /root\n{script}"]
        variables = {"PATH": "/usr/sbin:/usr/bin", "HOME": "/root"}
        done = subprocess.run(command, env=variables, capture_output=True, text=True, timeout=120, check=False)
        if done.returncode != 0:
            raise ChildProcessError(f"at {self.ip}: {script}\n{done.stdout}{done.stderr}")
        return done.stdout

    def write(self, path: str, text: str) -> None:
        file = self.files / path.lstrip("/")
        file.parent.mkdir(exist_ok=True)
        file.write_text(text)

    def _new_cgroups(self) -> list[Path]:
        """Hosts in one cgroup would share their units' cgroups too, and systemd could not signal those."""
        own = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
        made = []
        for controller, mount in SYSTEMD_HIERARCHIES:
            if Path(mount, "cgroup.procs").exists():
                made.append(Path(tempfile.mkdtemp(prefix="tidings-", dir=mount + own[controller])))
                made[-1].chmod(0o755)
                self.network.callback(remove_cgroup, made[-1])
        return made

    def _init(self) -> int:
        pid = self._container.pid
        return int(Path(f"/proc/{pid}/task/{pid}/children").read_text())

    def _kill(self) -> None:
        if not self._container.has_ended():
            os.kill(self._init(), signal.SIGKILL)
            self._container.wait(BOOTS_WITHIN_S)

    def _has_booted(self) -> bool:
        return self.run("systemctl is-system-running || true").strip() in ("running", "degraded")

    def _set_cable(self, is_plugged: bool) -> None:
        self.network.drop_only([] if is_plugged else [f"ip saddr {self.ip}", f"ip daddr {self.ip}"])


def remove_cgroup(cgroup: Path) -> None:
    for folder, _, _ in os.walk(cgroup, topdown=False):
        os.rmdir(folder)
