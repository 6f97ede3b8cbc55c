//! The parameters in the paths and queries of `/v2`.

use serde_json::{Value, json};

pub(super) struct Parameter {
    pub(super) name: &'static str,
    pub(super) description: &'static str,
    pub(super) schema: fn() -> Value,
}

pub(super) const ASKED_MEMBER: Parameter = Parameter {
    name: "member",
    description: "The name or id of the member to ask; this agent without it.",
    schema: || json!({ "type": "string", "minLength": 1 }),
};

pub(super) const STATE: Parameter = Parameter {
    name: "state",
    description: "Only members in this state.",
    schema: || json!({ "$ref": "#/components/schemas/MemberState" }),
};

pub(super) const MEMBER_TAG: Parameter = Parameter {
    name: "tag",
    description: "Only members with this tag: `KEY=VALUE`, or `KEY` for any value. If repeated, only those with all \
        the tags.",
    schema: || json!({ "type": "array", "items": { "type": "string", "pattern": "^[A-Za-z0-9_./-]+(=[^,]*)?$" } }),
};

pub(super) const INDEX: Parameter = Parameter {
    name: "index",
    description: "The `X-Tidings-Index` of an earlier response: waits until something has changed since, or until \
        `wait` is over. 0 does not wait.",
    schema: || json!({ "type": "integer", "minimum": 0, "maximum": i64::MAX }),
};

pub(super) const WAIT: Parameter = Parameter {
    name: "wait",
    description: "How long to wait for a change: a whole number with `ms`, `s` or `m`; 5 m by default, 10 m at most.",
    schema: || json!({ "type": "string", "pattern": "^[0-9]{1,9}(ms|s|m)$" }),
};

pub(super) const MEMBER: Parameter = Parameter {
    name: "member",
    description: "The name or the id of a member.",
    schema: || json!({ "type": "string", "minLength": 1, "maxLength": 128 }),
};

pub(super) const INSTANCE: Parameter = Parameter {
    name: "instance",
    description: "The id of an instance.",
    schema: || json!({ "type": "string", "minLength": 1, "maxLength": 263 }),
};

pub(super) const AFTER: Parameter = Parameter {
    name: "after",
    description: "Only events with a higher number.",
    schema: || json!({ "type": "integer", "minimum": 0, "maximum": u64::MAX }),
};

pub(super) const CALLERS_SAMPLE: Parameter = Parameter {
    name: "sample",
    description: "The most members that are asked, from 1 to 8,000, which is the default.",
    schema: || json!({ "type": "integer", "minimum": 1, "maximum": tidings::internal::ASKED_MAX }),
};
pub(super) const CALLERS_OF: Parameter = Parameter {
    name: "service",
    description: "The service, in all namespaces and groups. Without it, only the instances that trouble a caller.",
    schema: || json!({ "type": "string" }),
};

pub(super) const HISTORY_OF: Parameter =
    Parameter { name: "service", description: "Only events of this service.", schema: || json!({ "type": "string" }) };

pub(super) const FORCE_FORGET: Parameter = Parameter {
    name: "force",
    description: "Ask no other member, and go ahead while this one is cut off. For the last member of a cluster.",
    schema: || json!({ "type": "boolean" }),
};

pub(super) const AGENT_ONLY: Parameter = Parameter {
    name: "agent_only",
    description: "Leave the instances of the programs on the agent's machine in service.",
    schema: || json!({ "type": "boolean" }),
};

pub(super) const HEARTBEAT: Parameter = Parameter {
    name: "heartbeat",
    description: "Add a TTL check with the name `heartbeat`. After 10 s without a report, the instance gets calls only \
        while no other one passes.",
    schema: || json!({ "type": "boolean" }),
};

pub(super) const DC: Parameter = Parameter {
    name: "dc",
    description: "The region to search, if it is not this agent's own. Status 500 if its instances are not known.",
    schema: || json!({ "type": "string" }),
};

pub(super) const FAILOVER: Parameter = Parameter {
    name: "failover",
    description: "While this region has no healthy instance, answer for the first one in the agent's failover order \
        that has one. Not together with `dc`.",
    schema: || json!({ "type": "boolean" }),
};

pub(super) const NAMESPACE: Parameter = Parameter {
    name: "namespace",
    description: "Only instances in this namespace; `*` for all. By default, only those without a namespace.",
    schema: || json!({ "type": "string" }),
};

