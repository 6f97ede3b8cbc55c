//! Divides keys, such as the names of jobs, among the instances of a service, without a leader.
//!
//! Every member computes the owner of a key from the instances in its view, by weighted rendezvous hashing. This needs
//! no message, no lock and no leader. If an instance goes, only its own keys move.
//!
//! **A key can have two owners for a while.** Views become equal soon, but not at once. While gossip spreads, or as
//! long as the cluster is partitioned, two instances can own the same key, or none. If two owners can do harm, the
//! system that stores their results must refuse one of them. [`Shards::fence`] is made for this: store the fence with
//! the data, and refuse a writer with another fence until the fences of both owners are equal. The fence shows whether
//! two members saw the same instances. It does not show which of them saw the newer ones.
//!
//! ```
//! # use std::{net::SocketAddr, sync::Arc};
//! # use tidings_core::{effect::Event, membership::*, records::Instance, view::View};
//! use tidings::select::Selector;
//! use tidings::select::shard::{OwnedKeys, Shards};
//!
//! # let addr = SocketAddr::from(([127, 0, 0, 1], 80));
//! # let mut view = View::new();
//! # for id in [1, 2] {
//! #     let peer = Peer { id: NodeId(id), addr, generation: Generation::first(1), nonce: 1 };
//! #     let member = Member::new(peer, format!("m{id}"));
//! #     view.apply(&Event::MemberUp(Arc::new(member)));
//! #     let instance = Arc::new(Instance::new("jobs", addr)?.with_id("worker"));
//! #     view.apply(&Event::ServiceUp { owner: NodeId(id), instance });
//! # }
//! # view.publish();
//! # view.set_ready();
//! # let service = view.reader().lookup("jobs")?;
//! # let me = NodeId(1);
//! // `me` is `registry.id()`. `service` comes from a lookup, or from each change of a watch.
//! let mut owned = OwnedKeys::new(me, ["invoices", "reminders", "backup"]);
//! let moved = owned.update(&Shards::of(&service, &Selector::new()));
//! for key in &moved.gained {
//!     println!("starting {key}, fence {:016x}", moved.fence);
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

use std::collections::BTreeSet;

use super::candidate::InstanceRef;
use super::hash::{bid, instance_hash, key_hash, pair_hash};
use super::selector::Selector;
use tidings_core::membership::NodeId;
use tidings_core::view::{Service, ServiceInstance};

#[doc(hidden)]
pub use crate::compat::paths::select_shard::*;

/// The instances of a service among which keys are divided.
#[derive(Clone, PartialEq, Debug)]
pub struct Shards {
    seats: Vec<ShardInstance>,
    fence: u64,
}

#[derive(Clone, PartialEq, Debug)]
struct ShardInstance {
    hash: u64,
    place: InstanceRef,
    weight: u32,
}

impl Shards {
    /// Divides keys among the healthy instances that the selector accepts. The selector's near zones and its minimum
    /// ratio of healthy instances are ignored, because all members must get the same result.
    pub fn of(service: &Service, selector: &Selector) -> Self {
        let seat = |o: &ServiceInstance| ShardInstance {
            hash: instance_hash(&o.member.name, o.instance.id.as_str()),
            place: InstanceRef::of(o),
            weight: o.instance.weight,
        };
        let mut seats: Vec<ShardInstance> =
            service.healthy().iter().filter(|o| selector.mismatch(o).is_none()).map(seat).collect();
        seats.sort_by(|a, b| (a.hash, &a.place).cmp(&(b.hash, &b.place)));
        let fence = seats.iter().fold(0, |fence, seat| {
            pair_hash(fence, pair_hash(seat.place.token(), pair_hash(seat.hash, seat.weight.into())))
        });
        Self { seats, fence }
    }

    /// The instance that owns the key; `None` if there is no instance.
    pub fn assign(&self, key: &[u8]) -> Option<&InstanceRef> {
        self.bids(key).min_by(|(a, _), (b, _)| a.total_cmp(b)).map(|(_, place)| place)
    }

    /// The first `count` owners of the key, in order, for replicas; fewer if there are fewer instances. The first is
    /// the one that [`assign`](Self::assign) returns. If an owner goes, the later ones move up in the same order.
    ///
    /// The owners are different instances. Two of them can belong to the same member.
    pub fn owners(&self, key: &[u8], count: usize) -> Vec<&InstanceRef> {
        let mut bids: Vec<_> = self.bids(key).collect();
        bids.sort_by(|(a, _), (b, _)| a.total_cmp(b));
        bids.into_iter().take(count).map(|(_, place)| place).collect()
    }

