//! Counters of a node: what has happened to it since its start.

use crate::counters;
use crate::declared_counter::LabeledFamily;

counters! {
    /// What a node has counted since its start.
    #[derive(serde::Serialize)]
    pub struct Counters(u64) {
        /// Gossip datagrams received.
        datagrams_received => Counter,
        /// Gossip datagrams sent.
        datagrams_sent => Counter,
        /// Bytes of gossip datagrams received.
        received_bytes => Counter,
        /// Bytes of gossip datagrams sent.
        sent_bytes => Counter,
        /// Datagrams that could not be decoded.
        malformed => Series(&DATAGRAMS_DROPPED, "malformed"),
        /// Datagrams of another cluster.
        other_cluster => Series(&DATAGRAMS_DROPPED, "other_cluster"),
        /// Datagrams of a wire version that this member does not speak, and Hellos of members that are too old.
        other_version => Series(&DATAGRAMS_DROPPED, "other_version"),
        /// Datagrams from unknown members.
        unknown_senders => Series(&DATAGRAMS_DROPPED, "unknown_sender"),
        /// Datagrams received that this member had sent itself.
        echoes => Series(&DATAGRAMS_DROPPED, "echo"),
        /// Sections of a newer wire version; skipped.
        unknown_sections => Counter,
        /// Refusals received.
        refusals_received => Counter,
        /// Refusals sent.
        refusals_sent => Counter,
        /// Refusals not sent, because of the rate limit.
        refusals_limited => Limit("refusals", Harmless),
        /// Warnings not reported, because the same one about the same sender was reported less than a minute ago, or
        /// because there were too many senders.
        warnings_limited => Limit("warnings", Harmless),
        /// Hellos sent.
        hellos_sent => Counter,
        /// Hellos received.
        hellos_received => Counter,
        /// Hellos not answered, because of the rate limit.
        hellos_limited => Limit("hellos", Harmless),
        /// Answers to this member's hellos.
        hellos_answered => Counter,
        /// Answers to a hello that was not sent, or too late.
        hello_answers_unexpected => Counter,
        /// Addresses to which this member sent no Hello, because it was asking too many others.
        contacts_limited => Limit("contacts", Harmless),
        /// Records of this member that changed.
        own_changes => Counter,
        /// Changes of this member's own records that were refused, because of the rate limit.
        own_changes_limited => Limit("own_changes", Harmless),
        /// Records received as rumors, new ones and known ones.
        rumors_received => Counter,
        /// Rumors received that were new here.
        rumors_new => Counter,
        /// Records sent as rumors: one per record and datagram.
        rumors_sent => Counter,
        /// Rumors that this member passed on but will not repeat, because it remembers too many others.
        rumors_limited => Limit("rumors", Harmless),
        /// Records dropped, because they belong to an earlier start of their owner.
        records_of_old_epochs => Series(&RECORDS_DROPPED, "old_epoch"),
        /// Records dropped, because their owner has left or was forgotten.
        records_of_gone_owners => Series(&RECORDS_DROPPED, "owner_gone"),
        /// Orphan records: their owner was not known yet.
        orphan_records => Counter,
        /// Orphan records dropped, because there were too many.
        orphan_records_limited => Limit("orphan_records", Harmless),
        /// Records dropped, because their owner or the cluster has too many.
        records_limited => Limit("records", Reported),
        /// Records dropped, because their owner changes them faster than the rate limit. Anti-entropy brings their
        /// latest versions later.
        changes_limited => Limit("changes", Harmless),
        /// Members not added to the member list, because it is full.
        members_limited => Limit("members", Reported),
        /// Leave messages of unknown members that were dropped, because this member keeps too many leave messages
        /// already.
        leave_messages_limited => Limit("leave_messages", Harmless),
        /// Tombstones deleted before they expired, because there were too many. Each marks a member that is gone for
        /// good.
        tombstones_limited => Limit("tombstones", Harmless),
        /// Large records fetched over a stream.
        bodies_fetched => Counter,
        /// Large records not fetched; anti-entropy brings them.
        bodies_failed => Counter,
        /// Large records not fetched immediately, because too many requests were open.
        bodies_limited => Limit("bodies", Harmless),
        /// Canary records of this member, which measure propagation.
        canaries_sent => Counter,
        /// Canaries of other members that were ignored, because too many members sent canaries, or one member sent them
        /// too fast.
        canaries_limited => Limit("canaries", Harmless),
        /// Anti-entropy exchanges, started because a difference or gap lasted.
        anti_entropy_exchanges => Counter,
        /// Anti-entropy exchanges that failed; they are tried again.
        anti_entropy_exchanges_failed => Counter,
        /// Records that anti-entropy brought.
        anti_entropy_records => Counter,
        /// Bytes of requests sent over streams.
        stream_request_bytes => Counter,
        /// Bytes of responses sent over streams.
        stream_response_bytes => Counter,
        /// Malformed requests received over streams.
        stream_malformed => Counter,
        /// Fingerprints received that were equal to those of this member, so both members know the same.
        fingerprints_equal => Series(&FINGERPRINTS_RECEIVED, "equal"),
        /// Fingerprints received that differed from those of this member, so one of the two members misses something.
        fingerprints_different => Series(&FINGERPRINTS_RECEIVED, "different"),
        /// Times this member was wrongly declared dead and began a new generation.
        renewals => Counter,
        /// Times that others took this member to be gone, and it began no new generation because of the rate limit.
        renewals_limited => Limit("renewals", Harmless),
        /// Drain notices sent; receivers confirm them.
        notices_sent => Counter,
        /// Drain notices sent again, because no receipt came.
        notices_repeated => Counter,
        /// Receipts for this member's drain notices.
        receipts_received => Counter,
        /// Receipts that came twice, or too late.
        receipts_unexpected => Counter,
        /// Drain notices received from other members.
        notices_received => Counter,
        /// Drain notices unconfirmed: a record was missing.
        notices_unconfirmed => Counter,
        /// Times this member's address changed.
        address_changes => Counter,
        /// Times others knew a later start of this member than its own.
        epochs_taken => Counter,
        /// Times this member took a new id, because its own was in use elsewhere.
        new_ids => Counter,
        /// Times that this member did not take a new id at once, because of the rate limit.
        new_ids_limited => Limit("new_ids", Harmless),
        /// Members that this member marked as down.
        members_down => Series(&MEMBER_CHANGES, "down"),
        /// Members that became unreachable, as this member or another one published.
        members_unreachable => Series(&MEMBER_CHANGES, "unreachable"),
        /// Members that were unreachable and became reachable again.
        members_recovered => Series(&MEMBER_CHANGES, "reachable"),
        /// Status updates that this member published.
        status_updates_published => Counter,
        /// Status updates received, new and known ones.
        status_updates_received => Counter,
        /// Status updates sent, counted per update and datagram.
        status_updates_sent => Counter,
        /// Status updates not believed: too few confirmations.
        status_updates_disputed => Counter,
        /// Status updates ignored, because too many were disputed at once.
        disputes_limited => Limit("disputes", Harmless),
        /// Times that status updates had to wait, because of the rate limit on failure traffic.
        status_updates_limited => Limit("status_updates", Harmless),
        /// Times that others suspected this member, wrongly.
        suspected => Counter,
        /// Suspicions against this member that it refuted.
        refutations => Counter,
        /// Requests of operators to forget a member that were refused, because too many members were being forgotten.
        forgets_limited => Limit("forgets", Harmless),
        /// Answers that the port of a member is closed (ICMP), or has another process.
        ports_closed => Counter,
        /// Connections to members that were closed or refused; each causes a probe at most.
        doubts => Counter,
        /// Signs that a member may be dead which caused no probe, because there were too many.
        doubts_limited => Limit("doubts", Harmless),
        /// Messages of SWIM received: probes, their answers and gossip.
        swim_messages_received => Counter,
        /// Messages of SWIM dropped, because they name a wrong sender or receiver.
        swim_messages_dropped => Counter,
        /// Confirmations begun because SWIM suspects a reachable member.
        swim_confirmations => Counter,
        /// Heartbeats sent to the member that observes this one.
        heartbeats_sent => Counter,
        /// Probes sent: direct and indirect probes.
        probes_sent => Counter,
        /// Probes that were answered.
        probes_answered => Counter,
        /// Times that a member answered neither a probe nor its retries.
        probes_failed => Counter,
        /// Suspicions raised by this member.
        suspicions => Counter,
        /// Suspicions that ended because the suspect is reachable.
        suspicions_cleared => Series(&SUSPICIONS_UNCONFIRMED, "cleared"),
        /// Suspicions that ended without a result, because too few other members reported.
        suspicions_undecided => Series(&SUSPICIONS_UNCONFIRMED, "undecided"),
        /// Suspicions raised by this member that were checked anew, because the suspect answered some probes.
        suspicions_restarted => Counter,
        /// Suspicions not raised: poor local health.
        suspicions_withheld => Counter,
        /// Suspicions not begun, because too many were open or the rate limit on failure traffic was used up.
        suspicions_limited => Limit("suspicions", Harmless),
        /// Requests of other members to probe a suspect.
        indirect_probes_received => Counter,
        /// Requests to probe a suspect that were not answered, because there were too many or this member was in poor
        /// health.
        indirect_probes_limited => Limit("indirect_probes", Harmless),
        /// Reports of other members on this member's suspects.
        indirect_probe_reports_received => Counter,
        /// Suspicions raised by this member that a quorum confirmed.
        suspicions_confirmed => Counter,
        /// Times that this process stalled so long that its probes did not count.
        stalls => Counter,
        /// Host probes that were due: TCP connections to the host of a silent member.
        host_probes => Counter,
        /// Host probes that were accepted, so that the member got more time.
        host_probes_answered => Counter,
        /// Times that this member became isolated.
        isolations => Counter,
        /// Members that left the cluster.
        members_left => Series(&MEMBER_CHANGES, "left"),
        /// Planned restarts of other members that ended with their instances registered again.
        restarts_completed => Series(&MEMBER_RESTARTS, "completed"),
        /// Planned restarts of other members that took longer than they had announced.
        restarts_timed_out => Series(&MEMBER_RESTARTS, "timed_out"),
        /// Values that this member has set or removed.
        value_changes => Counter,
        /// Messages that this member has published.
        messages_published => Counter,
        /// Messages that were ready for subscribers, the own ones too.
        messages_delivered => Counter,
        /// New messages that did not come along the tree, but were fetched.
        messages_fetched => Counter,
        /// Messages that arrived again.
        messages_repeated => Counter,
        /// Messages that were not taken or not passed on, because there were too many.
        messages_limited => Limit("messages", Reported),
        /// Times that messages of a sender were given up, and subscribers were told.
        message_gaps => Counter,
        /// Queries that this member has asked.
        queries_asked => Counter,
        /// Queries that this member was asked.
        queries_received => Counter,
        /// Queries that this member has refused, because there were too many.
        queries_limited => Limit("queries", Reported),
        /// Members that had not answered a query at its deadline.
        answers_timed_out => Counter,
        /// Datagrams sent for messages and queries.
        messaging_datagrams_sent => Counter,
        /// Datagrams for messages and queries that were dropped unread, because there were too many.
        messaging_datagrams_limited => Limit("messaging_datagrams", Harmless),
        /// Internal errors: each is a bug.
        bugs => Counter,
    }
}