pub(super) const GROUP: Parameter = Parameter {
    name: "group",
    description: "Only instances in this group; `*` for all. By default, only those without a group, or all with \
        `namespace=*`.",
    schema: || json!({ "type": "string" }),
};

pub(super) const SERVICE: Parameter = Parameter {
    name: "service",
    description: "The name of a service.",
    schema: || json!({ "type": "string", "minLength": 1, "maxLength": 128 }),
};

pub(super) const OWNED_KEY: Parameter = Parameter {
    name: "key",
    description: "The key, as text in UTF-8. Without it, the status is 400.",
    schema: || json!({ "type": "string" }),
};

pub(super) const HEALTHY: Parameter = Parameter {
    name: "healthy",
    description: "Only instances with `gets_calls`.",
    schema: || json!({ "type": "boolean" }),
};

pub(super) const INSTANCE_TAG: Parameter = Parameter {
    name: "tag",
    description: "Only instances with this tag. If the parameter is repeated, they must have all the tags.",
    schema: || json!({ "type": "array", "items": { "type": "string" } }),
};

pub(super) const FILTER: Parameter = Parameter {
    name: "filter",
    description: "An expression that instances must match, such as `tags contains canary and meta.rack == \"b7\"`.",
    schema: || json!({ "type": "string", "maxLength": 4096 }),
};

pub(super) const OF_MEMBER: Parameter = Parameter {
    name: "member",
    description: "Only instances of the member with this name or id.",
    schema: || json!({ "type": "string", "maxLength": 128 }),
};

pub(super) const EVENTS_OF: Parameter = Parameter {
    name: "service",
    description: "Only events of this service, and no events of members.",
    schema: || json!({ "type": "string", "maxLength": 128 }),
};

pub(super) const EVENT: Parameter = Parameter {
    name: "event",
    description: "Only events with this name. If the parameter is repeated, events with any of the names.",
    schema: || json!({ "type": "array", "items": { "type": "string" } }),
};

pub(super) const OWNER: Parameter = Parameter {
    name: "member",
    description: "The name or id of the member that has the instance. `*` is whichever member has it, this agent \
        first; 409 if several others do. Without it, only this agent's instances are meant. With it, the \
        answer is a `ChangedInstance`.",
    schema: || json!({ "type": "string", "minLength": 1 }),
};

pub(super) const CHECK: Parameter = Parameter {
    name: "check",
    description: "The id of a check.",
    schema: || json!({ "type": "string", "minLength": 1, "maxLength": 512 }),
};

pub(super) const KEY: Parameter = Parameter {
    name: "key",
    description: "The id of a key.",
    schema: || json!({ "type": "integer", "minimum": 0, "maximum": 255 }),
};

pub(super) const FORCE_KEY: Parameter = Parameter {
    name: "force",
    description: "Make the change even if a member has not confirmed the key that it needs. Otherwise the status is \
        409 then.",
    schema: || json!({ "type": "boolean" }),
};

pub(super) const TOPIC: Parameter =
    Parameter { name: "topic", description: "A topic, such as `cache/invalidate`.", schema: name_schema };

pub(super) const VALUE_KEY: Parameter =
    Parameter { name: "key", description: "The key of a value, such as `cache/size`.", schema: name_schema };

pub(super) const VALUES_UNDER: Parameter =
    Parameter { name: "key", description: "Only values with this key.", schema: || json!({ "type": "string" }) };

pub(super) const VALUE_PREFIX: Parameter = Parameter {
    name: "prefix",
    description: "Only values whose keys begin with this.",
    schema: || json!({ "type": "string" }),
};

pub(super) const OF_VALUE_MEMBER: Parameter =
    Parameter { name: "member", description: "Only values of the member with this name or id.", schema: name_schema };

pub(super) const STREAM: Parameter = Parameter {
    name: "stream",
    description: "Send each result as a server-sent event.",
    schema: || json!({ "type": "boolean" }),
};

pub(super) const QUERY_ID: Parameter =
    Parameter { name: "query", description: "The `id` from the event of the query.", schema: name_schema };

fn name_schema() -> Value {
    json!({ "type": "string", "minLength": 1, "maxLength": 128 })
}
