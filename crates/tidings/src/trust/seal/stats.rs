//! Counters of a seal.

use tidings_core::counters;
use tidings_core::declared_counter::LabeledFamily;

counters! {
    /// What the seal has counted since its start, and what it holds now.
    pub struct SealStats(u64) {
        /// Datagrams sealed.
        sealed: "seal_sealed" => Counter,
        /// Datagrams sent in clear though there is a key.
        sent_clear: "seal_sent_clear" => Counter,
        /// Datagrams not sent: a nonce would repeat, a bug.
        not_sealed: "seal_not_sealed" => Counter,
        /// Datagrams opened.
        opened: "seal_opened" => Counter,
        /// Datagrams opened with a key not used to seal.
        opened_other_key: "seal_opened_other_key" => Counter,
        /// Datagrams accepted in clear though there is a key.
        opened_clear: "seal_opened_clear" => Counter,
        /// Datagrams in clear that were refused.
        refused_clear: "seal_refused_clear" => Series(&SEAL_REFUSED, "clear"),
        /// Datagrams refused because this member does not have the key that they name.
        refused_unknown_key: "seal_refused_unknown_key" => Series(&SEAL_REFUSED, "unknown_key"),
        /// Datagrams refused because they did not open: forged, changed, or sealed for another start or another
        /// cluster.
        refused_forged: "seal_refused_forged" => Series(&SEAL_REFUSED, "forged"),
        /// Datagrams dropped because they were received before, or are too old to tell whether they were.
        refused_repeats: "seal_refused_replays" => Series(&SEAL_REFUSED, "replay"),
        /// Datagrams dropped because they are too short or too long.
        refused_malformed: "seal_refused_malformed" => Series(&SEAL_REFUSED, "malformed"),
        /// Refusals for a wrong key sent.
        refusals_sent: "seal_refusals_sent" => Counter,
        /// Refusals that this member did not send because of their rate limit.
        refusals_limited: "seal_refusals_limited" => Limit("seal_refusals", Harmless),
        /// Senders whose keys and windows are remembered.
        sessions: "seal_sessions" => Gauge,
        /// Other starts whose newest counter is remembered.
        other_starts: "seal_other_starts" => Gauge,
        /// Senders forgotten to make room.
        sessions_evicted: "seal_sessions_evicted" => Counter,
    }
}

const SEAL_REFUSED: LabeledFamily =
    LabeledFamily::counters("tidings_seal_refused", "why", "Datagrams that the seal refused.");