    /// The bid of each instance for the key. The lowest bid wins, and of equal bids the first. All members have the
    /// bids in the same order.
    fn bids(&self, key: &[u8]) -> impl Iterator<Item = (f64, &InstanceRef)> + use<'_> {
        let key = key_hash(key);
        self.seats.iter().map(move |seat| (bid(key, seat.hash, f64::from(seat.weight)), &seat.place))
    }

    /// A hash of the instances, with their starts and weights. Two members with the same fence assign all keys alike. 0
    /// if there is no instance.
    pub fn fence(&self) -> u64 {
        self.fence
    }

    /// How many instances the keys are divided among.
    pub fn len(&self) -> usize {
        self.seats.len()
    }

    /// Whether there is no instance, so that no key has an owner.
    pub fn is_empty(&self) -> bool {
        self.seats.is_empty()
    }
}

/// Tracks which of a set of keys belong to this member, and reports changes.
#[derive(Clone, Debug)]
pub struct OwnedKeys<K> {
    me: NodeId,
    keys: BTreeSet<K>,
    held: BTreeSet<K>,
    fence: u64,
}

/// The keys that this member gained and lost.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct KeyChanges<K> {
    /// Keys that belong to this member from now on.
    pub gained: Vec<K>,
    /// Keys that no longer belong to this member. Stop their jobs first, then start those of the gained keys.
    pub lost: Vec<K>,
    /// The fence of the instances that caused this change; see [`Shards::fence`].
    pub fence: u64,
}

impl<K> KeyChanges<K> {
    /// Whether no key was gained or lost.
    pub fn is_empty(&self) -> bool {
        self.gained.is_empty() && self.lost.is_empty()
    }
}

impl<K: AsRef<[u8]> + Clone + Ord> OwnedKeys<K> {
    /// Tracks these keys for the member `me`. The member owns no key before the first update.
    pub fn new(me: NodeId, keys: impl IntoIterator<Item = K>) -> Self {
        Self { me, keys: keys.into_iter().collect(), held: BTreeSet::new(), fence: 0 }
    }

    /// Divides the keys among the current instances, and returns what changed for this member.
    pub fn update(&mut self, shards: &Shards) -> KeyChanges<K> {
        let is_mine = |key: &&K| shards.assign(key.as_ref()).is_some_and(|place| place.owner == self.me);
        let now: BTreeSet<K> = self.keys.iter().filter(is_mine).cloned().collect();
        let gained = now.difference(&self.held).cloned().collect();
        let lost = self.held.difference(&now).cloned().collect();
        self.held = now;
        self.fence = shards.fence();
        KeyChanges { gained, lost, fence: self.fence }
    }

    /// Gives up all keys. Call this when the view can no longer be trusted: the member is isolated, or stops.
    pub fn give_up(&mut self) -> KeyChanges<K> {
        let lost = std::mem::take(&mut self.held).into_iter().collect();
        KeyChanges { gained: Vec::new(), lost, fence: self.fence }
    }

    /// The id of the member whose keys are tracked.
    pub fn me(&self) -> NodeId {
        self.me
    }

    /// The keys that belong to this member now.
    pub fn held(&self) -> &BTreeSet<K> {
        &self.held
    }
}

/// Watches which keys a running member gains and loses.
#[derive(Debug)]
pub struct KeyWatch<K> {
    keeper: OwnedKeys<K>,
    selector: Selector,
    watch: Option<crate::registry::ServiceWatch>,
}

