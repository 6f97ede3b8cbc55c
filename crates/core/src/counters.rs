//! Counters of a node: what has happened to it since its start.

macro_rules! counters {
    ($($(#[$doc:meta])+ $name:ident,)+) => {
        /// What a node has counted since its start.
        #[derive(Clone, Copy, PartialEq, Eq, Default, Debug, serde::Serialize)]
        #[non_exhaustive]
        pub struct Counters {
            $($(#[$doc])+ pub $name: u64,)+
        }

        impl Counters {
            /// Every counter's name and value, in the order in which they are declared.
            pub fn each(&self) -> impl Iterator<Item = (&'static str, u64)> {
                [$((stringify!($name), self.$name)),+].into_iter()
            }

            /// Adds the values of other counters, such as those of the detector.
            pub(crate) const fn add(&mut self, other: &Self) {
                $(self.$name += other.$name;)+
            }
        }
    };
}

counters! {
    /// Datagrams received.
    datagrams_received,
    /// Datagrams sent.
    datagrams_sent,
    /// Bytes of the datagrams received.
    received_bytes,
    /// Bytes of the datagrams sent.
    sent_bytes,
    /// Datagrams that could not be decoded.
    malformed,
    /// Datagrams of another cluster.
    other_cluster,
    /// Datagrams of a wire version that this member does not speak, and Hellos of members that are too old.
    other_version,
    /// Datagrams from unknown members.
    unknown_senders,
    /// Datagrams received that this member had sent itself.
    echoes,
    /// Sections of received datagrams that have an unknown tag. This member skips them.
    unknown_sections,
    /// Refusals received. A refusal says why another process did not accept a datagram of this member.
    refusals_received,
    /// Refusals sent. A refusal tells a sender why this member did not accept its datagram.
    refusals_sent,
    /// Refusals not sent, because of the rate limit.
    refusals_limited,
    /// Warnings not reported, because the same one about the same sender was reported less than a minute ago, or
    /// because there were too many senders.
    warnings_limited,
    /// Hellos sent. A Hello asks the process at an address for its identity.
    hellos_sent,
    /// Hellos received. Each asks for the identity of this member.
    hellos_received,
    /// Hellos not answered, because of the rate limit.
    hellos_limited,
    /// Answers received to this member's Hellos.
    hellos_answered,
    /// Answers to a Hello that this member did not send, or that came too late.
    hello_answers_unexpected,
    /// Addresses to which this member sent no Hello, because it was asking too many others.
    contacts_limited,
    /// Changes of this member's own records.
    own_changes,
    /// Changes of this member's own records that were refused, because of the rate limit.
    own_changes_limited,
    /// Records received as rumors, including those that this member already had.
    rumors_received,
    /// Records received as rumors that were new to this member.
    rumors_new,
    /// Records sent as rumors. A record counts once for each datagram.
    rumors_sent,
    /// Rumors that this member passed on but will not repeat, because it remembers too many others.
    rumors_limited,
    /// Records dropped, because they belong to an earlier start of their owner.
    records_of_old_epochs,
    /// Records dropped, because their owner has left or was forgotten.
    records_of_gone_owners,
    /// Orphan records received. Their owner is not known yet, so this member keeps them for a while.
    orphan_records,
    /// Orphan records dropped, because there were too many.
    orphan_records_limited,
    /// Records dropped, because their owner or the cluster has too many.
    records_limited,
    /// Records dropped, because their owner changes them faster than the rate limit. Anti-entropy brings their latest
    /// versions later.
    changes_limited,
    /// Members not added to the member list, because it is full.
    members_limited,
    /// Leave messages of unknown members that were dropped, because this member keeps too many leave messages already.
    leave_messages_limited,
    /// Tombstones deleted before they expired, because there were too many. Each marks a member that is gone for good.
    tombstones_limited,
    /// Large records fetched over a stream.
    bodies_fetched,
    /// Large records that could not be fetched over a stream. Anti-entropy brings them later.
    bodies_failed,
    /// Large records not fetched immediately, because too many requests were open.
    bodies_limited,
    /// Canaries made by this member, to measure how long gossip takes.
    canaries_sent,
    /// Canaries of other members that were ignored, because too many members sent canaries, or one member sent them too
    /// fast.
    canaries_limited,
    /// Rounds of anti-entropy begun with another member.
    anti_entropy_exchanges,
    /// Rounds of anti-entropy that failed. They are tried again later.
    anti_entropy_exchanges_failed,
    /// New records received through anti-entropy.
    anti_entropy_records,
    /// Bytes of the requests sent over streams.
    stream_request_bytes,
    /// Bytes of the answers sent over streams.
    stream_response_bytes,
    /// Requests and answers over streams that could not be decoded.
    stream_malformed,
    /// Fingerprints received that were equal to those of this member, so both members know the same.
    fingerprints_equal,
    /// Fingerprints received that differed from those of this member, so one of the two members misses something.
    fingerprints_different,
    /// Times that others took this member to be gone although it lived, so that it began a new generation.
    renewals,
    /// Times that others took this member to be gone, and it began no new generation because of the rate limit.
    renewals_limited,
    /// Notices sent. A notice carries own records to one member, which confirms them.
    notices_sent,
    /// Notices sent again, because no receipt came.
    notices_repeated,
    /// Receipts for this member's notices.
    receipts_received,
    /// Receipts that this member did not wait for: duplicates, or late ones.
    receipts_unexpected,
    /// Notices received from other members, which this member confirms.
    notices_received,
    /// Notices received and not confirmed yet, because one of their records is missing here.
    notices_unconfirmed,
    /// Times that the address of this member changed.
    address_changes,
    /// Times that others knew a later start of this member, so that it took a larger epoch.
    epochs_taken,
    /// Times that this member took a new id, because another process used the old one or claimed it with too large an
    /// epoch.
    new_ids,
    /// Times that this member did not take a new id at once, because of the rate limit.
    new_ids_limited,
    /// Members that this member marked as down.
    members_down,
    /// Members that became unreachable, as this member or another one published.
    members_unreachable,
    /// Members that were unreachable and became reachable again.
    members_recovered,
    /// Status updates that this member published about others.
    status_updates_published,
    /// Status updates received, including those that this member already had.
    status_updates_received,
    /// Status updates sent. An update counts once for each datagram.
    status_updates_sent,
    /// Status updates not believed, because too few members confirmed them and this member reached the subject.
    status_updates_disputed,
    /// Status updates ignored, because too many were disputed at once.
    disputes_limited,
    /// Times that status updates had to wait, because of the rate limit on failure traffic.
    status_updates_limited,
    /// Times that others reported this member as unreachable.
    suspected,
    /// Times that this member refuted a report that it is unreachable.
    refutations,
    /// Requests of operators to forget a member that were refused, because too many members were being forgotten.
    forgets_limited,
    /// Answers of hosts that no process has the port of a member.
    ports_closed,
    /// Signs that a member may be dead, such as a closed connection. Each causes a probe at most.
    doubts,
    /// Signs that a member may be dead which caused no probe, because there were too many.
    doubts_limited,
    /// Messages of SWIM that were received: probes, indirect probes, their answers, and gossip.
    swim_messages_received,
    /// Messages of SWIM that were dropped, because they name another sender or make no sense to foca.
    swim_messages_dropped,
    /// Confirmations begun because SWIM suspects a member that the view holds as reachable.
    swim_confirmations,
    /// Heartbeats sent to the member that observes this one.
    heartbeats_sent,
    /// Probes sent, of every kind.
    probes_sent,
    /// Probes that were answered.
    probes_answered,
    /// Attempts to reach a member in which no probe was answered.
    probes_failed,
    /// Suspicions begun: other members were asked to probe a suspect.
    suspicions,
    /// Suspicions that ended because the suspect is reachable.
    suspicions_cleared,
    /// Suspicions that ended without a result, because too few other members reported.
    suspicions_undecided,
    /// Suspicions started again, because the suspect answered some probes: its silence had ended, or its link is lossy.
    suspicions_restarted,
    /// Suspicions not begun, because this member was itself in poor health or had just been wrong about a suspect.
    suspicions_withheld,
    /// Suspicions not begun, because too many were open or the rate limit on failure traffic was used up.
    suspicions_limited,
    /// Requests to probe a suspect, received from other members.
    indirect_probes_received,
    /// Requests to probe a suspect that were not answered, because there were too many or this member was in poor
    /// health.
    indirect_probes_limited,
    /// Reports about a suspect, received from the members that were asked to probe it.
    indirect_probe_reports_received,
    /// Suspicions that a quorum confirmed.
    suspicions_confirmed,
    /// Times that this process stalled for so long that its open probes did not count.
    stalls,
    /// TCP connections that the detector asked for, to see whether the host of a silent member runs.
    host_probes,
    /// Such connections that were accepted, so that the member got the time `process_pause`.
    host_probes_answered,
    /// Times that no other member answered this one any more.
    isolations,
    /// Members that left the cluster.
    members_left,
    /// Planned restarts of other members that ended with their instances registered again.
    restarts_completed,
    /// Planned restarts of other members that took longer than they had announced.
    restarts_timed_out,
    /// Values that this member has set or removed.
    value_changes,
    /// Messages that this member has published.
    messages_published,
    /// Messages that were given to the program in order, the own ones too.
    messages_delivered,
    /// New messages that did not come along the tree, but were fetched.
    messages_fetched,
    /// Messages that arrived again.
    messages_repeated,
    /// Messages that were not taken or not passed on, because there were too many.
    messages_limited,
    /// Times that messages of a sender were given up.
    message_gaps,
    /// Queries that this member has asked.
    queries_asked,
    /// Queries that this member was asked.
    queries_received,
    /// Queries that this member has refused, because there were too many.
    queries_limited,
    /// Members that had not answered a query at its deadline.
    answers_timed_out,
    /// Datagrams sent for messages and queries.
    messaging_datagrams_sent,
    /// Datagrams for messages and queries that were dropped unread, because there were too many.
    messaging_datagrams_limited,
    /// Internal errors. Each is a bug.
    bugs,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_counter_is_listed_by_name() {
        let counters = Counters { renewals: 3, ..Counters::default() };
        assert_eq!(counters.each().find(|(name, _)| *name == "renewals"), Some(("renewals", 3)));
    }
}
