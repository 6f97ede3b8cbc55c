//! What a picker must know of a call.

use std::time::Duration;

use super::InstanceRef;
use super::hash::key_hash;
use tidings_core::view::ServiceInstance;

/// Options and state of one call: its key, its deadline, whether it may be made twice, and which instances it has
/// tried.
///
/// ```
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let cluster = tidings::test_cluster::TestCluster::start(["shop", "a", "b"]).await?;
/// # for name in ["a", "b"] {
/// #     let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
/// #     cluster.member(name).register_listener("payments", &listener).await?.keep();
/// # }
/// # cluster.settle().await?;
/// # let registry = cluster.member("shop").clone();
/// use tidings::select::shard::Shards;
/// use tidings::select::{Call, InstanceRef, Selector};
///
/// // All calls for this customer go to the instance that owns the key.
/// let shards = Shards::of(&*registry.lookup("payments")?, &Selector::new());
/// for _ in 0..20 {
///     let pick = registry.service("payments").pick_for(&Call::by_key(b"customer-4711"))?;
///     assert_eq!(Some(&InstanceRef::of(pick.offered())), shards.assign(b"customer-4711"));
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Default, Debug)]
pub struct Call {
    key: Option<u64>,
    /// Whether only the owner of `key` may get the call, or without a key only the instance `to`.
    is_exclusive: bool,
    to: Option<u64>,
    is_idempotent: bool,
    within: Option<Duration>,
    tried: [u64; Call::TRIES_MAX],
    tries: usize,
}

impl Call {
    /// Maximum number of instances that one call can try.
    pub const TRIES_MAX: usize = 8;

    /// A call without a key. Any instance may get it.
    pub fn new() -> Self {
        Self::default()
    }

    /// A call with a key. It prefers the instance that owns the key in [`Shards`](super::shard::Shards), whatever the
    /// caller's zone or subset. If that instance is silent, fails for many keys, or the call has tried it, the key's
    /// next owner gets it. That suits a cache; for workers, see [`to_owner`](Self::to_owner).
    ///
    /// A balancer that the program has set decides instead, within [near zones](super::Selector::near) and the subset.
    /// If that balancer does not choose by key, the picker logs a warning.
    pub fn by_key(key: &[u8]) -> Self {
        Self { key: Some(key_hash(key)), ..Self::default() }
    }

    /// A call that only the owner of the key may get: the worker to which [`KeyWatch`](super::shard::KeyWatch) gives
    /// it. Failures, the balancer and preferences change nothing. Of several replicas, the first that is not silent
    /// gets it.
    ///
    /// The call fails while the key waits for a silent worker, and while the workers have no majority. With a deadline
    /// it waits for an owner first.
    pub fn to_owner(key: &[u8]) -> Self {
        Self { is_exclusive: true, ..Self::by_key(key) }
    }

    /// A call that only this instance may get, such as a write to one of the [replicas](super::shard::Replicas). The
    /// instance may be starting or draining. If it is gone, unreachable or failing its check, the call fails.
    pub fn only_to(instance: &ServiceInstance) -> Self {
        Self { is_exclusive: true, to: Some(InstanceRef::of(instance).token()), ..Self::default() }
    }

    /// Prefers the instance with this [token](super::InstanceRef::token). If that instance cannot take the call, or
    /// [keeps failing](super::Picker#preferences), the balancer chooses.
    /// This makes sessions sticky: give the token of the [pick](super::Pick::token) to the client,
    /// and pass it here when the client calls again. The instance must be one of the picker's
    /// [candidates](super::Picker::candidates), so a preference for zones comes first.
    #[must_use]
    pub fn to(mut self, token: u64) -> Self {
        self.to = Some(token);
        self
    }

    /// Marks the call as safe to make twice. A try that failed or timed out is then repeated at another instance,
    /// although the first one may have done the work. So is an open try whose member becomes unreachable. Other calls
    /// are repeated only if the first instance certainly did nothing.
    ///
    /// Over HTTP and gRPC, the body must fit into `select::http::REPEATED_BODY_MAX`.
    #[must_use]
    pub fn idempotent(self) -> Self {
        Self { is_idempotent: true, ..self }
    }

    #[cfg(feature = "http")]
    pub(super) fn with_idempotent(self, is_idempotent: bool) -> Self {
        Self { is_idempotent, ..self }
    }

    /// Sets a deadline for this call. It replaces the deadline of [`Failover`](super::failover::Failover).
    #[must_use]
    pub fn within(self, time: Duration) -> Self {
        Self { within: Some(time), ..self }
    }

    /// Sets the deadline, unless the call has an earlier one.
    #[cfg(any(feature = "reqwest", feature = "tonic"))]
    pub(super) fn within_at_most(self, time: Duration) -> Self {
        let earlier = self.within.map_or(time, |own| own.min(time));
        self.within(earlier)
    }

    /// The token of the instance that should get the call.
    pub(super) fn preferred(&self) -> Option<u64> {
        self.to
    }

    pub(super) const fn is_exclusive(&self) -> bool {
        self.is_exclusive
    }

    pub(super) fn deadline(&self) -> Option<Duration> {
        self.within
    }

    /// Whether the call is safe to make twice.
    pub fn is_idempotent(&self) -> bool {
        self.is_idempotent
    }

    /// The hash of the call's key; `None` without a key.
    pub fn key_hash(&self) -> Option<u64> {
        self.key
    }

    /// Notes that the call has tried the instance with this token, so that it does not get the call again. Only the
    /// first [`Self::TRIES_MAX`] instances are remembered.
    pub fn note_tried(&mut self, token: u64) {
        if let Some(slot) = self.tried.get_mut(self.tries) {
            *slot = token;
        }
        self.tries += 1;
    }

    /// Forgets which instances the call has tried, so that each can be chosen again.
    pub(super) fn forget_tried(&mut self) {
        self.tries = 0;
    }

    /// How many instances the call has tried, each of them once. If the call waits because no instance accepts it, the
    /// count starts again at 0.
    pub fn tries(&self) -> usize {
        self.tries
    }

    pub(super) fn has_tried(&self, token: u64) -> bool {
        self.tried[..self.tries.min(Self::TRIES_MAX)].contains(&token)
    }
}

/// A call without a key or any other option.
pub(super) static ANY_CALL: Call = Call {
    key: None,
    is_exclusive: false,
    to: None,
    is_idempotent: false,
    within: None,
    tried: [0; Call::TRIES_MAX],
    tries: 0,
};
