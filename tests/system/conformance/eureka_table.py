"""Gives the same requests to Eureka's server, as Spring Cloud packs it, and to two agents.

Writes go to the first agent, and reads to the second one. Times, the order of lists and the texts of errors do not
count. Eureka's cache of responses is off, because it would delay each change by 30 s.
"""

import contextlib
import http.client
import json
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any
from xml.etree import ElementTree

from applications.java import programs
from rig import TIDINGS, Answer, Servers, Table, main, until

EUREKA = 8761
FIRST, SECOND = TIDINGS + 1, TIDINGS + 2
JSON, XML = "application/json", "application/xml"

NEGOTIATED = ["apps", "apps/delta", "apps/WEB", "apps/WEB/web-1", "vips/web"]

# The reasons for differences, in the words of docs/interfaces/eureka.md, each with its cases.
REASONS = {
    "the metadata gains the keys": ["the keys of the metadata"],
    "a registration with `UNKNOWN` is critical too": ["registered: unknown"],
    "`UNKNOWN` removes it": ["after PUT apps/WEB/web-1/status?value=UNKNOWN"],
    "the client's status applies again": ["after DELETE apps/WEB/web-1/status", "a heartbeat after the override"],
    "`dataCenterInfo` comes back as `MyOwn`": ["registered: amazon", "registered: groups"],
    "`countryId` is always 1": ["registered: country"],
    "A port that is not enabled does not keep its number": ["registered: secure", "registered: unused-port"],
    "A URL or a virtual address that a registration lacks is empty": ["registered: no-urls", "registered: no-vips"],
    "Empty metadata does not name a class of Java": [
        "registered: no-metadata",
        *[f"registered: apps/no-metadata/no-metadata-1 in {form}" for form in ("JSON", "XML")],
    ],
    "Every instance is listed with its `instanceId`": ["the id one.test", "the id i-1"],
    "A registration needs no `app`, `ipAddr` or `dataCenterInfo`, and no fitting `Content-Type`": [
        *[f"register with no {field}" for field in ("app", "ipAddr", "dataCenterInfo")],
        "register as text",
    ],
    "An unknown status and a port above 65,535 get status 400": [
        "register with a status that does not exist",
        "register with a port above 65,535",
        "PUT apps/WEB/web-1/status",
        "PUT apps/WEB/web-1/status?value=FINE",
    ],
    "A virtual address matches in any case": ["a virtual address in another case"],
    "A delta can have `MODIFIED` where Eureka has `ADDED`": ["the actions in a delta"],
    "never answers with status 406": [f"Accept {name}: {path}" for name in ("text/xml", "HTML") for path in NEGOTIATED],
    "`Content-Type` always names the format of the body": [
        *[f"Accept XML, then JSON: {path}" for path in NEGOTIATED],
        *[f"Accept JSON below XML: {path}" for path in NEGOTIATED if path != "apps/WEB/web-1"],
    ],
    "Responses are not compressed": ["gzip"],
    "A response with status 404 has no body": ["the body of status 404"],
    "refused with 404": ["replication"],
}
INTENDED = {case: reason for reason, cases in REASONS.items() for case in cases}

OWN_CENTER = {"@class": "com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo", "name": "MyOwn"}
AMAZON = {"@class": "com.netflix.appinfo.AmazonInfo", "name": "Amazon", "metadata": {"instance-id": "i-1"}}

# What Spring Cloud sends. A field with the value None is left out.
USUAL: dict[str, object] = {
    "hostName": "one.test",
    "ipAddr": "127.0.1.1",
    "status": "UP",
    "overriddenStatus": "UNKNOWN",
    "port": {"$": 8080, "@enabled": "true"},
    "securePort": {"$": 443, "@enabled": "false"},
    "countryId": 1,
    "dataCenterInfo": OWN_CENTER,
    "leaseInfo": {"renewalIntervalInSecs": 30, "durationInSecs": 900},
    "metadata": {"management.port": "8080"},
    "homePageUrl": "http://one.test:8080/",
    "statusPageUrl": "http://one.test:8080/actuator/info",
    "healthCheckUrl": "http://one.test:8080/actuator/health",
    "isCoordinatingDiscoveryServer": "false",
    "lastDirtyTimestamp": "1000",
}

