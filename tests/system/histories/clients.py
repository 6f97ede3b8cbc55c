"""How each kind of client registers, renews and deregisters its one instance."""

import contextlib

from harness import etcd, zookeeper
from harness.endpoint import Failed
from harness.hosts import ROUTER_V4
from harness.nacos import NacosConnection
from plan import CONFIGURED_SERVICES, SERVICES


class NodeExists(Failed):
    """The client must delete the instance before it can register."""


class Client:
    """A client with a lease also has `renew`, which is false if the lease is gone. One on loopback also has `crash`."""

    moves, has_lease, is_on_loopback, needs_server = True, False, False, False
    more_actions = ()

    def __init__(self, name, port, draw, ttl_s):
        self.name, self.port, self.draw, self.ttl_s, self.version = name, port, draw, ttl_s, 0
        # In a service without other instances, self-preservation would keep those whose leases have ended.
        self.service = draw.choice(CONFIGURED_SERVICES if self.has_lease else SERVICES)

    @property
    def host(self):
        return f"10.9.254.{self.version}"

    @property
    def address(self):
        return f"{self.host}:{self.port}"


class V2(Client):
    moves, more_actions = False, ("drain",)

    @property
    def id(self):
        return self.name

    def register(self, at):
        self.owner = at
        address = {"host": self.host, "port": self.port}
        at.call("POST", "/v2/registrations", {"service": self.service, "id": self.id, "address": address})

    def deregister(self, at):
        at.operate("DELETE", self.id, "", member=self.owner.name)


class Consul(V2):
    def register(self, at):
        self.owner = at
        entry = {"ID": self.id, "Name": self.service, "Address": self.host, "Port": self.port}
        at.call("PUT", "/v1/agent/service/register", entry)

    def deregister(self, _at):
        self.owner.call("PUT", f"/v1/agent/service/deregister/{self.id}")


class Catalog(Client):
    @property
    def moves(self):
        return int(self.name[-1]) % 2 == 0

    @property
    def id(self):
        return f"{self.name}/{self.service}"

    def register(self, at):
        at.catalog_register(self.service, self.name, self.address)

    def deregister(self, at):
        at.call("PUT", "/v1/catalog/deregister", {"Node": self.name, "ServiceID": self.service})


class Etcd(Client):
    more_actions = ("drain",)

    @property
    def id(self):
        return f"/all/{self.service}/{self.name}"

    def register(self, at):
        etcd.put(at, self.id, self.address)

    def deregister(self, at):
        etcd.delete(at, self.id)


class EtcdLease(Etcd):
    has_lease, more_actions = True, ()
    # The lease that the key is known to have.
    lease = None

    def register(self, at):
        lease, self.lease = self.lease, None
        lease = lease or etcd.grant(at, self.ttl_s)
        etcd.put(at, self.id, self.address, lease)
        self.lease = lease

    def renew(self, at):
        if not self.keep_alive(at):
            self.lease = None
        return bool(self.lease)

    def keep_alive(self, at):
        return etcd.keep_alive(at, self.lease)

    def deregister(self, at):
        lease, self.lease = self.lease, None
        if lease and self.draw.random() < 0.5:
            etcd.revoke(at, lease)
        else:
            etcd.delete(at, self.id)


class Connected:
    """Keeps one connection of the class `connection_type`, until it fails or the client moves."""

    connection = connected_to = None

    @contextlib.contextmanager
    def connected(self, at):
        if self.connected_to is not at:
            self.disconnect()
            self.connection, self.connected_to = self.connection_type(at), at
        try:
            yield self.connection
        except Failed:
            self.disconnect()
            raise

    def disconnect(self):
        if self.connection:
            self.connection.close()
        self.connection = self.connected_to = None


class LocalEtcdLease(Connected, EtcdLease):
    is_on_loopback, connection_type = True, etcd.KeepAliveStream

    def keep_alive(self, at):
        with self.connected(at) as stream:
            return stream.renew(self.lease)

    def crash(self):
        self.lease = None
        self.disconnect()


