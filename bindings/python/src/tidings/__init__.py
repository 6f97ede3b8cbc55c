"""A service registry with no central server: this process becomes a member of the cluster.

`Member` has plain calls, and `AsyncMember` has the same for asyncio. The modules `tidings.httpx`, `tidings.uvicorn` and
`tidings.gunicorn` connect a member to those libraries. All times are in seconds.
"""

from tidings._async_member import AsyncMember, AsyncRegistration
from tidings._base_member import Answering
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
    Sender,
    Status,
)

__all__ = [
    "Answer",
    "Answering",
    "AsyncMember",
    "AsyncRegistration",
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
    "Registration",
    "Sender",
    "Service",
    "StartError",
    "Status",
    "StoppedError",
    "Stream",
    "TidingsError",
]