# Registrations that both servers accept, by the name of their application.
VARIANTS: dict[str, dict[str, object]] = {
    "usual": {},
    "starting": {"status": "STARTING"},
    "down": {"status": "DOWN"},
    "out": {"status": "OUT_OF_SERVICE"},
    "unknown": {"status": "UNKNOWN"},
    "no-status": {"status": None},
    "overridden": {"overriddenStatus": "OUT_OF_SERVICE"},
    "secure": {"port": {"$": 80, "@enabled": "false"}, "securePort": {"$": 8443, "@enabled": "true"}},
    "both-ports": {"securePort": {"$": 8443, "@enabled": "true"}},
    "unused-port": {"securePort": {"$": 8443, "@enabled": "false"}},
    "ipv6": {"ipAddr": "::1"},
    "no-lease": {"leaseInfo": None},
    "no-urls": {"homePageUrl": None, "statusPageUrl": None, "healthCheckUrl": None},
    "no-vips": {"vipAddress": None, "secureVipAddress": None},
    "two-vips": {"vipAddress": "first,second", "secureVipAddress": "safe"},
    "no-metadata": {"metadata": {"@class": "java.util.Collections$EmptyMap"}},
    "metadata": {"metadata": {"zone": "z1", "weight": "5", "version": "1.2", "note": "<ü & \"é\">", "empty": ""}},
    "amazon": {"dataCenterInfo": AMAZON},
    "groups": {"appGroupName": "SHOP", "asgName": "shop-1", "secureHealthCheckUrl": "https://one.test/health"},
    "country": {"countryId": 2},
    "further-field": {"colour": "red"},
}

# Registrations without `instanceId`, by the id that they get.
WITHOUT_ID: dict[str, dict[str, object]] = {
    "one.test": {},
    "one.test:m": {"metadata": {"instanceId": "m"}},
    "i-1": {"dataCenterInfo": AMAZON},
}

FAULTY: dict[str, dict[str, object]] = {
    "no hostName": {"hostName": None},
    "no ipAddr": {"ipAddr": None},
    "no app": {"app": None},
    "another app": {"app": "OTHER"},
    "no dataCenterInfo": {"dataCenterInfo": None},
    "a status that does not exist": {"status": "FINE"},
    "a port above 65,535": {"port": {"$": 70_000, "@enabled": "true"}},
}

IN_XML = """<instance><instanceId>xml-1</instanceId><hostName>one.test</hostName><app>XML</app>
<ipAddr>127.0.1.1</ipAddr><status>UP</status><port enabled="true">8080</port><vipAddress>xml</vipAddress>
<secureVipAddress>xml</secureVipAddress><securePort enabled="false">443</securePort>
<homePageUrl>http://one.test/</homePageUrl><statusPageUrl>http://one.test/s</statusPageUrl>
<healthCheckUrl>http://one.test/h</healthCheckUrl><lastDirtyTimestamp>1000</lastDirtyTimestamp>
<dataCenterInfo class="com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo"><name>MyOwn</name></dataCenterInfo>
<metadata><note>a &amp; b</note></metadata></instance>"""

ACCEPTS = {
    "none": None,
    "anything": "*/*",
    "JSON": JSON,
    "XML": XML,
    "text/xml": "text/xml",
    "HTML": "text/html",
    "Spring's": f"{JSON}, application/*+json",
    "Spring's with XML": f"{JSON}, {XML}, application/*+json, text/xml, application/*+xml",
    "XML, then JSON": f"{XML}, {JSON}",
    "JSON below XML": f"{XML}, {JSON};q=0.5",
    "a browser's": f"text/html,application/xhtml+xml,{XML};q=0.9,*/*;q=0.8",
}

TIMES = ["registrationTimestamp", "lastRenewalTimestamp", "serviceUpTimestamp", "lastUpdatedTimestamp"]
TIMES += ["versions__delta"]


