"""The hosts of a day, and the steps that each system takes in its own way."""

import os
import signal
import time
from abc import ABC, abstractmethod
from pathlib import Path

from harness.hosts import Network
from harness.waiting import until
from lookups import addresses_in, health_path
from machine import Machine, script
from settings import WEB_HOSTS

RECOVER_WITHIN_S = 90


class Fleet(ABC):
    """The seeds, the hosts of `web`, the single host of `db`, and the host of the callers."""

    def __init__(self, network: Network, logs: Path, seeds: int) -> None:
        self.network = network
        self.seeds = [Machine(network, f"seed-{n}", f"10.9.0.{n}", logs) for n in range(1, seeds + 1)]
        self.web = [Machine(network, f"web-{n}", f"10.9.1.{n}", logs) for n in range(1, WEB_HOSTS + 1)]
        self.db = Machine(network, "db", "10.9.2.1", logs)
        self.callers = Machine(network, "callers", "10.9.3.1", logs)
        self.own_restarts: list[tuple[float, float]] = []

    def start(self) -> None:
        self.start_seeds()
        self.db.start_server()
        self.start_agent(self.db)
        self.start_agent(self.callers)
        for machine in self.web:
            self.boot(machine)
        self.wait_until_whole()
        self.start_callers()

    def start_seeds(self) -> None:
        for seed in self.seeds:
            self.start_agent(seed)

    def start_callers(self) -> None:
        self.callers.spawn("calls", script("caller.py"), {"PYTHONPATH": os.environ["PYTHONPATH"]})

    def wait_until_whole(self) -> None:
        """Waits until the agent of the callers lists exactly the instances that run."""
        for service, machines in (("web", self.web), ("db", [self.db])):
            self.wait_until_listed(service, sorted(machine.ip for machine in machines))

    def wait_until_listed(self, service: str, ips: list[str]) -> None:
        def is_listed() -> bool:
            health = self.callers.request("GET", health_path(service))
            return health is not None and addresses_in(health) == ips

        until(f"the callers find {service} at {ips}", is_listed, RECOVER_WITHIN_S)

    def restart_agent(self, machine: Machine) -> None:
        start = time.time()
        machine.end("agent", self.restart_signal)
        self.start_agent(machine)
        if machine is self.callers:
            self.own_restarts.append((start, time.time()))

    def cut_off(self, machines: list[Machine]) -> None:
        """The router drops all packets between these hosts and the others."""
        ips = "'{" + ",".join(machine.ip for machine in machines) + "}'"
        self.network.drop(f"ip saddr {ips} ip daddr != {ips}")
        self.network.drop(f"ip saddr != {ips} ip daddr {ips}")

    def reconnect(self) -> None:
        self.network.at_router("nft flush chain inet router forward")

    @property
    @abstractmethod
    def restart_signal(self) -> signal.Signals:
        """Ends an agent that will be started again at once."""

    @abstractmethod
    def start_agent(self, machine: Machine) -> None:
        """Starts the agent of a host, and waits until it is ready."""

    @abstractmethod
    def seeds_by_rank(self) -> list[Machine]:
        """The seeds, with the most important one last."""

    @abstractmethod
    def boot(self, machine: Machine) -> None:
        """Starts all that runs on a host of `web`."""

    @abstractmethod
    def start_web(self, machine: Machine) -> None:
        """Starts the server of a host, and lets it get calls."""

    @abstractmethod
    def stop_web(self, machine: Machine) -> None:
        """Takes the server of a host out of service, and ends it with SIGTERM."""

    @abstractmethod
    def retire(self, machine: Machine) -> None:
        """Ends all that runs on a host of `web`, in good order and for good."""

    @abstractmethod
    def upgrade(self, machine: Machine) -> None:
        """Replaces the process of the registry on a host of `web`."""

    @abstractmethod
    def follow_address(self, machine: Machine) -> None:
        """Does what the system needs after a host has got another address."""
