//! The library's data as records. `_types.py` and `types.ts` declare the same fields.

use std::sync::Arc;

use tidings::messaging::{AskedQuery, MemberAnswer, MemberValue, Message, MessageSender, Missed};
use tidings::registry::Lagged;
use tidings::select::shard::Replicas;
use tidings::{Event, Instance, Member, ServiceInstance};

use crate::Value;

macro_rules! record {
    ($class:ident { $($field:ident: $value:expr),* $(,)? }) => {
        Value::Record(stringify!($class), vec![$((stringify!($field), Value::from($value))),*])
    };
}

pub(crate) fn instance(offered: &ServiceInstance) -> Value {
    let instance = &offered.instance;
    record!(Instance {
        service: &instance.service,
        id: instance.id.as_str(),
        address: instance.address.to_string(),
        host: instance.address.host.to_string(),
        port: instance.address.port,
        member: &offered.member.name,
        status: instance.status.as_str(),
        weight: instance.weight,
        version: instance.version.as_ref(),
        tags: Value::list(&instance.tags),
        meta: Value::map(instance.meta.iter().filter(|(key, _)| ***key != *Instance::WORKER)),
        ports: Value::map(instance.ports.iter().map(|(name, port)| (name, *port))),
        namespace: instance.namespace.as_ref(),
        group: instance.group.as_ref(),
        zone: instance.zone.as_ref(),
        protocol: instance.protocol.as_ref(),
    })
}

pub(crate) fn replicas(found: &Replicas) -> Value {
    record!(Replicas {
        holders: Value::list(found.holders.iter().map(instance)),
        receivers: Value::list(found.receivers.iter().map(instance)),
        away: found.away as u32,
    })
}

pub(crate) fn member(member: &Member) -> Value {
    record!(MemberInfo {
        name: &member.name,
        id: member.peer.id.to_string(),
        address: member.peer.addr.to_string(),
        state: member.state.as_str(),
        zone: Some(&member.zone).filter(|zone| !zone.is_empty()),
        tags: Value::map(member.tags.iter()),
    })
}

/// The kind of an event and its member; `None` for an event that is not about members.
pub(crate) fn kind_of(event: Result<Event, Lagged>) -> Option<(&'static str, Option<Arc<Member>>)> {
    Some(match event {
        Ok(Event::MemberUp(member)) => ("up", Some(member)),
        Ok(Event::MemberChanged(member)) => ("changed", Some(member)),
        Ok(Event::MemberDown(member)) => ("down", Some(member)),
        Ok(Event::MemberLeft(member)) => ("left", Some(member)),
        Ok(Event::MemberForgotten(member)) => ("forgotten", Some(member)),
        Ok(Event::PartitionSuspected(_)) => ("partition_suspected", None),
        Ok(Event::PartitionOver) => ("partition_over", None),
        Err(Lagged(_)) => ("missed", None),
        Ok(_) => return None,
    })
}

pub(crate) fn event((kind, about): (&'static str, Option<Arc<Member>>)) -> Value {
    record!(MemberEvent { kind: kind, member: about.as_deref().map(member) })
}

pub(crate) fn value(value: &MemberValue) -> Value {
    record!(MemberValue { member: member(&value.member), key: &value.key, data: value.data.clone() })
}

pub(crate) fn message(next: Result<Message, Missed>) -> Value {
    match next {
        Ok(message) => record!(Message {
            kind: "message",
            sender: sender(&message.sender),
            topic: &message.topic,
            data: message.data,
        }),
        Err(missed) => record!(Missed {
            kind: "missed",
            sender: missed.sender.as_deref().map(sender),
            reason: missed.reason.as_str(),
        }),
    }
}

pub(crate) fn query(query: &AskedQuery) -> Value {
    record!(Query {
        sender: sender(&query.asker),
        topic: &query.topic,
        data: query.data.clone(),
        timeout: query.timeout
    })
}

pub(crate) fn answer(answer: MemberAnswer) -> Value {
    let error = answer.result.as_ref().err();
    record!(Answer {
        member: member(&answer.member),
        identity: answer.identity.as_ref(),
        result: error.map_or("answered", |error| error.as_str()),
        error: error.map(ToString::to_string),
        data: answer.result.clone().unwrap_or_default(),
    })
}

fn sender(sender: &MessageSender) -> Value {
    record!(Sender { name: &sender.name, id: sender.id.to_string(), identity: sender.identity.as_ref() })
}