impl<K: AsRef<[u8]> + Clone + Ord> KeyWatch<K> {
    /// Divides `keys` among the instances of `service` that the selector accepts, and watches for changes. The member
    /// gets keys only if one of these instances is its own.
    ///
    /// ```
    /// # use tidings::{Instance, Registry};
    /// use tidings::select::Selector;
    /// use tidings::select::shard::KeyWatch;
    ///
    /// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
    /// # let registry = Registry::builder("demo", "worker").start().await?;
    /// # let address: std::net::SocketAddr = "127.0.0.1:80".parse()?;
    /// let _instance = registry.register(Instance::new("jobs", address)?).await?;
    /// let mut keys = KeyWatch::of(&registry, "jobs", Selector::new(), ["invoices", "backup"]);
    /// let moved = keys.next().await.expect("the keys that the member owns now");
    /// assert_eq!(moved.gained, ["backup", "invoices"]);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn of(
        registry: &crate::registry::Registry,
        service: &str,
        selector: Selector,
        keys: impl IntoIterator<Item = K>,
    ) -> Self {
        let keeper = OwnedKeys::new(registry.id(), keys);
        let selector = selector.within(registry.reader().scope());
        let watch = registry.scoped(selector.whole_region()).watch(service);
        Self { keeper, selector, watch: Some(watch) }
    }

    /// Waits until the member gains or loses keys, and returns them. The future can be dropped and created again
    /// without losing a change.
    ///
    /// While the member is joining or isolated it owns no keys, because other members may have taken them over. When
    /// the member stops, it loses its last keys. After that, this returns `None`.
    pub async fn next(&mut self) -> Option<KeyChanges<K>> {
        loop {
            let watch = self.watch.as_mut()?;
            if watch.joined().await.is_err() {
                self.watch = None;
                return Some(self.keeper.give_up()).filter(|moved| !moved.is_empty());
            }
            // The member may have got a new id since the last call.
            self.keeper.me = watch.member_id();
            let service = watch.current();
            let moved = if service.kept() == Some(tidings_core::view::KeepReason::Isolated) {
                self.keeper.give_up()
            } else {
                self.keeper.update(&Shards::of(service, &self.selector))
            };
            if !moved.is_empty() {
                return Some(moved);
            }
            if watch.published().await.is_err() {
                self.watch = None;
                return Some(self.keeper.give_up()).filter(|moved| !moved.is_empty());
            }
        }
    }

    /// The keys that belong to the member now.
    pub fn held(&self) -> &BTreeSet<K> {
        self.keeper.held()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::fixture::{cluster, member, silent, soon, until, web};
    use crate::registry::{JoinPolicy, Registry, Status};
    use crate::select::fixture::{Fleet, instance};
    use tidings_core::membership::MemberState;

    fn shards(fleet: &Fleet) -> Shards {
        Shards::of(&fleet.service(), &Selector::new())
    }

    fn keys(n: u64) -> Vec<[u8; 8]> {
        (0..n).map(u64::to_le_bytes).collect()
    }

    #[test]
    fn keys_are_shared_by_weight_and_each_has_one_owner() {
        let fleet = Fleet::of_weights(&[1, 1, 2]);
        let shards = shards(&fleet);
        let mut counts = [0_u32; 3];
        keys(100_000).iter().for_each(|key| counts[shards.assign(key).unwrap().owner.0 as usize] += 1);
        for (count, due) in counts.into_iter().zip([25_000, 25_000, 50_000]) {
            assert!(count.abs_diff(due) < due / 50, "{counts:?}");
        }
        // If all members see the same instances, each key has exactly one owner.
        let mut held: Vec<_> = (0..3)
            .flat_map(|me| {
                let mut keeper = OwnedKeys::new(NodeId(me), keys(1_000));
                keeper.update(&shards).gained
            })
            .collect();
        held.sort_unstable();
        let mut all = keys(1_000);
        all.sort_unstable();
        assert_eq!(held, all);
    }

    #[test]
    fn what_one_loses_others_gain_and_nothing_else_moves() {
        let mut fleet = Fleet::of_weights(&[1; 4]);
        let mut keepers: Vec<_> = (0..4).map(|me| OwnedKeys::new(NodeId(me), keys(10_000))).collect();
        let before = shards(&fleet);
        keepers.iter_mut().for_each(|keeper| drop(keeper.update(&before)));
        let of_second = keepers[1].held().clone();
        fleet.member(1, MemberState::Suspect);
        let after = shards(&fleet);
        assert_ne!(before.fence(), after.fence());
        let moved: Vec<_> = keepers.iter_mut().map(|keeper| keeper.update(&after)).collect();
        assert_eq!(moved[1].lost.len(), of_second.len());
        let gained: BTreeSet<_> = moved.iter().flat_map(|moved| moved.gained.clone()).collect();
        assert_eq!(gained, of_second);
        assert!([0, 2, 3].iter().all(|&n| moved[n as usize].lost.is_empty()));
        fleet.member(1, MemberState::Reachable);
        assert_eq!(shards(&fleet).fence(), before.fence(), "the same set has the same fence again");
    }

    #[test]
    fn the_owners_of_a_key_begin_with_its_owner_and_keep_their_order_when_one_goes() {
        let mut fleet = Fleet::of_weights(&[1, 2, 3, 1, 1]);
        let before = shards(&fleet);
        fleet.withdraw(1);
        let after = shards(&fleet);
        for key in keys(1_000) {
            let mut all = before.owners(&key, usize::MAX);
            assert_eq!((all.len(), all.iter().collect::<BTreeSet<_>>().len()), (5, 5));
            assert_eq!(Some(all[0]), before.assign(&key));
            assert_eq!(before.owners(&key, 3), all[..3]);
            all.retain(|place| place.owner != NodeId(1));
            assert_eq!(after.owners(&key, 3), all[..3]);
        }
        assert!(before.owners(b"k", 0).is_empty() && shards(&Fleet::default()).owners(b"k", 3).is_empty());
    }

    #[test]
    fn the_fence_tells_a_restart_and_a_weight_apart_but_not_what_assigns_nothing() {
        let mut fleet = Fleet::of_weights(&[1, 1]);
        let first = shards(&fleet);
        fleet.change(0, instance("0000").with_tag("new"));
        assert_eq!(shards(&fleet).fence(), first.fence());
        fleet.start(0, 2, instance("0000"));
        let restarted = shards(&fleet);
        assert_ne!(restarted.fence(), first.fence());
        assert!(keys(1_000).iter().all(|key| restarted.assign(key).unwrap().owner == first.assign(key).unwrap().owner));
        fleet.change(0, instance("0000").with_weight(2));
        assert_ne!(shards(&fleet).fence(), restarted.fence());
    }

    #[test]
    fn a_service_without_instances_assigns_no_key() {
        let fleet = Fleet::default();
        let empty = shards(&fleet);
        assert_eq!((empty.is_empty(), empty.len(), empty.fence(), empty.assign(b"k")), (true, 0, 0, None));
        let full = Fleet::of_weights(&[1]);
        let mut keeper = OwnedKeys::new(NodeId(0), ["a", "b"]);
        assert_eq!(keeper.update(&shards(&full)).gained, ["a", "b"]);
        assert_eq!(keeper.give_up().lost, ["a", "b"]);
        assert!(keeper.held().is_empty());
    }

    #[tokio::test]
    async fn each_key_is_of_one_worker_and_moves_when_one_leaves() {
        let keys: Vec<String> = (0..64).map(|key| format!("key-{key}")).collect();
        let a = member("a", &[]).await;
        let b = member("b", &[&a]).await;
        let _a = soon(a.register(web(80))).await.unwrap();
        let _b = soon(b.register(web(81))).await.unwrap();
        for member in [&a, &b] {
            until(&mut member.watch("web"), |web| web.healthy().len() == 2).await;
        }
        let moves = |of: &Registry| KeyWatch::of(of, "web", Selector::new(), keys.clone());
        let (mut of_a, mut of_b) = (moves(&a), moves(&b));
        let mut held = soon(of_a.next()).await.unwrap().gained.len();
        held += soon(of_b.next()).await.unwrap().gained.len();
        assert_eq!(held, 64);
        soon(b.leave()).await.unwrap();
        while of_a.held().len() < 64 {
            soon(of_a.next()).await.expect("a runs");
        }
        assert_eq!(soon(of_b.next()).await.expect("its last keys").gained, [""; 0]);
        assert!(of_b.held().is_empty() && soon(of_b.next()).await.is_none());
    }

    #[tokio::test]
    async fn a_worker_that_has_not_joined_holds_no_key() {
        let (_silent, seed) = silent();
        let builder = Registry::builder(cluster(), "alone").join([seed.to_string()]);
        let alone = soon(builder.join_policy(JoinPolicy::Background).start()).await.unwrap();
        let _instance = soon(alone.register(web(80))).await.unwrap();
        until(&mut alone.watch("web"), |web| web.all().len() == 1).await;
        assert_eq!(alone.status(), Status::Joining);
        let mut moves = KeyWatch::of(&alone, "web", Selector::new(), ["a", "b"]);
        tokio::select! {
            biased;
            moved = moves.next() => panic!("it has not joined: {moved:?}"),
            () = async {} => {}
        }
        assert!(moves.held().is_empty());
        soon(alone.leave()).await.unwrap();
        assert!(soon(moves.next()).await.is_none());
    }
}
