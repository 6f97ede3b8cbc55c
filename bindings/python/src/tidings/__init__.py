"""A service registry with no central server: this process becomes a member of the cluster.

`Member` has plain calls, and `AsyncMember` has the same for asyncio. Modules such as `tidings.requests` and
`tidings.gunicorn` connect a member to the libraries of their names. All times are in seconds.
"""

from tidings._async_member import AsyncMember, AsyncRegistration
from tidings._base_member import Answering, generate_key
from tidings._call_options import call_options
from tidings._errors import (
    ForkedError,
    InternalError,
    InvalidError,
    NoInstanceError,
    RefusedError,
    StartError,
    StoppedError,
    TidingsError,
)
from tidings._member import Member, Registration
from tidings._service import Pick, Service
from tidings._stream import Stream
from tidings._types import (
    Answer,
    Balancer,
    Data,
    Instance,
    InstanceFields,
    MemberEvent,
    MemberInfo,
    MemberValue,
    Message,
    Missed,
    Outcome,
    Query,
    RegisterOptions,
    Replicas,
    Sender,
    ServiceOptions,
    Status,
)

__all__ = [
    "Answer",
    "Answering",
    "AsyncMember",
    "AsyncRegistration",
    "Balancer",
    "Data",
    "ForkedError",
    "Instance",
    "InstanceFields",
    "InternalError",
    "InvalidError",
    "Member",
    "MemberEvent",
    "MemberInfo",
    "MemberValue",
    "Message",
    "Missed",
    "NoInstanceError",
    "Outcome",
    "Pick",
    "Query",
    "RefusedError",
    "RegisterOptions",
    "Registration",
    "Replicas",
    "Sender",
    "Service",
    "ServiceOptions",
    "StartError",
    "Status",
    "StoppedError",
    "Stream",
    "TidingsError",
    "call_options",
    "generate_key",
]
