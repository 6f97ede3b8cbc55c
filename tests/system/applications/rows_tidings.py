"""The applications that need no client of another registry: the starter for Spring Boot, and gRPC over xDS."""

from java.programs import GRPC_JAVA, with_starter
from rows_go import go_row
from rows_java import java_row

STARTER = {"api": "tidings", "reads_weights": True, "lost_max": {"sigterm": 0, "kill": 2}}
GRPC = STARTER | {"is_under_run": True}

ROWS = [
    java_row("starter-boot3", program=with_starter("Starter", 3), **STARTER),
    java_row("starter-boot4", program=with_starter("Starter", 4), **STARTER),
    java_row("starter-boot4-run", program=with_starter("Starter", 4), is_under_run=True, **STARTER),
    go_row("grpc-go", "xds", **GRPC),
    java_row("grpc-java", program=GRPC_JAVA, **GRPC),
]
