"""The applications that need no client of another registry: the starter for Spring Boot, and gRPC over xDS."""

import json

from harness.agents import HTTP_PORT
from java.programs import Program, with_starter
from rows_go import go_row
from rows_java import java_row

# The bootstrap of the guide for xDS. It names the agent, and asks for no balancer.
AGENT = {"server_uri": f"127.0.0.1:{HTTP_PORT}", "channel_creds": [{"type": "insecure"}], "server_features": ["xds_v3"]}
BOOTSTRAP = json.dumps({"xds_servers": [AGENT], "node": {"id": "any", "locality": {}}})

ALL = {"api": "tidings", "reads_weights": True, "lost_max": {"sigterm": 0, "kill": 2}}
STARTER = ALL | {"round_robin": {"ROUND_ROBIN": "true"}}
GRPC = ALL | {"round_robin": {"GRPC_XDS_BOOTSTRAP_CONFIG": BOOTSTRAP}, "is_under_run": True}

ROWS = [
    java_row("starter-boot3", program=with_starter("Starter", 3), **STARTER),
    java_row("starter-boot4", program=with_starter("Starter", 4), **STARTER),
    java_row("starter-boot4-run", program=with_starter("Starter", 4), is_under_run=True, **STARTER),
    go_row("grpc-go", "xds", **GRPC),
    java_row("grpc-java", program=Program("grpc-java", "Xds", "grpc", {"grpc": "1.85.1"}), **GRPC),
]
