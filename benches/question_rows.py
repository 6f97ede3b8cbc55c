"""The commands and HTTP requests that `questions.py` times, in an order in which each finds what it needs.

A part of a path in braces is a parameter. The member n0 owns the instance i0 of service-0, and the agent itself owns
own-0. A row that begins with a status or an exit code must end with it; all others must succeed.
"""

import json
import re
from dataclasses import dataclass

from harness.endpoint import eureka_registration

NACOS_INSTANCE = "serviceName=nacos&ip=10.0.0.1&port=80"
INSTANCE = json.dumps({"service": "own-service-0", "id": "new", "address": {"host": "10.0.0.1", "port": 80}})
CONNECTED = json.dumps({"service": "service-0", "id": "connected", "address": {"host": "10.0.0.2", "port": 80}})
CONSUL_INSTANCE = json.dumps({"Name": "consul", "Address": "10.0.0.1", "Port": 80})
EXTERNAL = json.dumps({"Node": "db", "Address": "10.0.0.1", "Service": {"Service": "db", "Port": 80}})

HTTP = f"""
GET /livez
GET /readyz
GET /health
GET /version
404 GET /
GET /ui
GET /metrics
GET /peer/1/export
GET /v1/sd/prometheus
GET /v1/sd/prometheus?service=service-0
GET /v2/openapi.json
GET /v2/agent
GET /v2/address-mismatches
GET /v2/maintenance
GET /v2/config
GET /v2/stats
GET /v2/members
GET /v2/members/{{n0}}
GET /v2/members/{{n0}}/explain
GET /v2/members/{{n0}}/instances/{{i0}}/explain
GET /v2/history
GET /v2/callers
GET /v2/rtt
GET /v2/services
GET /v2/services/{{service-0}}
GET /v2/services/{{service-0}}/owner?key=k
GET /v2/services/{{service-0}}/changes
GET /v2/instances
GET /v2/sources
GET /v2/view
GET /v2/agreement
GET /v2/events
GET /v2/registrations
GET /v2/registrations/{{own-0}}
GET /v2/checks
POST /v2/registrations {INSTANCE}
PUT /v2/registrations/{{new}} {INSTANCE}
PATCH /v2/registrations/{{new}} {{"version":"2"}}
PUT /v2/registrations/{{new}}/weight {{"weight":2}}
PUT /v2/registrations/{{new}}/maintenance {{}}
DELETE /v2/registrations/{{new}}/maintenance
DELETE /v2/registrations/{{new}}
PUT /v2/registrations/{{i0}}/maintenance?member=* {{}}
DELETE /v2/registrations/{{i0}}/maintenance?member=*
POST /v2/registrations {INSTANCE}
POST /v2/registrations/{{new}}/drain {{}}
POST /v2/connected-registrations {CONNECTED}
PUT /v2/maintenance {{}}
DELETE /v2/maintenance
GET /v2/withheld
POST /v2/withheld/register {{"all":true}}
POST /v2/withheld/discard {{"all":true}}
PUT /v2/tags {{"tags":{{"a":"1"}}}}
POST /v2/tags {{"remove":["a"]}}
GET /v2/tags
PUT /v2/values/{{k}} {{"data":"1"}}
GET /v2/values
DELETE /v2/values/{{k}}
GET /v2/topics/{{t}}
GET /v2/messages/{{t}}
POST /v2/messages/{{t}} {{"data":"1"}}
POST /v2/handlers/{{handled}}
POST /v2/queries/{{t}} {{}}
404 POST /v2/answers/{{0000000000000001-1}} {{}}
POST /v2/measure {{"duration_ms":1000}}
GET /v2/keys
POST /v2/join {{"targets":["127.0.1.1:7900"]}}
POST /v2/forget
409 POST /v2/members/{{n0}}/forget
GET /v1/catalog/services
GET /v1/catalog/service/{{service-0}}
GET /v1/catalog/nodes
GET /v1/catalog/node/{{n0}}
GET /v1/catalog/node-services/{{n0}}
GET /v1/catalog/datacenters
PUT /v1/catalog/register {EXTERNAL}
PUT /v1/catalog/deregister {{"Node":"db"}}
GET /v1/health/service/{{service-0}}
GET /v1/health/checks/{{service-0}}
GET /v1/health/node/{{n0}}
GET /v1/health/state/{{any}}
GET /v1/health/state/{{critical}}
GET /v1/query/{{service-0}}/execute
GET /v1/status/leader
GET /v1/status/peers
GET /v1/agent/self
GET /v1/agent/host
GET /v1/agent/members
GET /v1/agent/metrics
GET /v1/agent/services
GET /v1/agent/service/{{own-0}}
GET /v1/agent/checks
GET /v1/agent/health/service/name/{{own-service-0}}
GET /v1/agent/health/service/id/{{own-0}}
PUT /v1/agent/service/register {CONSUL_INSTANCE}
PUT /v1/agent/service/maintenance/{{consul}}?enable=true
PUT /v1/agent/check/register {{"Name":"c","ServiceID":"consul","TTL":"1h"}}
PUT /v1/agent/check/pass/{{c}}
PUT /v1/agent/check/warn/{{c}}
PUT /v1/agent/check/fail/{{c}}
PUT /v1/agent/check/update/{{c}} {{"Status":"passing"}}
PUT /v2/checks/{{c}} {{"status":"warning"}}
PUT /v1/agent/check/deregister/{{c}}
PUT /v1/agent/service/deregister/{{consul}}
PUT /v1/agent/maintenance?enable=false
PUT /v1/agent/reload
PUT /v1/agent/join/{{127.0.1.1:7900}}
PUT /v1/event/fire/{{e}}
GET /v1/event/list
404 GET /v1/kv/
404 GET /v1/kv/{{k}}
GET /eureka/apps
GET /eureka/apps?xml
GET /eureka/apps/delta
GET /eureka/apps/{{service-0}}
GET /eureka/apps/{{service-0}}/{{n0:i0}}
GET /eureka/instances/{{n0:i0}}
GET /eureka/vips/{{service-0}}
GET /eureka/svips/{{service-0}}
POST /eureka/apps/{{app}} {json.dumps(eureka_registration("app", "e", "10.0.0.1:80", 90))}
PUT /eureka/apps/{{app}}/{{e}}
PUT /eureka/apps/{{app}}/{{e}}/metadata?a=1
PUT /eureka/apps/{{app}}/{{e}}/status?value=OUT_OF_SERVICE
DELETE /eureka/apps/{{app}}/{{e}}/status
DELETE /eureka/apps/{{app}}/{{e}}
GET /nacos/v1/ns/operator/metrics
GET /nacos/v1/ns/service/list?pageNo=1&pageSize=100000
GET /nacos/v1/ns/instance/list?serviceName=service-0
POST /nacos/v1/ns/instance?{NACOS_INSTANCE}
GET /nacos/v1/ns/instance?{NACOS_INSTANCE}
PUT /nacos/v1/ns/instance?{NACOS_INSTANCE}&weight=2
PUT /nacos/v1/ns/instance/beat?{NACOS_INSTANCE}
DELETE /nacos/v1/ns/instance?{NACOS_INSTANCE}
POST /nacos/v1/auth/login
POST /nacos/v1/auth/users/login
POST /nacos/v3/auth/user/login
"""