def send(port: int, method: str, path: str, body: str | None = None, **headers: str | None) -> Answer:
    given = {"accept": JSON, "content_type": JSON if body else None, **headers}
    sent = {name.replace("_", "-"): value for name, value in given.items() if value}
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=20)) as connection:
        connection.request(method, f"/eureka/{path}", body and body.encode(), sent)
        return Answer.read(connection.getresponse())


def registration(name: str, changes: Mapping[str, object]) -> str:
    names = {"instanceId": f"{name}-1", "app": name.upper(), "vipAddress": name, "secureVipAddress": name}
    fields = {**USUAL, **names, **changes}
    return json.dumps({"instance": {field: value for field, value in fields.items() if value is not None}})


def leaves(value: object, path: str = "") -> dict[str, object]:
    """The values of a JSON document, by their paths. Of a time, only the type counts."""
    if isinstance(value, dict) and value:
        return {key: leaf for name, part in value.items() for key, leaf in leaves(part, f"{path}/{name}").items()}
    if isinstance(value, list) and value:
        return leaves(dict(enumerate(value)), path)
    return {path: type(value).__name__ if path.rsplit("/", 1)[-1] in TIMES else value}


def from_xml(element: ElementTree.Element) -> object:
    """An element in the form of JSON."""
    attributes = {f"@{name}": value for name, value in element.attrib.items()}
    parts = {child.tag: from_xml(child) for child in element}
    text = (element.text or "").strip()
    return {**attributes, **parts, **({"$": text} if text else {})} if attributes or parts else text


def content(answer: Answer) -> dict[str, object]:
    if answer.status != 200:
        return {"status": answer.status}
    if "json" in answer.headers["content-type"]:
        return leaves(answer.body)
    root = ElementTree.fromstring(answer.text)
    return leaves({root.tag: from_xml(root)})


def listed(answer: Answer) -> list[Any]:
    return [one for app in answer.body["applications"]["application"] for one in app["instance"]]


class Pair:
    """Eureka's server and the agents."""

    def __init__(self, table: Table) -> None:
        self.table = table

    def write(self, name: str, method: str, path: str, body: str | None = None, **headers: str | None) -> None:
        """Compares the statuses, and waits until the agents agree."""
        self.table.record(name, *[send(port, method, path, body, **headers).status for port in (EUREKA, FIRST)])
        until(lambda: content(send(FIRST, "GET", "apps")) == content(send(SECOND, "GET", "apps")))

    def register(self, name: str, app: str, **changes: object) -> None:
        self.write(name, "POST", f"apps/{app.upper()}", registration(app, changes))

    def read(self, name: str, path: str, part: Callable[[Answer], object], **headers: str | None) -> None:
        self.table.record(name, *[part(send(port, "GET", path, **headers)) for port in (EUREKA, SECOND)])

    def read_all(self, name: str, path: str, accept: str = JSON) -> None:
        """Compares all fields, and shows those that differ. The metadata that every instance gains does not count."""
        original, ours = (content(send(port, "GET", path, accept=accept)) for port in (EUREKA, SECOND))
        gained = [key for key in ours.keys() - original.keys() if key.endswith(("/zone", "/tidings-weight"))]
        ours = {key: value for key, value in ours.items() if key not in gained}
        differing = sorted(key for key in original | ours if original.get(key) != ours.get(key))
        self.table.record(name, *[{key: one[key] for key in differing if key in one} for one in (original, ours)])

    def read_fields(self, name: str, instance: str, *fields: str) -> None:
        self.read(name, f"apps/{instance}", lambda answer: [content(answer).get(f"/instance/{one}") for one in fields])


def kind(answer: Answer) -> object:
    """The type that an answer names, and its first character."""
    return (answer.headers["content-type"].split(";")[0], answer.text[0]) if answer.status == 200 else answer.status


def shapes(pair: Pair, when: str, paths: list[str]) -> None:
    for path in paths:
        for name, accept in ("JSON", JSON), ("XML", XML):
            pair.read_all(f"{when}: {path} in {name}", path, accept)


