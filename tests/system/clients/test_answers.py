"""The answers of each HTTP API to one fixed script, so that a change shows in review. `UPDATE_DOCS=1` records them."""

import json
import os
import re
from pathlib import Path

import pytest
from harness.endpoint import NACOS_PORT, eureka_registration
from harness.machine import agent_at
from harness.waiting import until

RECORDED = Path(__file__).with_name("answers.txt")

# These differ from run to run: times, ids, versions and counts of traffic.
VARYING_KEY = re.compile(
    r"(_ms|_us|_at|Index|Timestamp|Time|Millis)$|^(ts|now|member_id|generation|fingerprint|software|checksum|stats|http"
    r"|number|revision|create_revision|mod_revision|cluster_id|earlier|incarnation)$"
)
VARYING_TEXT = re.compile(r"\b[0-9a-f]{8}[0-9a-f-]{3,}\b|\b[\d.]+ ?m?s\b")

WEB = {"service": "web", "id": "web-1", "address": {"host": "10.0.0.1", "port": 80}, "default_check": False}
DB = {"Name": "db", "ID": "db-1", "Address": "10.0.0.2", "Port": 5432, "Tags": ["a"], "Check": {"TTL": "1h"}}
CACHE = "serviceName=cache&ip=10.0.0.4&port=6379"

WRITES = [
    ("POST", "/v2/registrations", WEB | {"tags": ["blue"], "meta": {"rack": "b7"}, "version": "1.2.0"}),
    ("POST", "/v2/registrations", WEB | {"service": ""}),
    ("PATCH", "/v2/registrations/web-1", {"weight": 7}),
    ("PATCH", "/v2/registrations/none", {"weight": 7}),
    ("PUT", "/v1/agent/service/register", DB),
    ("PUT", "/v1/agent/check/pass/service:db-1", None),
    ("POST", "/eureka/apps/MAIL", eureka_registration("MAIL", "mail-1", "10.0.0.3:25", 900)),
    ("POST", f"/nacos/v1/ns/instance?{CACHE}", None),
    ("PUT", "/v2/tags", {"tags": {"role": "primary"}}),
    ("POST", "/v2/tags", {"set": {"no key": "x"}}),
    ("PUT", "/v2/values/load", {"data": "3"}),
    ("POST", "/v2/messages/news", {"data": "hello"}),
    ("POST", "/v2/keys/7/use", None),
    ("POST", "/v2/members/agent-1/forget", None),
    ("POST", "/v2/members/nobody/forget", None),
    ("PUT", "/v2/registrations/web-1/maintenance", {"reason": "disk"}),
    ("DELETE", "/v2/registrations/web-1/maintenance", None),
]
READS = [
    "/livez", "/readyz", "/metrics", "/v2/agent", "/v2/checks", "/v2/history", "/v2/identity", "/v2/instances",
    "/v2/keys", "/v2/members", "/v2/members/agent-1/explain", "/v2/members/agent-0/instances/web-1/explain",
    "/v2/registrations", "/v2/services", "/v2/services/web", "/v2/services/none", "/v2/services/web/owner?key=k",
    "/v2/instances?filter=port=", "/v2/sources", "/v2/tags", "/v2/values", "/v2/withheld", "/v1/catalog/services",
    "/v1/catalog/service/web", "/v1/health/service/db", "/v1/agent/services", "/v1/sd/prometheus", "/eureka/apps/MAIL",
    "/eureka/apps/WEB", "/nacos/v1/ns/instance/list?serviceName=cache", "/nacos/v1/ns/instance/list?serviceName=web",
]


def masked(value):
    if isinstance(value, dict):
        # A round trip appears only after the first probe.
        kept = {key: inner for key, inner in value.items() if key != "rtt_us"}
        return {key: "*" if VARYING_KEY.search(key) else masked(inner) for key, inner in kept.items()}
    if isinstance(value, list):
        return [masked(inner) for inner in value]
    return VARYING_TEXT.sub("*", value) if isinstance(value, str) else value


def answer(method, path, body=None):
    port = {"port": NACOS_PORT} if path.startswith("/nacos") else {}
    found = agent_at(0).ask(method, path, body, **port)
    if path == "/metrics":
        shown = "\n".join(line for line in found.text.splitlines() if line.startswith("# TYPE"))
    else:
        shown = json.dumps(masked(found.body)) if found.text.startswith(("{", "[")) else masked(found.text.strip())
    return f"{method} {path}: {found.status}\n{shown}\n"


@pytest.mark.step("answers")
def test_the_answers_are_the_recorded_ones(machine):
    machine.start_cluster(f"--eureka --nacos 127.0.0.1:{NACOS_PORT}", "")
    answers = [answer(*request) for request in WRITES]
    until("the other agent has all instances", lambda: len(agent_at(1).instances()) == 4)
    answers += [answer("GET", path) for path in READS]
    answers.append("counters:\n" + "\n".join(agent_at(0).get("/v2/stats")["stats"]) + "\n")
    if os.environ.get("UPDATE_DOCS"):
        RECORDED.write_text("\n".join(answers))
    assert "\n".join(answers) == RECORDED.read_text()
