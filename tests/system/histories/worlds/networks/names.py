"""The names of the seeds. Each machine has a name server on its loopback, so that they can disagree."""

import signal
import socket

from harness.agents import Process
from harness.hosts import inside, shell, with_port
from networks.plan import FLOATING

SEEDS_MAX = 2
# The last search domain has the names. If the first server is silent, each domain costs the resolver 5 s.
SEARCH = "search one.test two.test shop.test\n"
SLOW_LOOKUPS_S = 30
NAME_SERVER = """dnsmasq --no-daemon --no-resolv --no-hosts --conf-file=/dev/null --user=root --pid-file=
    --bind-interfaces --listen-address=127.0.0.1 --local=/#/"""


class Names:
    def __init__(self, network, world, wirings):
        self.network, self.world, self.servers = network, world, {}
        self.seeds = world.machines[:SEEDS_MAX]
        silent = "nameserver 127.0.0.2\n" if world.dns == "slow" else ""
        (network.dir / "resolv.conf").write_text(f"{silent}nameserver 127.0.0.1\n{SEARCH}")
        shell(f"mount --bind {network.dir}/resolv.conf /etc/resolv.conf")
        network.callback(shell, "umount --lazy /etc/resolv.conf")
        self.publish(is_complete=world.dns != "late")
        for machine, wiring in wirings.items():
            with inside(wiring.namespace):
                network.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.2", 53))
                self.servers[machine] = self.start_server(machine)

    def hosts_file(self, machine):
        return self.network.dir / f"{machine.name}.hosts"

    def start_server(self, machine):
        records = [f"--srv-host=_gossip._udp.seeds.shop.test,{seed.name}.shop.test,7900" for seed in self.seeds]
        command = [*NAME_SERVER.split(), f"--addn-hosts={self.hosts_file(machine)}", *records]
        server = self.network.enter_context(Process(command, self.network.dir / f"dns-{machine.name}.txt"))
        server.wait_for_line("read ")
        return server

    def publish(self, is_complete=True):
        """Until the names are complete, a machine finds only itself among the seeds."""
        for asker in self.world.machines:
            listed = self.seeds if is_complete else [asker]
            lines = [f"{ip} {one.name}.shop.test seeds.shop.test\n" for one in listed for ip in self.world.ips(one)]
            self.hosts_file(asker).write_text("".join(lines))
        for server in self.servers.values():
            server.send_signal(signal.SIGHUP)

    def targets(self):
        """The values of `join`."""
        addresses = [with_port(self.world.ips(seed)[0]) for seed in self.seeds]
        listing = self.network.dir / "seeds"
        listing.write_text(f"{addresses[0]}\nspare:7900\n")
        return {
            "addresses": addresses,
            "floating": [with_port(FLOATING), *addresses[1:]],
            "dns": ["dns:seeds:7900"],
            "srv": ["srv:_gossip._udp.seeds"],
            "file": [f"file:{listing}"],
        }[self.world.seeds]
