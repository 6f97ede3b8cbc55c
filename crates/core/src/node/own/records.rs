//! The records of this member itself. Each change is published as a new version.

use std::cmp::Ordering;
use std::sync::Arc;

use bytes::Bytes;

use crate::effect::{InputError, Outbox, Warning};
use crate::membership::Peer;
use crate::node::Node;
use crate::rate_limit::TokenBucket;
use crate::records::batch::BULK_MIN;
use crate::records::table::{MergeResult, RECORDS_MAX, RECORDS_PER_OWNER_MAX};
use crate::records::{Instance, Key, MemberRecord, MemberTags, RestartPhase, Statement, Version};
use crate::time::Time;
use crate::wire::{
    OWN_VERSION_MAX, Proof, Record, RecordBody, WireError, encode_instance, encode_member, encode_statement,
    with_published_mark,
};

/// Rate limit, per second, on the changes that a member makes to its own records.
pub const OWN_CHANGES_PER_SECOND: u32 = 1_000;
/// Burst size of the rate limit [`OWN_CHANGES_PER_SECOND`].
pub const OWN_CHANGES_AT_ONCE: u32 = 20_000;

/// Imports leave this many records, and this many changes of a burst, to the member's own instances.
pub const RESERVED_FOR_OWN_INSTANCES: u32 = 2_000;

/// The latest version of this member's own records, the rate limit on changes, and what it says of itself.
#[derive(Debug)]
pub(super) struct OwnRecords {
    version: Version,
    /// The record that changed last, its version, and how many changes of the same record came directly before that
    /// one.
    last_change: Option<(Key, Version, u8)>,
    change_limit: TokenBucket,
    tags: MemberTags,
    restart: RestartPhase,
}

impl OwnRecords {
    pub(super) fn new(now: Time) -> Self {
        let change_limit = TokenBucket::new(OWN_CHANGES_PER_SECOND, OWN_CHANGES_AT_ONCE, now);
        Self { version: 0, last_change: None, change_limit, tags: MemberTags::default(), restart: RestartPhase::None }
    }

    /// Begins with the first version again, because this member has a new epoch or a new id.
    fn restart(&mut self) {
        self.version = 0;
        self.last_change = None;
    }

    /// Returns the version for a change of the record `key`, and how many changes of the same record came directly
    /// before it.
    fn next_version(&mut self, key: &Key) -> (Version, u8) {
        self.version += 1;
        let superseded = match &self.last_change {
            Some((last, before, run)) if last == key && before + 1 == self.version => run.saturating_add(1),
            _ => 0,
        };
        self.last_change = Some((key.clone(), self.version, superseded));
        (self.version, superseded)
    }
}

impl Node {
    /// Sets the tags for the first record of this member.
    pub(in crate::node) fn begin_with_tags(&mut self, tags: MemberTags) {
        self.own.records.tags = tags;
    }

    pub(in crate::node) fn repeat_leave_message(&mut self, now: Time) {
        let owner = self.owner();
        let position = self.roster.position();
        self.records.gossip.repeat_leave_message(now, owner, self.own.records.version, position);
    }

    pub(in crate::node) fn register(
        &mut self,
        now: Time,
        instance: &Arc<Instance>,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        if instance.id.is_member() {
            // An instance without an id would replace the member's own record, on which all its other records depend.
            return Err(InputError::NotAccepted("an instance without an id"));
        }
        let key = match &instance.origin {
            Some(origin) => Key::of_import(&origin.source, &instance.service, &origin.node, &instance.id),
            None if self.is_draining() && !self.has_left => return self.change_worker_notice(now, instance, out),
            None => instance.id.clone(),
        };
        self.check_own_instance(instance)
            .map_err(|_| InputError::NotAccepted("an instance that the policy forbids"))?;
        self.check_may_change(now, &key)?;
        let bytes = encode_instance(instance).map_err(|error| match error {
            WireError::TooLarge { bytes, limit, .. } => InputError::RecordTooLarge { bytes, limit },
            _ => InputError::Malformed("instance"),
        })?;
        self.put_record(now, key, bytes, out)
    }

    /// The only change of an instance during a drain. A worker goes on deciding about its keys until it leaves.
    fn change_worker_notice(&mut self, now: Time, stated: &Instance, out: &mut Outbox) -> Result<(), InputError> {
        let notice = stated.meta.get(Instance::WORKER);
        let published = self.published_instance(self.config.id, &stated.id);
        let published = published.filter(|one| one.meta.get(Instance::WORKER) != notice).ok_or(InputError::Draining)?;
        let mut changed = Arc::unwrap_or_clone(published);
        changed.meta.remove(Instance::WORKER);
        changed.meta.extend(notice.map(|notice| (Instance::WORKER.into(), Arc::clone(notice))));
        self.check_may_change(now, &stated.id)?;
        let bytes = encode_instance(&changed).map_err(|_| InputError::Draining)?;
        self.put_record(now, stated.id.clone(), bytes, out)
    }

