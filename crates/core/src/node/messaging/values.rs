//! A value is a record of its member. This file publishes the own ones, and keeps the view of all.

use std::sync::Arc;

use bytes::Bytes;

use crate::effect::{Event, InputError, Outbox, Report};
use crate::membership::{Member, NodeId};
use crate::messaging::limits::{ALL_VALUES_BYTES_MAX, VALUE_CHANGES_PER_SECOND, VALUES_MAX};
use crate::messaging::{MemberValue, MessagingError, MessagingEvent, ValueView};
use crate::node::Node;
use crate::rate_limit::TokenBucket;
use crate::records::batch::Batch;
use crate::records::{Key, Owner, check_name};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;
use crate::wire::{BodyRef, RecordBody, decode_value, encode_value};

#[derive(Debug)]
pub(super) struct Values {
    rate: TokenBucket,
    /// Values have batches of their own, so that no change of an instance waits because of them.
    batch: Batch,
    view: ValueView,
    /// The keys of all records with values, also of members that are down, each with the size of its value.
    stored: SortedMap<NodeId, SortedMap<Key, usize>>,
    /// The records that the view has yet to follow.
    changed: SortedSet<(NodeId, Key)>,
}

impl Values {
    pub(super) fn new(now: Time) -> Self {
        Self {
            rate: TokenBucket::new(VALUE_CHANGES_PER_SECOND, 2 * VALUES_MAX as u32, now),
            batch: Batch::new(now),
            view: ValueView::default(),
            stored: SortedMap::new(),
            changed: SortedSet::new(),
        }
    }

    pub(super) fn next_wake(&self) -> Option<Time> {
        self.batch.next_wake()
    }

    fn set_stored(&mut self, owner: NodeId, key: &Key, bytes: Option<usize>) {
        let of_owner = self.stored.entry(owner).or_default();
        match bytes {
            Some(bytes) => of_owner.insert(key.clone(), bytes),
            None => of_owner.remove(key),
        };
        if of_owner.is_empty() {
            self.stored.remove(&owner);
        }
    }
}

impl Node {
    /// The values of all present members.
    pub const fn values(&self) -> &ValueView {
        &self.messaging.values.view
    }

    /// Notes that the record of a value was stored or deleted.
    pub(in crate::node) fn note_value_record(&mut self, owner: NodeId, key: &Key) {
        self.messaging.values.changed.insert((owner, key.clone()));
    }

    /// The batch in which changes of this record are counted, and may wait.
    pub(in crate::node) fn batch_of(&mut self, key: &Key) -> &mut Batch {
        if key.value_key().is_some() { &mut self.messaging.values.batch } else { &mut self.records.batch }
    }

    /// Brings the view up to date with the records, and with the members that these reports are about.
    pub(in crate::node) fn show_values(&mut self, reports: &[Report]) {
        let values = &mut self.messaging.values;
        if !values.stored.is_empty() {
            for id in reports.iter().filter_map(member_of) {
                values.changed.extend(values.stored.get(&id).into_iter().flatten().map(|(key, _)| (id, key.clone())));
            }
        }
        for (owner, key) in std::mem::take(&mut values.changed) {
            let Some(name) = key.value_key().filter(|name| check_name("key", name).is_ok()) else { continue };
            let data = self.stored_value(owner, &key);
            let member = self.member_with_values(owner);
            let values = &mut self.messaging.values;
            values.set_stored(owner, &key, data.as_ref().map(Bytes::len));
            let has_changed = match data.zip(member) {
                Some((data, member)) => values.view.put(MemberValue { member, key: name.into(), data }),
                None => values.view.remove(owner, name),
            };
            if has_changed {
                self.messaging.events.push(MessagingEvent::Value(name.into()));
            }
        }
    }

    pub(super) fn check_value_change(&self, now: Time, name: &str, data: Option<&Bytes>) -> Result<(), MessagingError> {
        if self.is_own_value(name, data) {
            return Ok(());
        }
        if let Some(data) = data {
            let key = Key::of_value(name);
            let own = self.messaging.values.stored.get(&self.config.id);
            let others = own.into_iter().flatten().filter(|(other, _)| **other != key);
            let (count, bytes) = others.fold((1, data.len()), |(count, bytes), (_, more)| (count + 1, bytes + more));
            match () {
                () if count > VALUES_MAX => return Err(MessagingError::TooManyValues),
                () if bytes > ALL_VALUES_BYTES_MAX => return Err(MessagingError::ValuesTooLarge(bytes)),
                () if count > own.map_or(0, SortedMap::len) && self.free_records() == 0 => {
                    return Err(MessagingError::NoRoom);
                }
                () => {}
            }
        }
        let too_fast = MessagingError::TooFast { what: "changes of values", per_second: VALUE_CHANGES_PER_SECOND };
        if self.messaging.values.rate.has_token(now) { Ok(()) } else { Err(too_fast) }
    }

    /// Sets an own value, or removes it.
    pub(super) fn change_value(
        &mut self,
        now: Time,
        name: &str,
        data: Option<&Bytes>,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        if self.is_own_value(name, data) {
            return Ok(());
        }
        self.messaging.values.rate.take(now);
        self.counters.value_changes += 1;
        let key = Key::of_value(name);
        let Some(data) = data else {
            self.publish_change(now, key, RecordBody::Gone, out);
            self.flush(now, out);
            return Ok(());
        };
        let content = encode_value(data).map_err(|_| InputError::Bug("a value within its limit is too large"))?;
        self.put_record(now, key, content, out)
    }

    pub(in crate::node) fn gossip_value_batch(&mut self, now: Time) {
        for key in self.messaging.values.batch.take_due(now) {
            self.gossip_own_record(now, &key);
        }
    }

    fn is_own_value(&self, name: &str, data: Option<&Bytes>) -> bool {
        self.stored_value(self.config.id, &Key::of_value(name)).as_ref() == data
    }

    fn stored_value(&self, id: NodeId, key: &Key) -> Option<Bytes> {
        let (_, BodyRef::Live(content), _) = self.table.body(Owner { id, epoch: self.table.epoch(id)? }, key)? else {
            return None;
        };
        decode_value(content).ok()
    }

    /// A member as the program knows it, if its values are shown.
    fn member_with_values(&self, id: NodeId) -> Option<Arc<Member>> {
        let member = match self.roster.get(id) {
            _ if id == self.config.id => self.reports.own(),
            Some(entry) if !entry.is_report_outdated => entry.reported_member(),
            _ => None,
        };
        member.filter(|member| member.state.is_present())
    }
}

fn member_of(report: &Report) -> Option<NodeId> {
    let Report::Event(
        Event::MemberUp(member)
        | Event::MemberChanged(member)
        | Event::MemberDown(member)
        | Event::MemberLeft(member)
        | Event::MemberForgotten(member),
    ) = report
    else {
        return None;
    };
    Some(member.peer.id)
}