COMMANDS = """
get service-0
owner service-0 k
services
members
sources
registrations
template list.j2:list --once
register name=command,id=command,addr=10.0.0.1:80
weight command 2
maint on command
maint off command
drain command
register name=command,id=command,addr=10.0.0.1:80
deregister command
weight i0 1
withheld
values
publish t 1
3 query t
join 127.0.1.1:7900
7 forget n0
tags
keys
doctor
explain i0
explain n0
explain service-0
history
callers service-0
rtt
stats
settings
diff AGENT 127.0.1.1:8500
scenario --for 1s
debug
"""

# These keep running. Their row has the cost of one change of i0, and of the second after it.
WAITING_COMMANDS = ["top", "watch service-0", "events", "subscribe t", "answer asked -- true"]

NOT_TIMED = {
    "they read no view": "config import keygen ca completions man demo",
    "catalogue.py times the start of a member": "dev run node",
    "they end the agent": "leave POST:/v2/drain POST:/v2/leave PUT:/v1/agent/leave",
    "they need identities, a second key or a dead member": "policy revoke POST:/v2/identity/rules POST:/v2/keys "
    "GET:/v2/identity GET:/v2/identity/rules DELETE:/v2/keys/* POST:/v2/keys/*/use PUT:/v1/agent/force-leave/*",
}


@dataclass(frozen=True)
class Line:
    """A row of one of the lists."""

    words: list[str]
    expected: int | None
    body: str

    @staticmethod
    def of(text: str) -> Line:
        text, space, body = text.partition(" {")
        words = text.split()
        expected = int(words.pop(0)) if words[0].isdigit() else None
        return Line(words, expected, space.strip() + body)

    def path(self) -> str:
        return re.sub("[{}]", "", self.words[1])

    def route(self) -> str:
        return f"{self.words[0]}:{re.sub(r'{.*?}', '*', self.words[1].partition('?')[0])}"


def lines(text: str) -> list[Line]:
    return [Line.of(line) for line in text.strip().splitlines()]