class Eureka(Client):
    has_lease, more_actions = True, ("override",)

    @property
    def id(self):
        return f"{self.service}/{self.name}"

    def register(self, at):
        at.eureka_register(self.service, self.name, self.address, self.ttl_s)

    def renew(self, at):
        return at.eureka_renew(self.id)

    def deregister(self, at):
        at.call("DELETE", f"/eureka/apps/{self.id}")


class Nacos(Client):
    """The address is part of the id, so the version is in the metadata."""

    has_lease, host = True, ROUTER_V4

    @property
    def id(self):
        return f"{self.service}/{self.address}"

    def register(self, at):
        metadata = {"v": str(self.version), "preserved.heart.beat.timeout": str(self.ttl_s * 1000)}
        at.nacos("POST", self.service, self.address, ephemeral=self.has_lease, metadata=metadata)

    def renew(self, at):
        return at.nacos_renew(self.service, self.address)

    def deregister(self, at):
        at.nacos("DELETE", self.service, self.address, ephemeral=self.has_lease)


class PersistentNacos(Nacos):
    has_lease, needs_server, more_actions = False, True, ("drain",)


class GrpcNacos(Connected, Nacos):
    connection_type, is_registered = NacosConnection, False

    def register(self, at):
        with self.connected(at) as connection:
            connection.register(self.service, self.address, {"v": str(self.version)})
        self.is_registered = True

    def renew(self, at):
        if self.connected_to is not at:
            return False
        with self.connected(at) as connection:
            connection.check_health()
        return True

    def deregister(self, at):
        # A connection can deregister only what it has registered.
        if self.connected_to is not at or not self.is_registered:
            self.disconnect()
            super().deregister(at)
            return
        self.is_registered = False
        with self.connected(at) as connection:
            connection.deregister(self.service, self.address)


class LocalGrpcNacos(GrpcNacos):
    is_on_loopback = True

    def crash(self):
        self.disconnect()


class ZooKeeper(Client):
    has_lease = True

    def __init__(self, name, port, draw, ttl_s):
        super().__init__(name, port, draw, ttl_s)
        self.id = f"/services/{self.service}/{name}"
        self.session, self.has_node = zookeeper.Session(ttl_s), False

    def register(self, at):
        if self.renew(at) and self._set_data():
            return
        self.session.connect(at)
        try:
            self.session.create(self.id, self.address)
        except Failed as failure:
            if failure.status == zookeeper.NODE_EXISTS:
                raise NodeExists("the node exists", was_sent=False) from failure
            raise
        self.has_node = True

    def renew(self, at):
        self.has_node &= self.session.connect(at)
        if self.has_node:
            self.session.ping()
        return self.has_node

    def deregister(self, at):
        had_node, self.has_node = self.has_node, False
        if not self.session.connect(at):
            raise Failed("the session has expired")
        if had_node and self.draw.random() < 0.5:
            self.session.close()
        else:
            self.session.delete(self.id)

    def _set_data(self):
        try:
            self.session.set_data(self.id, self.address)
        except Failed as failure:
            self.has_node = False
            if failure.status is None:
                raise
        return self.has_node


class LocalZooKeeper(ZooKeeper):
    is_on_loopback = True

    def crash(self):
        self.has_node = False
        self.session.abandon()


KINDS = {
    "v2": V2,
    "consul": Consul,
    "catalog": Catalog,
    "etcd": Etcd,
    "lease": EtcdLease,
    "eureka": Eureka,
    "nacos": Nacos,
    "persistent": PersistentNacos,
    "zk": ZooKeeper,
    "grpc": GrpcNacos,
    "local-lease": LocalEtcdLease,
    "local-zk": LocalZooKeeper,
    "local-grpc": LocalGrpcNacos,
}
