"""A client of each registry, with one instance that it can write at any agent."""

import itertools
from abc import ABC, abstractmethod

from harness import etcd, zookeeper
from harness.endpoint import Endpoint, Failed
from harness.nacos import NacosConnection

# All instances of Nacos have this address. A test listens there, for the checks of persistent ones.
CHECKED_PORT = 8080
NUMBERS = itertools.count()


class Client(ABC):
    """It has a service of its own. Each registration has the next version, as its port or in its metadata."""

    has_lease = True

    def __init__(self, ttl_s: int) -> None:
        self.service, self.version, self.ttl_s = f"{type(self).__name__.lower()}{next(NUMBERS)}", 0, ttl_s

    @property
    def id(self) -> str:
        return f"/services/{self.service}/1"

    @property
    def address(self) -> str:
        return f"127.0.0.1:{self.version}"

    def register(self, at: Endpoint) -> None:
        self.version += 1
        self.write(at)

    def renew(self, at: Endpoint) -> None:
        """Keeps the instance at this agent, with the same value."""
        self.write(at)

    @abstractmethod
    def write(self, at: Endpoint) -> None: ...

    @abstractmethod
    def remove(self, at: Endpoint) -> None: ...


class Key(Client):
    has_lease = False

    def write(self, at: Endpoint) -> None:
        etcd.put(at, self.id, self.address)

    def remove(self, at: Endpoint) -> None:
        etcd.delete(at, self.id)


class LeasedKey(Key):
    has_lease, lease = True, 0

    def write(self, at: Endpoint) -> None:
        self.lease = self.lease or etcd.grant(at, self.ttl_s)
        etcd.put(at, self.id, self.address, self.lease)

    def renew(self, at: Endpoint) -> None:
        if not etcd.keep_alive(at, self.lease):
            raise Failed(f"{at} says that the lease is gone")


class RevokedKey(LeasedKey):
    def remove(self, at: Endpoint) -> None:
        etcd.revoke(at, self.lease)
        self.lease = 0


class Eureka(Client):
    @property
    def id(self) -> str:
        return f"{self.service}/1"

    def write(self, at: Endpoint) -> None:
        at.eureka_register(self.service, "1", self.address, self.ttl_s)

    def renew(self, at: Endpoint) -> None:
        if not at.eureka_renew(self.id):
            self.write(at)

    def remove(self, at: Endpoint) -> None:
        at.call("DELETE", f"/eureka/apps/{self.id}")


class PersistentNacos(Client):
    has_lease = False

    @property
    def id(self) -> str:
        return f"{self.service}/{self.address}"

    @property
    def address(self) -> str:
        return f"127.0.0.1:{CHECKED_PORT}"

    def write(self, at: Endpoint) -> None:
        metadata = {"v": str(self.version), "preserved.heart.beat.timeout": str(self.ttl_s * 1000)}
        at.nacos("POST", self.service, self.address, ephemeral=self.has_lease, metadata=metadata)

    def remove(self, at: Endpoint) -> None:
        at.nacos("DELETE", self.service, self.address, ephemeral=self.has_lease)


class Nacos(PersistentNacos):
    has_lease = True

    def renew(self, at: Endpoint) -> None:
        if not at.nacos_renew(self.service, self.address):
            raise Failed(f"{at} does not know the instance")


class GrpcNacos(PersistentNacos):
    has_lease = True
    connection: NacosConnection | None = None

    def write(self, at: Endpoint) -> None:
        if self.connection:
            self.connection.close()
        self.connection = NacosConnection(at)
        self.connection.register(self.service, self.address, {"v": str(self.version)})


class Node(Client):
    def __init__(self, ttl_s: int) -> None:
        super().__init__(ttl_s)
        self.session, self.has_node = zookeeper.Session(ttl_s), False

    def write(self, at: Endpoint) -> None:
        self.renew(at)
        (self.session.set_data if self.has_node else self.session.create)(self.id, self.address)
        self.has_node = True

    def renew(self, at: Endpoint) -> None:
        if not self.session.connect(at):
            raise Failed(f"{at} says that the session has expired")
        self.session.ping()

    def remove(self, at: Endpoint) -> None:
        """Another session deletes the node, so that it does not move first."""
        other = zookeeper.Session()
        other.connect(at)
        other.delete(self.id)
        other.close()
        self.session.abandon()
        self.has_node = False


class ClosedNode(Node):
    def remove(self, at: Endpoint) -> None:
        self.renew(at)
        self.session.close()
        self.has_node = False


class Catalog(Client):
    has_lease = False

    @property
    def id(self) -> str:
        return f"{self.service}/{self.service}"

    def write(self, at: Endpoint) -> None:
        at.catalog_register(self.service, self.service, self.address)

    def remove(self, at: Endpoint) -> None:
        at.call("PUT", "/v1/catalog/deregister", {"Node": self.service, "ServiceID": self.service})