    pub(in crate::node) fn state(
        &mut self,
        now: Time,
        statement: &Statement,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        // A statement may use the reserve: the lost link of an importer that is full must be known too.
        self.check_may_change(now, &Key::member())?;
        let bytes = encode_statement(statement).map_err(|_| InputError::Malformed("statement"))?;
        self.put_record(now, Key::of_statement(statement), bytes, out)
    }

    pub(in crate::node) fn put_record(
        &mut self,
        now: Time,
        key: Key,
        bytes: Bytes,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        let is_new = self.table.version(self.owner(), &key) == 0;
        let live = self.table.live_count(self.config.id);
        let with_imports_max = RECORDS_PER_OWNER_MAX - RESERVED_FOR_OWN_INSTANCES as usize;
        if is_new && key.imported_from().is_some() && live >= with_imports_max {
            return Err(InputError::TooManyRecords { count: live + 1, limit: with_imports_max });
        }
        if is_new && !self.table.make_room(self.config.id) {
            let (count, limit) = match live {
                RECORDS_PER_OWNER_MAX.. => (live + 1, RECORDS_PER_OWNER_MAX),
                _ => (RECORDS_MAX + 1, RECORDS_MAX),
            };
            return Err(InputError::TooManyRecords { count, limit });
        }
        self.publish_change(now, key, RecordBody::Live(bytes), out);
        self.flush(now, out);
        Ok(())
    }

    pub(in crate::node) fn withdraw(&mut self, now: Time, key: &Key, out: &mut Outbox) -> Result<(), InputError> {
        if key.is_member() || self.table.content(self.config.id, key).is_none() {
            return Err(InputError::UnknownInstance(key.clone()));
        }
        self.check_may_change(now, key)?;
        self.publish_change(now, key.clone(), RecordBody::Gone, out);
        self.flush(now, out);
        Ok(())
    }

    /// How many further records this member may publish.
    pub fn free_records(&self) -> usize {
        RECORDS_PER_OWNER_MAX.saturating_sub(self.table.live_count(self.config.id)).min(self.table.free_len())
    }

    /// The tags of this member.
    pub const fn tags(&self) -> &MemberTags {
        &self.own.records.tags
    }

    pub(in crate::node) fn set_tags(
        &mut self,
        now: Time,
        tags: MemberTags,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        if tags == self.own.records.tags && !self.has_left {
            return Ok(());
        }
        self.check_may_change(now, &Key::member())?;
        self.own.records.tags = tags;
        self.publish_self(now, false, out);
        self.flush(now, out);
        Ok(())
    }

    pub(in crate::node) fn set_restart(
        &mut self,
        now: Time,
        phase: RestartPhase,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        if self.has_left {
            return Err(InputError::HasLeft);
        }
        self.own.records.restart = phase;
        self.publish_self(now, false, out);
        self.flush(now, out);
        Ok(())
    }

    fn check_may_change(&mut self, now: Time, key: &Key) -> Result<(), InputError> {
        if self.has_left {
            return Err(InputError::HasLeft);
        }
        if key.is_of_source() && !self.own.records.change_limit.has_more_than(now, RESERVED_FOR_OWN_INSTANCES) {
            return Err(InputError::TooManyChanges { limit: OWN_CHANGES_PER_SECOND });
        }
        if !self.own.records.change_limit.take(now) {
            self.counters.own_changes_limited += 1;
            return Err(InputError::TooManyChanges { limit: OWN_CHANGES_PER_SECOND });
        }
        Ok(())
    }

    /// Prepares the table for this member's own records. The table does not contain any of them yet.
    pub(in crate::node) fn begin_records(&mut self) {
        let owner = self.owner();
        self.table.begin(owner);
        self.table.set_counted(owner.id, true);
        self.own.records.restart();
        self.begin_signed_set();
    }

    /// Publishes this member's own record: at the start, when a part of it changes, and when it leaves.
    pub(in crate::node) fn publish_self(&mut self, now: Time, has_left: bool, out: &mut Outbox) {
        let me = self.peer();
        self.own.status.begin_generation(me.generation, now);
        let record = MemberRecord {
            addr: me.addr,
            generation: me.generation,
            nonce: me.nonce,
            name: self.config.name.clone(),
            zone: self.config.zone.clone(),
            addresses: Vec::new(),
            wire: self.wire_range(),
            software: Arc::from(env!("CARGO_PKG_VERSION")),
            has_left,
            tags: self.own.records.tags.clone(),
            // The largest record has no room for both.
            restart: if has_left { RestartPhase::None } else { self.own.records.restart },
        };
        let bytes = encode_member(&record).expect("a member record of checked parts is small");
        let bytes = if self.has_published() { with_published_mark(&bytes) } else { bytes };
        self.publish_change(now, Key::member(), RecordBody::Live(bytes), out);
        self.reports.report_self(now, me, record, out);
    }

