"""Reads what an agent lists, through each of its interfaces."""

import contextlib
import json

from harness import etcd, zookeeper
from harness.endpoint import NACOS_PORT
from model import State
from plan import SERVICES


def called_by_interface(agent):
    """For each interface but /v2, the addresses that get calls."""
    return {
        "consul": {address for service in SERVICES for address in agent.called(service)},
        "etcd": set(etcd.read(agent, "/all/").keys.values()),
        "eureka": called_in_eureka(eureka_instances(agent.get("/eureka/apps"))),
        "nacos": {address for service in SERVICES for address in called_in_nacos(agent, service)},
        "zookeeper": called_in_zookeeper(agent),
    }


def called_in_v2(instances, services=SERVICES):
    records = [one["record"] for one in instances if one["gets_calls"] and one["record"]["service"] in services]
    return {f"{record['address']['host']}:{record['address']['port']}" for record in records}


def eureka_instances(answer):
    apps = answer["applications"].get("application", [])
    return {(app["name"], one["instanceId"]): one for app in apps for one in app["instance"]}


def called_in_eureka(instances):
    return {f"{one['ipAddr']}:{one['port']['$']}" for one in instances.values() if one["status"] == "UP"}


def called_in_nacos(agent, service):
    hosts = agent.get(f"/nacos/v1/ns/instance/list?serviceName={service}&healthyOnly=true", NACOS_PORT)["hosts"]
    return {f"{one['ip']}:{one['port']}" for one in hosts}


def called_in_zookeeper(agent):
    session = zookeeper.Session()
    session.connect(agent)
    with contextlib.closing(session):
        folders = [f"/services/{service}" for service in SERVICES]
        return {session.data(f"{folder}/{name}") for folder in folders for name in session.children(folder)}


def at_port(instances, port):
    return [one for one in instances if one["record"]["address"]["port"] == port and not has_expired(one)]


def has_expired(instance):
    """An instance whose lease has run out stays in /v2 for ten minutes, and no client sees it."""
    return not instance["gets_calls"] and any("expired" in key for key in instance["record"].get("meta", {}))


def state_of(instance):
    record = instance["record"]
    version = int(record.get("meta", {}).get("v") or record["address"]["host"].split(".")[-1])
    status = json.dumps(record.get("status"))
    is_overridden = "Eureka" in status
    return State(version, record.get("weight", 1), "maintenance" in status and not is_overridden, is_overridden)
