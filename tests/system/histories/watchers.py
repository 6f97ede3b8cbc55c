"""Clients that follow changes. Each has a `name`, its `services`, and `called()`, the addresses that it would call."""

import collections
import contextlib
import logging
import threading
import time

import views
from harness import etcd
from harness.endpoint import ZOOKEEPER_PORT, Failed, consul_addresses
from kazoo.client import KazooClient
from kazoo.recipe.cache import TreeCache
from plan import SERVICES

# Far more than a history needs.
TURNS_MAX = 100_000


def start_watchers(agents):
    """Each agent gets watchers that stay with it, and others that move on after an error."""
    watchers = []
    for n, agent in enumerate(agents):
        for shift, order in enumerate([[agent], agents[n:] + agents[:n]]):
            service = [SERVICES[(agent.number + shift) % len(SERVICES)]]
            watchers += [
                ConsulWatcher(order, service),
                V2Watcher(order, service),
                EurekaWatcher(order),
                EtcdWatcher(order),
            ]
    return [*watchers, KazooWatcher(agents), KazooWatcher(agents[1:2])]


class Watcher:
    def __init__(self, agents, services=SERVICES):
        self.agents, self.services, self.addresses = agents, services, set()
        self.name = f"{type(self).__name__} {'roaming from' if agents[1:] else 'staying at'} {agents[0]}"
        self.start()

    def start(self):
        threading.Thread(target=self._run, daemon=True).start()

    def called(self):
        return self.addresses

    def _run(self):
        errors = 0
        for _ in range(TURNS_MAX):
            try:
                self.follow(self.agents[errors % len(self.agents)])
            except Failed:
                errors += 1
                time.sleep(0.3)


class BlockingWatcher(Watcher):
    index = 0

    def follow(self, agent):
        answer = agent.ask("GET", f"{self.path.format(*self.services)}&index={self.index}&wait=5m", seconds=400)
        if answer.status not in (200, 404):
            raise Failed(answer.status)
        if self.header not in answer.headers:
            # The case absent_service_has_index reports this.
            self.index, self.addresses = 0, set()
            time.sleep(0.3)
        # Consul's watches ignore an answer with the index that they have.
        elif int(answer.headers[self.header]) != self.index:
            self.index = int(answer.headers[self.header])
            self.addresses = self.read(answer.body) if answer.status == 200 else set()


class ConsulWatcher(BlockingWatcher):
    path, header = "/v1/health/service/{}?passing", "x-consul-index"

    def read(self, body):
        return set(consul_addresses(body))


class V2Watcher(BlockingWatcher):
    path, header = "/v2/services/{}?healthy=false", "x-tidings-index"

    def read(self, body):
        return views.called_in_v2(body["instances"])


class EurekaWatcher(Watcher):
    """Applies the delta, and fetches everything if the hash code differs."""

    instances = None

    def follow(self, agent):
        updated = None if self.instances is None else self._with_delta(agent.get("/eureka/apps/delta"))
        self.instances = views.eureka_instances(agent.get("/eureka/apps")) if updated is None else updated
        self.addresses = views.called_in_eureka(self.instances)
        time.sleep(0.7)

    def _with_delta(self, delta):
        merged = self.instances | views.eureka_instances(delta)
        instances = {key: one for key, one in merged.items() if one.get("actionType") != "DELETED"}
        counts = collections.Counter(one["status"] for one in instances.values())
        code = "".join(f"{status}_{counts[status]}_" for status in sorted(counts))
        return instances if code == delta["applications"]["apps__hashcode"] else None


class EtcdWatcher(Watcher):
    """Resumes behind its last event, as etcd's client does. It reads again only if its watch is cancelled."""

    def __init__(self, agents, prefix="/all/"):
        self.prefix = prefix
        self.keys, self.revision = etcd.read(agents[0], prefix)
        super().__init__(agents)

    def called(self):
        return set(self.keys.copy().values())

    def follow(self, agent):
        if self.revision is None:
            self.keys, self.revision = etcd.read(agent, self.prefix)
        with contextlib.closing(etcd.Watch(agent, self.prefix, self.revision + 1)) as watch:
            for events in iter(watch.next_events, None):
                for event in events:
                    self._apply(event)
        self.revision = None

    def _apply(self, event):
        self.revision = event.revision
        if event.value is None:
            self.keys.pop(event.key, None)
        else:
            self.keys[event.key] = event.value


class KazooWatcher(Watcher):
    def start(self):
        logging.disable(logging.CRITICAL)
        hosts = ",".join(f"{agent.ip}:{ZOOKEEPER_PORT}" for agent in self.agents)
        retry = {"max_tries": TURNS_MAX, "delay": 0.2, "max_delay": 0.5}
        client = KazooClient(hosts, timeout=6, randomize_hosts=False, connection_retry=retry)
        client.start()
        self.tree = TreeCache(client, "/services")
        self.tree.start()

    def called(self):
        folders = [f"/services/{service}" for service in SERVICES]
        nodes = [self.tree.get_data(f"{one}/{name}") for one in folders for name in self.tree.get_children(one, ())]
        return {node.data.decode() if node else "a node without data" for node in nodes}