def one_instance(pair: Pair) -> None:
    shapes(pair, "empty", ["apps", "apps/delta"])
    pair.register("register web", "web")
    paths = ["apps", "apps/delta", "apps/WEB", "apps/WEB/web-1", "instances/web-1", "vips/web", "svips/web"]
    shapes(pair, "one instance", [*paths, "apps/", "apps/web", "apps/WEB/", "apps?regions=", "vips/none"])
    pair.read("a virtual address in another case", "vips/WEB", summary)
    for path in "apps/delta/", "apps/WEB/web-1/", "instances/web-1/", "vips/web/":
        pair.read(f"GET {path}", path, lambda answer: answer.status)
    pair.read("the keys of the metadata", "apps/WEB/web-1", lambda answer: sorted(answer.body["instance"]["metadata"]))
    for name, accept in ACCEPTS.items():
        for path in NEGOTIATED:
            pair.read(f"Accept {name}: {path}", path, kind, accept=accept)
    pair.read("gzip", "apps", lambda answer: answer.headers.get("content-encoding"), accept_encoding="gzip")
    for path in "apps/NONE", "apps/WEB/none", "apps/NONE/web-1", "apps/WEB/WEB-1", "instances/none":
        pair.read(f"unknown: {path}", path, lambda answer: answer.status)
    pair.read("the body of status 404", "apps/NONE", lambda answer: bool(answer.text))
    for path in "v2/apps", "apps?regions=none", "apps/WEB/web-1/status":
        pair.read(f"GET {path}", path, lambda answer: answer.status)
    pair.write("replication", "POST", "peerreplication/batch", '{"replicationList": []}')


def changes(pair: Pair) -> None:
    web = "apps/WEB/web-1"

    def change(method: str, path: str, when: str = "") -> None:
        pair.write(f"{method} {path}{when}", method, path)
        pair.read_fields(f"after {method} {path}{when}", "WEB/web-1", "status", "overriddenStatus")

    for query in "", "?status=UP&lastDirtyTimestamp=1000", "?lastDirtyTimestamp=999", "?lastDirtyTimestamp=1001":
        change("PUT", web + query)
    change("PUT", f"{web}?status=DOWN")
    change("PUT", f"{web}/status?value=OUT_OF_SERVICE")
    change("PUT", f"{web}?status=UP&lastDirtyTimestamp=1000", " with an override")
    for n, status in enumerate(["UP", "DOWN", "STARTING", "UP"]):
        pair.register(f"register {status} with an override, {n}", "web", status=status, lastDirtyTimestamp=f"200{n}")
        pair.read_fields(f"after {status} with an override, {n}", "WEB/web-1", "status", "overriddenStatus")
    change("DELETE", f"{web}/status?value=UP")
    for status in "DOWN", "UP", "UNKNOWN":
        change("PUT", f"{web}/status?value={status}")
    change("DELETE", f"{web}/status")
    pair.write("a heartbeat after the override", "PUT", web)
    pair.register("register after the override", "web", lastDirtyTimestamp="3000")
    pair.read_fields("after that registration", "WEB/web-1", "status", "overriddenStatus")
    pair.register("an older registration", "web", status="DOWN", lastDirtyTimestamp="2500")
    pair.read_fields("after an older registration", "WEB/web-1", "status", "lastDirtyTimestamp")
    pair.register("a newer registration", "web", lastDirtyTimestamp="4000")
    for query in "colour=red&weight=7", "colour=", "", "tidings-x=1":
        pair.write(f"metadata?{query}", "PUT", f"{web}/metadata?{query}")
        keys = [f"metadata/{key}" for key in ("colour", "weight", "management.port")]
        pair.read_fields(f"after metadata?{query}", "WEB/web-1", *keys)
    for path in f"{web}/status", f"{web}/status?value=FINE":
        pair.write(f"PUT {path}", "PUT", path)
    for app in "WEB", "NONE":
        for method, tail in [("PUT", ""), ("DELETE", ""), ("PUT", "/status?value=UP"), ("DELETE", "/status")]:
            pair.write(f"unknown: {method} {app}/none{tail}", method, f"apps/{app}/none{tail}")
        pair.write(f"unknown: metadata of {app}/none", "PUT", f"apps/{app}/none/metadata?a=b")


