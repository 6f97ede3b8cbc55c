"""Makes the same calls at a real ZooKeeper and at an agent, and compares the answers and the events."""

import time

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.protocol.states import ZnodeStat
from kazoo.security import READ_ACL_UNSAFE
from original import AGENT, ORIGINAL, start_both
from rig import main

FOLDERS = "the folder of every service exists at all agents"
STORAGE = "tidings stores only service instances"
WEB, NODE, ADDRESS = "/services/web", "/services/web/a", b"10.0.0.1:80"
PROVIDER = "/dubbo/a.Cart/providers/tri%3A%2F%2F10.0.0.1%3A50051%2Fa.Cart%3Fversion%3D1"
MAPPING = "/dubbo/mapping/a.Cart"
CURATOR = '{"name":"web", "address":"10.0.0.2","port":80,"payload":"größe"}\n'.encode()


def calls(one, two, watch):
    """`one` writes, and `two` reads and watches."""
    yield "the root", lambda: two.exists("/")
    yield "a missing node, watched", lambda: two.exists(NODE, watch)
    yield "data of a missing node", lambda: two.get(NODE)
    yield "children of a missing node", lambda: two.get_children(NODE)
    yield "a folder that was not created", lambda: two.exists("/services/none")
    yield "a node in a folder that was not created", lambda: one.create("/services/db/a", ADDRESS, ephemeral=True)
    yield "create a folder", lambda: one.create(WEB)
    yield "create it again", lambda: one.create(WEB)
    yield "its data", lambda: two.get(WEB)
    yield "its children, watched", lambda: two.get_children(WEB, watch, include_data=True)
    yield "create a node", lambda: one.create(NODE, ADDRESS, ephemeral=True, include_data=True)
    yield "create the node again", lambda: one.create(NODE, ADDRESS, ephemeral=True)
    yield "create it in another session", lambda: two.create(NODE, ADDRESS, ephemeral=True)
    yield "a child of the node", lambda: one.create(NODE + "/b", ADDRESS, ephemeral=True)
    yield "its owner", lambda: two.exists(NODE).ephemeralOwner == one.client_id[0]
    yield "the node, watched", lambda: two.get(NODE, watch)
    yield "its ACL", lambda: two.get_acls(NODE)
    yield "set with a wrong version", lambda: one.set(NODE, ADDRESS, version=3)
    yield "set with its version", lambda: one.set(NODE, CURATOR, version=0)
    yield "set the same, not watched", lambda: one.set(NODE, CURATOR)
    yield "the data byte for byte", lambda: two.get(NODE, watch)
    yield "the zxid has grown", lambda: two.exists(NODE).mzxid > two.exists(NODE).czxid
    yield "the version of the children", lambda: two.exists(WEB).cversion
    yield "delete a folder with a node", lambda: one.delete(WEB)
    yield "delete with a wrong version", lambda: one.delete(NODE, version=9)
    yield "the children again", lambda: two.get_children(WEB, watch)
    yield "delete in another session", lambda: two.delete(NODE)
    yield "delete again", lambda: one.delete(NODE)
    yield "set a missing node", lambda: one.set(NODE, ADDRESS)
    yield "null data", lambda: two.get(one.create(WEB + "/10.0.0.3:80", None, ephemeral=True))
    yield "binary data", lambda: two.get(one.create(WEB + "/10.0.0.4:80", b"\xff\0", ephemeral=True))
    yield "set in another session", lambda: two.set(WEB + "/10.0.0.3:80", ADDRESS)
    yield "a sequential node", lambda: len(one.create(WEB + "/clock-", ADDRESS, ephemeral=True, sequence=True))
    yield "its number", lambda: max(two.get_children(WEB))
    yield "a provider", lambda: one.create(PROVIDER, b"10.0.0.1", ephemeral=True, makepath=True)
    yield "the providers, watched", lambda: two.get_children("/dubbo/a.Cart/providers", watch)
    yield "no mapping, watched", lambda: two.exists(MAPPING, watch)
    yield "create the mapping", lambda: one.create(MAPPING, b"cart", makepath=True)
    yield "the mapping, watched", lambda: two.get(MAPPING, watch)
    yield "append to the mapping", lambda: one.set(MAPPING, b"cart,shop", version=0)
    yield "overwrite the mapping", lambda: one.set(MAPPING, b"zoo") and two.get(MAPPING)[0]
    yield "a rule of Dubbo", lambda: two.exists("/dubbo/config/dubbo/a.Cart.condition-router")
    yield "a node without an address", lambda: one.create(WEB + "/x", b"text", ephemeral=True)
    yield "a persistent node with data", lambda: one.create("/services/settings", b"a=1")
    yield "a node outside the roots", lambda: one.create("/other")
    yield "an ACL", lambda: two.get_acls(one.create(WEB + "/r", ADDRESS, READ_ACL_UNSAFE, ephemeral=True))[0]
    yield "sync", lambda: one.sync(WEB)
    yield "the session ends", one.stop
    yield "its nodes are gone", lambda: two.get_children(WEB, watch) + two.get_children("/dubbo/a.Cart/providers")
    yield "delete the empty folder", lambda: two.delete(WEB)
    yield "it is no longer listed", lambda: "web" in two.get_children("/services")


def comparable(value):
    """Leaves out the times and the ids, which differ between any two servers."""
    if isinstance(value, ZnodeStat):
        return {"version": value.version, "ephemeral": value.ephemeralOwner != 0, "bytes": value.dataLength}
    return [comparable(part) for part in value] if isinstance(value, tuple) else value


def run(address):
    one, two, events, results = KazooClient(address), KazooClient(address), [], {}
    one.start()
    two.start()
    one.ensure_path("/services")
    for name, call in calls(one, two, lambda event: events.append((event.type, event.path))):
        try:
            answer = comparable(call())
        except KazooException as error:
            answer = type(error).__name__
        # Events arrive before this reply, and another thread of the client hands them on.
        two.exists("/")
        time.sleep(0.1)
        results[name] = answer, events[:]
        events.clear()
    two.stop()
    return results


def cases(servers, table):
    start_both(servers)
    ours = run(AGENT)
    for name, original in run(ORIGINAL).items():
        table.record(name, original, ours[name])


main(
    cases,
    "docs/interfaces/zookeeper.md",
    {
        "a folder that was not created": FOLDERS,
        "a node in a folder that was not created": FOLDERS,
        "the version of the children": "does not count the changes",
        "set in another session": "Only its own session can set the data of a node",
        "its number": "The number of a sequential node is random",
        "overwrite the mapping": "Every write adds to it",
        "a node without an address": STORAGE,
        "a persistent node with data": STORAGE,
        "a node outside the roots": STORAGE,
        "an ACL": "ACLs are not enforced",
        "sync": "`sync`",
    },
)
