//! Counters of a seal.

macro_rules! seal_stats {
    ($($(#[$doc:meta])+ $name:ident => $told:literal,)+) => {
        /// Counters of a [`Seal`](super::Seal) since the start, and the sizes of its tables.
        #[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
        #[non_exhaustive]
        pub struct SealStats {
            $($(#[$doc])+ pub $name: u64,)+
        }

        impl SealStats {
            /// Returns every metric with its name.
            pub fn each(&self) -> impl Iterator<Item = (&'static str, u64)> + use<> {
                [$(($told, self.$name)),+].into_iter()
            }
        }
    };
}

seal_stats! {
    /// Datagrams sealed.
    sealed => "seal_sealed",
    /// Datagrams sent in clear although this member has a key; see [`Plaintext`](super::Plaintext).
    sent_clear => "seal_sent_clear",
    /// Datagrams that were not sent because they could not be sealed safely; each is a bug, see
    /// [`SealError`](super::SealError).
    not_sealed => "seal_not_sealed",
    /// Sealed datagrams that were opened.
    opened => "seal_opened",
    /// Opened datagrams that were sealed with a key of the ring other than the one that this member uses.
    opened_other_key => "seal_opened_other_key",
    /// Datagrams accepted in clear although this member has a key; see [`Plaintext`](super::Plaintext).
    opened_clear => "seal_opened_clear",
    /// Datagrams in clear that were refused.
    refused_clear => "seal_refused_clear",
    /// Datagrams refused because this member does not have the key that they name.
    refused_unknown_key => "seal_refused_unknown_key",
    /// Datagrams refused because they did not open: forged, changed, or sealed for another start or another cluster.
    refused_forged => "seal_refused_forged",
    /// Datagrams dropped because they were received before, or are too old to tell whether they were.
    refused_repeats => "seal_refused_replays",
    /// Datagrams dropped because they are too short or too long.
    refused_malformed => "seal_refused_malformed",
    /// Refusals that this member sent because it has no key in common with the sender of a datagram.
    refusals_sent => "seal_refusals_sent",
    /// Refusals that this member did not send because of their rate limit.
    refusals_limited => "seal_refusals_limited",
    /// Senders that have a session now. A session contains the sender's key and the counters of its latest datagrams.
    sessions => "seal_sessions",
    /// Starts of members that have no session, and of which only the newest counter is remembered now.
    other_starts => "seal_other_starts",
    /// Senders that were forgotten to make room for others.
    sessions_evicted => "seal_sessions_evicted",
}