def summary(answer: Answer) -> object:
    instances = sorted((one["instanceId"], one["status"]) for one in listed(answer))
    return answer.body["applications"]["apps__hashcode"], instances


def last_changes(app: str, answer: Answer) -> object:
    """What a client makes of a delta: the last entry of each instance counts, and MODIFIED is the same as ADDED."""
    entries = [one for one in listed(answer) if one["app"] == app]
    states = {one["instanceId"]: "DELETED" if one["actionType"] == "DELETED" else one["status"] for one in entries}
    return answer.body["applications"]["apps__hashcode"], states


def deltas(pair: Pair) -> None:
    def check(when: str) -> None:
        pair.read(f"delta after {when}", "apps/delta", partial(last_changes, "CART"))
        pair.read(f"apps after {when}", "apps", summary)

    for n, status in enumerate(["UP", "UP", "DOWN"]):
        pair.register(f"register cart-{n}", "cart", instanceId=f"cart-{n}", status=status)
    check("registrations")
    pair.write("override cart-0", "PUT", "apps/CART/cart-0/status?value=OUT_OF_SERVICE")
    check("an override")
    for n in range(3):
        pair.write(f"cancel cart-{n}", "DELETE", f"apps/CART/cart-{n}")
        check(f"cancel {n}")
    pair.read("the actions in a delta", "apps/delta", lambda got: sorted(one["actionType"] for one in listed(got)))
    pair.read("an application without instances", "apps/CART", lambda answer: answer.status)
    pair.write("cancel again", "DELETE", "apps/CART/cart-0")
    pair.write("a heartbeat after the cancel", "PUT", "apps/CART/cart-0")
    pair.register("register after the cancel", "cart", instanceId="cart-0")
    check("the return")


def registrations(pair: Pair) -> None:
    for app, variant in VARIANTS.items():
        pair.register(f"register {app}", app, **variant)
        pair.read_all(f"registered: {app}", f"apps/{app}/{app}-1")
    shapes(pair, "registered", ["apps/metadata/metadata-1", "apps/no-metadata/no-metadata-1", "vips/second"])
    shapes(pair, "registered", ["svips/safe", "svips/first"])
    pair.write("register in XML", "POST", "apps/XML", IN_XML, content_type=XML)
    pair.read_all("registered in XML", "apps/XML/xml-1")
    for n, (name, variant) in enumerate(WITHOUT_ID.items()):
        pair.register(f"register without the id {name}", f"id{n}", instanceId=None, **variant)
        pair.write(f"a heartbeat for the id {name}", "PUT", f"apps/ID{n}/{name}")
        pair.read_fields(f"the id {name}", f"ID{n}/{name}", "instanceId")
    pair.register("an id with colons", "colons", instanceId="one.test:colons:8080")
    pair.write("a heartbeat with encoded colons", "PUT", "apps/COLONS/one.test%3Acolons%3A8080")
    for n, (name, variant) in enumerate(FAULTY.items()):
        pair.write(f"register with {name}", "POST", f"apps/FAULTY{n}", registration(f"faulty{n}", variant))
    pair.write("register with broken JSON", "POST", "apps/FAULTY", "{")
    pair.write("register without an instance", "POST", "apps/FAULTY", "{}")
    pair.write("register as text", "POST", "apps/TEXT", registration("text", {}), content_type="text/plain")


def cases(servers: Servers, table: Table) -> None:
    options = [f"--server.port={EUREKA}", "--eureka.server.use-read-only-response-cache=false"]
    words = [*programs.EUREKA_SERVER.command("-Djava.io.tmpdir=."), *options]
    servers.start("eureka", words, lambda: send(EUREKA, "GET", "apps").status == 200)
    servers.tidings(1)
    servers.tidings(2)
    for part in one_instance, changes, deltas, registrations:
        part(Pair(table))


if __name__ == "__main__":
    programs.EUREKA_SERVER.build()
    main(cases, "docs/interfaces/eureka.md", INTENDED)