const DATAGRAMS_DROPPED: LabeledFamily =
    LabeledFamily::counters("tidings_datagrams_dropped", "why", "Gossip datagrams that were not accepted.");
const RECORDS_DROPPED: LabeledFamily = LabeledFamily::counters(
    "tidings_records_dropped",
    "why",
    "Records dropped: from an earlier start of their owner, or from an owner that left.",
);
const FINGERPRINTS_RECEIVED: LabeledFamily = LabeledFamily::counters(
    "tidings_fingerprints_received",
    "result",
    "Fingerprints received of other members' views, by whether they equal that of this member's view.",
);
const MEMBER_CHANGES: LabeledFamily =
    LabeledFamily::counters("tidings_member_changes", "to", "Changes of other members' states that this one saw.");
const SUSPICIONS_UNCONFIRMED: LabeledFamily = LabeledFamily::counters(
    "tidings_suspicions_unconfirmed",
    "why",
    "Suspicions raised by this member that ended unconfirmed: others reach the suspect, or too few answered.",
);
const MEMBER_RESTARTS: LabeledFamily = LabeledFamily::counters(
    "tidings_member_restarts",
    "result",
    "Planned restarts of other members, during which this one kept their instances.",
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_counter_is_listed_by_name() {
        let counters = Counters { renewals: 3, ..Counters::default() };
        assert_eq!(counters.each().find(|(name, _)| *name == "renewals"), Some(("renewals", 3)));
    }
}