    /// Changes one of this member's own records, and publishes the next version of it.
    pub(in crate::node) fn publish_change(&mut self, now: Time, key: Key, body: RecordBody, out: &mut Outbox) {
        self.counters.own_changes += 1;
        let (record, merge) = self.next_record(now, key, body);
        self.report_change(&record, merge, out);
        self.gossip_change(now, &record.key);
    }

    /// Publishes an own record again, in a new version. The program is not told, because it knows the content already.
    pub(in crate::node) fn republish_record(&mut self, now: Time, key: Key, body: RecordBody) {
        let (record, _) = self.next_record(now, key, body);
        self.gossip_change(now, &record.key);
    }

    /// Gossips the change of an own record, at once or with the next batch. The member's own record never waits.
    fn gossip_change(&mut self, now: Time, key: &Key) {
        if key.introduces_owner() || !self.batch_of(key).holds_back(now, key) {
            self.gossip_own_record(now, key);
        }
    }

    /// Gossips the own changes that have waited, if that is due.
    pub(in crate::node) fn gossip_batch(&mut self, now: Time) {
        for key in self.records.batch.take_due(now) {
            self.gossip_own_record(now, &key);
        }
    }

    /// Gossips the newest own record again if there are many, because members may have missed them before the join.
    pub(super) fn announce_own_bulk(&mut self, now: Time) {
        let has_bulk = self.table.live_count(self.config.id) as u64 > BULK_MIN;
        if let Some((key, ..)) = self.own.records.last_change.clone()
            && has_bulk
        {
            self.gossip_own_record(now, &key);
        }
    }

    fn next_record(&mut self, now: Time, key: Key, body: RecordBody) -> (Record, MergeResult) {
        let (version, superseded) = self.own.records.next_version(&key);
        let mut record = Record { owner: self.owner(), key, version, superseded, body, proof: Proof::default() };
        self.sign_record(&mut record);
        let merge = self.table.merge(&record, now);
        self.note_record(record.owner.id, &record.key);
        debug_assert!(matches!(merge, MergeResult::New { .. }), "room was made, and the version is the next");
        (record, merge)
    }

    /// Handles the highest version that another member knows of this one. If this member never published it, it may be
    /// from a forged withdrawal whose tombstone has expired. The others refuse lower versions, so this member skips it.
    pub(in crate::node) fn on_own_version(&mut self, now: Time, version: Version, out: &mut Outbox) {
        if version > self.own.records.version && !self.is_strict() {
            let owner = self.owner();
            let key = Key::member();
            let body = RecordBody::Gone;
            self.on_own_record(now, &Record { owner, key, version, superseded: 0, body, proof: Proof::default() }, out);
        }
    }

    /// Handles a record that names this member as its owner. Usually this member has published it, or another start of
    /// this id. But it may also come from a process that runs on a copy of this member's data directory and was started
    /// in the same second. Then this member publishes its own record again, with a larger version, which replaces the
    /// record of the copy everywhere.
    pub(in crate::node) fn on_own_record(&mut self, now: Time, record: &Record, out: &mut Outbox) {
        let me = self.peer();
        if record.owner.epoch < me.epoch() {
            self.counters.records_of_old_epochs += 1;
            return;
        }
        if let Some(said) = self.decode_member_record(record) {
            let rival = Peer { id: me.id, addr: said.addr, generation: said.generation, nonce: said.nonce };
            self.on_rival(now, &rival, false, out);
        }
        if record.owner != self.owner() || self.has_left {
            return;
        }
        if record.version > OWN_VERSION_MAX {
            self.warn(now, me.addr, Warning::ForgedRecord { version: record.version }, out);
            self.replace_rival(now, &me, out);
            return;
        }
        let ours = self.table.body(record.owner, &record.key).map(|((version, _), body, _)| (version, body.to_owned()));
        let is_ours = ours.as_ref().is_some_and(|(version, body)| match record.version.cmp(version) {
            Ordering::Less => true,
            Ordering::Equal => matches!(record.body, RecordBody::Large { .. }) || *body == record.body,
            Ordering::Greater => false,
        });
        if !is_ours && self.own.records.change_limit.take(now) {
            self.own.records.version = self.own.records.version.max(record.version);
            // The skipped versions do not exist. If they counted as missing, all members would ask for them for ever.
            self.table.complete(record.owner, self.own.records.version);
            let body = ours.map_or(RecordBody::Gone, |(_, body)| body);
            self.publish_change(now, record.key.clone(), body, out);
        }
    }
}
