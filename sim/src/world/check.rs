//! The checks on a world: invariants, which must always hold, and convergence conditions, which must hold again after
//! all faults have ended. Each check has a function of its own.
//!
//! The world checks the invariants after every event that could violate them. Runs and experiments check the
//! convergence conditions.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use tidings_core::detector::{AWAITED_MAX, INDIRECT_PROBES_MAX, SUSPICIONS_MAX};
use tidings_core::membership::join::CONTACTS_MAX;
use tidings_core::membership::status_update::Finding;
use tidings_core::membership::{NodeId, Peer};
use tidings_core::node::exchange::CONVERSATIONS_MAX;
use tidings_core::node::{ORPHANS_MAX, QueueLengths};
use tidings_core::records::rumors::RUMORS_MAX;
use tidings_core::records::{Key, Owner, Version};

use crate::world::link::DATAGRAM_BYTES_MAX;
use crate::world::process::Process;
use crate::world::{ClusterHosts, HostIndex, World, member_states};

/// A live record in a node's view: its owner, its key and its version.
pub type ListedRecord = (Owner, Key, Version);

/// For each record, all versions that its owner has ever published.
pub type PublishedVersions = BTreeMap<(Owner, Key), BTreeSet<Version>>;

/// For each record, the highest version that one node has ever listed.
pub type HighestVersions = BTreeMap<(Owner, Key), Version>;

/// For each record that one node reported as withdrawn, the highest version that this node had listed before the
/// withdrawal.
pub type WithdrawnVersions = BTreeMap<(Owner, Key), Version>;

/// Number of hosts up to which every host's view is checked when it changes. In larger worlds only every
/// [`CHECKED_EVERY`]th of the first [`CHECKED_BELOW`] hosts is checked, because a check needs twice the node's memory.
const CHECKED_ALL_MAX: usize = 256;
const CHECKED_EVERY: usize = 16;
const CHECKED_BELOW: usize = 5_000;

/// An error message lists at most this many differences, and gives only the number of the others.
const NAMED_MAX: usize = 5;

/// Whether the view of this host is checked in detail, in a world with `host_count` hosts.
pub(crate) const fn is_sampled(host: HostIndex, host_count: usize) -> bool {
    host_count <= CHECKED_ALL_MAX || (host.is_multiple_of(CHECKED_EVERY) && host < CHECKED_BELOW)
}

/// Whether the record with this key is an instance that a program of the cluster has registered.
pub(crate) fn is_instance(key: &Key) -> bool {
    !key.is_member() && !key.is_of_source()
}

/// Invariant: no datagram is so large that it would have to be fragmented.
///
/// # Errors
/// The error names the size and the limit.
pub fn datagram_fits(bytes: &[u8]) -> Result<(), String> {
    if bytes.len() <= DATAGRAM_BYTES_MAX {
        return Ok(());
    }
    Err(format!("sent a datagram of {} bytes, the limit is {DATAGRAM_BYTES_MAX}", bytes.len()))
}

/// Invariant: a node lists every instance that its own program has registered. `own` has the keys of the node's own
/// records, sorted.
///
/// # Errors
/// The error names the missing instances.
pub fn own_records_are_listed<'a>(registered: impl Iterator<Item = &'a Key>, own: &[Key]) -> Result<(), String> {
    fail_if_any("registered here but not in its own view", registered.filter(|key| own.binary_search(key).is_err()))
}

/// Invariant: a node never lists an older version of a record than it listed before. `highest` keeps the highest
/// versions from one check of a node to the next.
///
/// # Errors
/// The error names the records whose version fell, with both versions.
pub fn versions_never_fall(highest: &mut HighestVersions, listed: &[ListedRecord]) -> Result<(), String> {
    let mut fallen = Vec::new();
    for (owner, key, version) in listed {
        let highest = highest.entry((*owner, key.clone())).or_insert(*version);
        if version < highest {
            fallen.push(format!("{}: {highest} to {version}", named(*owner, key)));
        }
        *highest = (*highest).max(*version);
    }
    fail_if_any("versions fell", fallen.iter())
}

/// Invariant: a record that a node reported as withdrawn does not reappear at this node, unless its owner published a
/// newer version.
///
/// # Errors
/// The error names the records that reappeared, with their version and the version before the withdrawal.
pub fn nothing_withdrawn_returns(withdrawn: &WithdrawnVersions, listed: &[ListedRecord]) -> Result<(), String> {
    if withdrawn.is_empty() {
        return Ok(());
    }
    let back = listed.iter().filter_map(|(owner, key, version)| {
        let was = withdrawn.get(&(*owner, key.clone())).filter(|was| version <= *was)?;
        Some(format!("{} v{version}, withdrawn after v{was}", named(*owner, key)))
    });
    fail_if_any("came back after its withdrawal", back)
}

/// Invariant: a node lists a record only in versions that the owner of the record has published.
///
/// # Errors
/// The error names the records that their owner never published in the listed version.
pub fn only_published_versions_are_listed(
    published: &PublishedVersions,
    listed: &[ListedRecord],
) -> Result<(), String> {
    let invented = listed.iter().filter(|(owner, key, version)| {
        !published.get(&(*owner, key.clone())).is_some_and(|versions| versions.contains(version))
    });
    fail_if_any(
        "listed, but never published by its owner",
        invented.map(|(owner, key, v)| format!("{} v{v}", named(*owner, key))),
    )
}

/// Invariant: a node never lists records from two different starts of the same member at the same time. `listed` must
/// be sorted.
///
/// # Errors
/// The error names the owners with records of two starts.
pub fn one_start_per_owner(listed: &[ListedRecord]) -> Result<(), String> {
    let mixed = listed.windows(2).filter(|pair| pair[0].0.id == pair[1].0.id && pair[0].0.epoch != pair[1].0.epoch);
    fail_if_any("records of two starts listed", mixed.map(|pair| pair[0].0.id))
}

/// Invariant: no two records of an owner have the same version. Otherwise a member that compares versions could miss a
/// change.
///
/// # Errors
/// The error names the versions that two records have.
pub fn versions_are_used_once(own: &[(Key, Version)]) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    fail_if_any(
        "versions used twice",
        own.iter().filter(|(_, version)| !seen.insert(*version)).map(|(_, version)| version),
    )
}

/// Invariant: watermarks are true. If a node's watermark for an owner is n, the node has all of the owner's records up
/// to version n.
///
/// Worlds with more than 256 hosts are not checked, because the check would take too long.
///
/// # Errors
/// The error names the first host with a wrong watermark, and the records that it lacks.
pub fn watermarks_are_true(world: &World) -> Result<(), String> {
    if world.host_count() > WATERMARK_HOSTS_MAX {
        return Ok(());
    }
    let truth: BTreeMap<Owner, Vec<(Key, Version)>> = world
        .running()
        .map(|(_, node)| (Owner { id: node.peer().id, epoch: node.peer().epoch() }, node.own_records()))
        .collect();
    for (host, node) in world.running() {
        let Some(node) = node.as_tidings() else { continue };
        let listed = node.present_records();
        let by_owner: BTreeMap<_, _> = listed.chunk_by(|a, b| a.0 == b.0).map(|owned| (owned[0].0, owned)).collect();
        for (owner, watermark) in node.watermarks() {
            let owned = by_owner.get(&owner).copied().unwrap_or_default();
            let is_missing = |(key, version): &&(Key, Version)| {
                let found = owned.binary_search_by(|(_, other, _)| other.cmp(key));
                *version <= watermark && !found.is_ok_and(|index| owned[index].2 >= *version)
            };
            let mut missing = truth.get(&owner).into_iter().flatten().filter(is_missing).peekable();
            if missing.peek().is_some() {
                let what = format!("host {host}: has watermark {watermark}, but lacks");
                return fail_if_any(&what, missing.map(|(key, version)| format!("{} v{version}", named(owner, key))));
            }
        }
    }
    Ok(())
}

/// Largest number of hosts for which watermarks are checked.
const WATERMARK_HOSTS_MAX: usize = 256;

/// Invariant: no queue of a node exceeds its limit. Otherwise other hosts could make a node use ever more memory.
///
/// # Errors
/// The error names the queue, its length and its limit.
pub fn queues_are_bounded(queues: &QueueLengths) -> Result<(), String> {
    let limits = [
        ("rumors", queues.rumors, RUMORS_MAX),
        ("repeats", queues.repeats, RUMORS_MAX),
        ("contacts", queues.contacts, CONTACTS_MAX),
        ("orphan records", queues.orphan_records, ORPHANS_MAX),
        ("conversations", queues.conversations, CONVERSATIONS_MAX),
        ("status updates", queues.status_updates, RUMORS_MAX),
        ("probes awaited", queues.awaited, AWAITED_MAX),
        ("suspicions", queues.suspicions, SUSPICIONS_MAX),
        ("indirect probes for others", queues.indirect_probes, INDIRECT_PROBES_MAX),
    ];
    let longer = limits.iter().filter(|(_, len, limit)| len > limit);
    fail_if_any(
        "queues over their limit",
        longer.map(|(name, len, limit)| format!("{name} {len}, the limit is {limit}")),
    )
}

/// Whether the views of all running nodes have equal fingerprints. This compares the same as [`all_views_equal`], but
/// does not explain a difference, and is fast enough to be called after every event.
pub fn views_agree(world: &World) -> bool {
    world.clusters().all(|cluster| {
        let mut fingerprints = cluster.running().map(|(_, node)| {
            let digest = node.digest();
            (digest.records, digest.members, digest.reachable)
        });
        let Some(first) = fingerprints.next() else { return true };
        fingerprints.all(|other| other == first)
    })
}

/// Convergence condition: all running nodes have the same records and the same members.
///
/// # Errors
/// The error names the hosts whose view differs from the view that most hosts have, and the differences.
pub fn all_views_equal(world: &World) -> Result<(), String> {
    world.clusters().try_for_each(views_are_equal_in)
}

fn views_are_equal_in(cluster: ClusterHosts<'_>) -> Result<(), String> {
    let world = cluster.world;
    let mut camps: BTreeMap<(u64, u64, u64), Vec<HostIndex>> = BTreeMap::new();
    for (host, node) in cluster.running() {
        let digest = node.digest();
        camps.entry((digest.records, digest.members, digest.reachable)).or_default().push(host);
    }
    // All other views are compared with the view that most hosts have. If two views are equally common, the one of the
    // host with the lowest number is taken, so that the message is the same in every run.
    let Some(most) = camps.values().max_by_key(|hosts| (hosts.len(), std::cmp::Reverse(hosts[0]))) else {
        return Ok(());
    };
    let model = ComparedView::of(world, most[0]);
    let odd: Vec<&Vec<HostIndex>> = camps.values().filter(|hosts| *hosts != most).collect();
    if odd.is_empty() {
        return Ok(());
    }
    let mut text = format!("{} hosts agree with host {}", most.len(), most[0]);
    for hosts in odd.iter().take(NAMED_MAX) {
        let difference = ComparedView::of(world, hosts[0]).difference(&model);
        write!(text, "; hosts {hosts:?} differ: {difference}").expect("writing to a string does not fail");
    }
    if odd.len() > NAMED_MAX {
        write!(text, "; and {} more views", odd.len() - NAMED_MAX).expect("writing to a string does not fail");
    }
    Err(text)
}

/// A convergence condition: it must hold again after all faults have ended.
#[derive(Clone, Copy, Debug)]
pub struct ConvergenceCheck {
    /// The condition in a few words.
    pub name: &'static str,
    /// The mechanism of the protocol that guarantees the condition, and the paper that describes it, if there is one.
    pub guaranteed_by: &'static str,
    /// Checks the condition. The error says what is wrong.
    pub check: fn(&World) -> Result<(), String>,
}

/// All convergence conditions.
pub const CONVERGENCE_CHECKS: &[ConvergenceCheck] = &[
    ConvergenceCheck {
        name: "no node stopped with a fatal error",
        guaranteed_by: "a node stops itself only if another member has its id or name, which no scenario causes",
        check: no_node_has_stopped,
    },
    ConvergenceCheck {
        name: "all live views are equal",
        guaranteed_by: "anti-entropy: members with different fingerprints exchange records (Demers et al. 1987)",
        check: all_views_equal,
    },
    ConvergenceCheck {
        name: "every running member is in every view",
        guaranteed_by: "SWIM's refutation (Das, Gupta and Motivala 2002, section 4.2), and rejoining after a partition",
        check: running_members_are_listed,
    },
    ConvergenceCheck {
        name: "every running member is reachable at its address",
        guaranteed_by: "a member probes its suspects, and asks a sender whose address contradicts its view",
        check: member_states::running_members_are_reachable,
    },
    ConvergenceCheck {
        name: "no member is still joining or cut off",
        guaranteed_by: "a member retries its seeds for ever, and any datagram of a member ends an isolation",
        check: member_states::own_states_are_right,
    },
    ConvergenceCheck {
        name: "no dead member is in any view",
        guaranteed_by: "SWIM's strong completeness: every crash is noticed by every live member",
        check: stopped_members_are_not_listed,
    },
    ConvergenceCheck {
        name: "watermarks are true",
        guaranteed_by: "anti-entropy sends only records above the watermark of the receiver",
        check: watermarks_are_true,
    },
    ConvergenceCheck {
        name: "nothing registered is lost",
        guaranteed_by: "a registration ends only if its owner withdraws it, leaves or dies",
        check: registered_records_are_listed,
    },
    ConvergenceCheck {
        name: "nothing withdrawn is back",
        guaranteed_by: "tombstones and watermarks keep withdrawn records from returning",
        check: nothing_else_is_listed,
    },
    ConvergenceCheck {
        name: "the events of every node add up to the same view",
        guaranteed_by: "a node reports every change of its view to its program, in order",
        check: events_add_up_to_the_views,
    },
    ConvergenceCheck {
        name: "every view shows the other regions as they are",
        guaranteed_by: "each connection between gateways begins with a snapshot, and members follow a live gateway",
        check: |world| world.imports_have_caught_up(world.registered_in_regions()),
    },
    ConvergenceCheck {
        name: "calls have returned from a failover",
        guaranteed_by: "a view returns to its own region once that has been healthy for some seconds",
        check: World::calls_are_at_home,
    },
];

/// Convergence condition: no node has stopped with a fatal error.
///
/// # Errors
/// The error names the first host whose node stopped, and the fatal error.
pub fn no_node_has_stopped(world: &World) -> Result<(), String> {
    world.fatals().next().map_or(Ok(()), |(host, fatal)| Err(format!("host {host} stopped: {fatal}")))
}

/// Convergence condition: a program that applies all events of its node to an empty view gets the node's own view, and
/// the programs on all hosts get the same view.
///
/// # Errors
/// The error names the first host with a different view, and the difference.
pub fn events_add_up_to_the_views(world: &World) -> Result<(), String> {
    world.clusters().try_for_each(events_add_up_in)
}

fn events_add_up_in(cluster: ClusterHosts<'_>) -> Result<(), String> {
    let told = cluster.running().filter_map(|(host, node)| Some((host, node, cluster.world.event_view(host)?)));
    let told: Vec<_> = told.collect();
    let Some((first, _, model)) = told.first() else { return Ok(()) };
    for (host, node, shadow) in &told {
        let known = shadow.check_complete(&node.present_members(), &node.present_records());
        known.map_err(|what| format!("host {host}: {what}"))?;
        shadow.check_equal(model).map_err(|what| format!("hosts {first} and {host}: {what}"))?;
    }
    Ok(())
}

/// Convergence condition: every running node lists every running member, and counts none of them as unreachable.
///
/// # Errors
/// The error names the first host whose view lacks members, and those members.
pub fn running_members_are_listed(world: &World) -> Result<(), String> {
    compare_views(world, running_starts, |host, node, members| {
        if lists_exactly_members(node, members) {
            return Ok(());
        }
        let seen = listed_starts(node);
        fail_if_any(
            &format!("host {host}: members missing from the view"),
            members.difference(&seen).map(start_in_words),
        )
    })
}

/// Convergence condition: no running node lists a member that does not run.
///
/// A node that suspects a partition may keep silent members as unreachable, because they could still run on the other
/// side of the partition. So may the last running node, because no other member can confirm that they are down.
///
/// # Errors
/// The error names the first host that lists such members, and those members.
pub fn stopped_members_are_not_listed(world: &World) -> Result<(), String> {
    compare_views(world, running_starts, |host, node, members| {
        let what = format!("host {host}: members in the view that do not run");
        fail_if_any(&what, listed_starts(node).difference(members).map(start_in_words))?;
        if members.len() < 2 {
            return Ok(());
        }
        let Some(tidings) = node.as_tidings() else { return Ok(()) };
        let may_be_held = |id| {
            let has_ended = tidings.reachability(id).is_some_and(|known| known.status.finding == Finding::Refused);
            tidings.partition_since().is_some() && !has_ended
        };
        let stopped = stopped_members_listed(node, members);
        fail_if_any(&what, stopped.iter().filter(|(id, _)| !may_be_held(*id)).map(start_in_words))
    })
}

/// The largest number of members that a running node still counts as present although their processes have ended.
/// Members that the node counts as unreachable are included.
pub fn stopped_members_listed_max(world: &World) -> usize {
    let counts = world.clusters().flat_map(|cluster| {
        let members = running_starts(cluster);
        nodes_to_compare(cluster).map(move |(_, node)| stopped_members_listed(node, &members).len())
    });
    counts.max().unwrap_or(0)
}

fn stopped_members_listed(node: &Process, members: &BTreeSet<(NodeId, u64)>) -> Vec<(NodeId, u64)> {
    node.present_members().iter().map(start_of).filter(|start| !members.contains(start)).collect()
}

/// Convergence condition: every running node lists all instances that are registered at running nodes.
///
/// # Errors
/// The error names the first host whose view lacks instances, and those instances.
pub fn registered_records_are_listed(world: &World) -> Result<(), String> {
    compare_views(world, ClusterHosts::registered_records, |host, node, records| {
        if lists_exactly_instances(node, records) {
            return Ok(());
        }
        let seen = listed_instances(node);
        fail_if_any(&format!("host {host}: lost"), records.difference(&seen).map(|(owner, key)| named(*owner, key)))
    })
}

/// Convergence condition: no running node lists an instance that is not registered at a running node.
///
/// # Errors
/// The error names the first host that lists such instances, and those instances.
pub fn nothing_else_is_listed(world: &World) -> Result<(), String> {
    compare_views(world, ClusterHosts::registered_records, |host, node, records| {
        if lists_exactly_instances(node, records) {
            return Ok(());
        }
        let seen = listed_instances(node);
        let what = format!("host {host}: listed, but not registered");
        fail_if_any(&what, seen.difference(records).map(|(owner, key)| named(*owner, key)))
    })
}

/// Checks all of [`CONVERGENCE_CHECKS`] except [`all_views_equal`], which is faster and can be called before this
/// function.
///
/// # Errors
/// Returns the error of the first condition that does not hold.
pub fn views_are_true(world: &World) -> Result<(), String> {
    // In a large world, each condition looks at only one of several equal views, see `nodes_to_compare`.
    CONVERGENCE_CHECKS
        .iter()
        .filter(|promise| promise.name != "all live views are equal")
        .try_for_each(|p| (p.check)(world))
}

/// The fingerprint that the member list of a node has if it contains exactly the running members.
pub fn true_members(world: &World) -> u64 {
    world.clusters().map(ClusterHosts::true_members).fold(0, u64::wrapping_add)
}

/// Compares the views in each cluster with what is true of that cluster. Returns the first error.
fn compare_views<'a, T>(
    world: &'a World,
    truth_of: impl Fn(ClusterHosts<'a>) -> T,
    compare: impl Fn(HostIndex, &Process, &T) -> Result<(), String>,
) -> Result<(), String> {
    world.clusters().try_for_each(|cluster| {
        let truth = truth_of(cluster);
        nodes_to_compare(cluster).try_for_each(|(host, node)| compare(host, node, &truth))
    })
}

/// The running nodes whose views are compared in detail. In a large world these are one node of each group with equal
/// fingerprints, and every [sampled](is_sampled) host in case the fingerprints are wrong.
fn nodes_to_compare(cluster: ClusterHosts<'_>) -> impl Iterator<Item = (HostIndex, &Process)> {
    let mut camps = BTreeSet::new();
    cluster.running().filter(move |(host, node)| {
        let digest = node.digest();
        let is_first = camps.insert((digest.records, digest.members, digest.reachable));
        is_first || is_sampled(*host, cluster.world.host_count())
    })
}

fn running_starts(cluster: ClusterHosts<'_>) -> BTreeSet<(NodeId, u64)> {
    cluster.running().map(|(_, node)| start_of(&node.peer())).collect()
}

/// Whether a node's view has exactly these members. Written for speed, because thousands of nodes are checked in a row.
fn lists_exactly_members(node: &Process, members: &BTreeSet<(NodeId, u64)>) -> bool {
    let mut seen: Vec<_> = node.live_members().iter().chain([&node.peer()]).map(start_of).collect();
    seen.sort_unstable();
    seen.dedup();
    seen.iter().eq(members)
}

/// Whether a node lists exactly these instances. Written for speed, like `lists_exactly_members`.
fn lists_exactly_instances(node: &Process, records: &BTreeSet<(Owner, Key)>) -> bool {
    let listed = node.live_records();
    let instances = listed.iter().filter(|(_, key, _)| is_instance(key));
    instances.map(|(owner, key, _)| (owner, key)).eq(records.iter().map(|(owner, key)| (owner, key)))
}

fn listed_starts(node: &Process) -> BTreeSet<(NodeId, u64)> {
    // A node's member list may lack the node itself.
    node.live_members().iter().chain([&node.peer()]).map(start_of).collect()
}

fn listed_instances(node: &Process) -> BTreeSet<(Owner, Key)> {
    let listed = node.live_records().into_iter().filter(|(_, key, _)| is_instance(key));
    listed.map(|(owner, key, _)| (owner, key)).collect()
}

fn start_in_words((id, epoch): &(NodeId, u64)) -> String {
    format!("{id}#{epoch}")
}

/// Checks that all views are equal and true: [`all_views_equal`], then [`views_are_true`], which is slower.
///
/// # Errors
/// Returns the error of the first check that fails.
pub fn settled(world: &World) -> Result<(), String> {
    all_views_equal(world)?;
    views_are_true(world)
}

/// What the node on one host knows, for a detailed comparison with another host.
struct ComparedView {
    records: BTreeSet<ListedRecord>,
    members: BTreeSet<(NodeId, EpochAndRenewals)>,
    /// The members that this node counts as unreachable, each with the incarnation of the report about it. The node
    /// itself may be among them.
    suspects: BTreeSet<(NodeId, u32)>,
}

/// The parts of a member's generation that fingerprints cover: its epoch and its number of renewals.
type EpochAndRenewals = (u64, u64);

impl ComparedView {
    fn of(world: &World, host: HostIndex) -> Self {
        let node = world.node(host).expect("camps hold running hosts only");
        Self {
            records: node.live_records().into_iter().collect(),
            members: node
                .live_members()
                .iter()
                .map(|p| (p.id, (p.epoch(), u64::from(p.generation.renewals()))))
                .collect(),
            suspects: node.as_tidings().map(|node| node.unreachable_incarnations().collect()).unwrap_or_default(),
        }
    }

    fn difference(&self, model: &Self) -> String {
        let record = |(owner, key, version): &ListedRecord| format!("{} v{version}", named(*owner, key));
        let member = |(id, (epoch, bump)): &(NodeId, EpochAndRenewals)| format!("{id}#{epoch}.{bump}");
        let accused = |(id, turn): &(NodeId, u32)| format!("{id} (incarnation {turn})");
        let parts = [
            fail_if_any("lacks", model.records.difference(&self.records).map(record)),
            fail_if_any("also has", self.records.difference(&model.records).map(record)),
            fail_if_any("lacks members", model.members.difference(&self.members).map(member)),
            fail_if_any("also has members", self.members.difference(&model.members).map(member)),
            fail_if_any("does not suspect", model.suspects.difference(&self.suspects).map(accused)),
            fail_if_any("also suspects", self.suspects.difference(&model.suspects).map(accused)),
        ];
        let parts: Vec<String> = parts.into_iter().filter_map(Result::err).collect();
        if parts.is_empty() { "only in their fingerprints".to_owned() } else { parts.join(", ") }
    }
}

fn start_of(peer: &Peer) -> (NodeId, u64) {
    (peer.id, peer.epoch())
}

fn named(owner: Owner, key: &Key) -> String {
    format!("{}#{}/{key}", owner.id, owner.epoch)
}

/// Returns `Err` with `what` and the first few offenders, or `Ok` if there are no offenders.
pub(crate) fn fail_if_any<T: std::fmt::Display>(what: &str, offenders: impl Iterator<Item = T>) -> Result<(), String> {
    let all: Vec<String> = offenders.map(|offender| offender.to_string()).collect();
    if all.is_empty() {
        return Ok(());
    }
    let shown = all[..all.len().min(NAMED_MAX)].join(", ");
    let more = if all.len() > NAMED_MAX { format!(" and {} more", all.len() - NAMED_MAX) } else { String::new() };
    Err(format!("{what}: {shown}{more}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWNER: Owner = Owner { id: NodeId(1), epoch: 1 };

    fn listed(key: &str, version: Version) -> ListedRecord {
        (OWNER, Key::from(key), version)
    }

    #[test]
    fn a_datagram_of_exactly_the_limit_fits() {
        assert_eq!(datagram_fits(&[0; DATAGRAM_BYTES_MAX]), Ok(()));
        let error = datagram_fits(&[0; DATAGRAM_BYTES_MAX + 1]).expect_err("one byte too many");
        assert!(error.contains("1201") && error.contains("1200"), "{error}");
    }

    #[test]
    fn an_own_record_that_is_not_listed_is_named() {
        let keys = [Key::from("a"), Key::from("b")];
        assert_eq!(own_records_are_listed(keys.iter(), &keys), Ok(()));
        let error = own_records_are_listed(keys.iter(), &keys[..1]).expect_err("b is missing");
        assert!(error.ends_with(": b"), "{error}");
    }

    #[test]
    fn a_version_that_falls_is_noticed_even_after_the_record_was_away() {
        let mut highest = HighestVersions::new();
        assert_eq!(versions_never_fall(&mut highest, &[listed("a", 3)]), Ok(()));
        assert_eq!(versions_never_fall(&mut highest, &[]), Ok(()));
        let error = versions_never_fall(&mut highest, &[listed("a", 2)]).expect_err("3 to 2");
        assert!(error.contains("3 to 2"), "{error}");
        assert_eq!(versions_never_fall(&mut highest, &[listed("a", 3)]), Ok(()));
    }

    #[test]
    fn a_record_that_comes_back_is_noticed_and_one_made_anew_is_not() {
        let withdrawn = WithdrawnVersions::from([((OWNER, Key::from("a")), 3)]);
        assert_eq!(nothing_withdrawn_returns(&withdrawn, &[listed("a", 5), listed("b", 3)]), Ok(()));
        assert!(nothing_withdrawn_returns(&withdrawn, &[listed("a", 3)]).is_err());
        assert!(nothing_withdrawn_returns(&withdrawn, &[listed("a", 2)]).is_err());
    }

    #[test]
    fn a_version_that_its_owner_never_made_is_named() {
        let published = PublishedVersions::from([((OWNER, Key::from("a")), BTreeSet::from([1, 2]))]);
        assert_eq!(only_published_versions_are_listed(&published, &[listed("a", 2)]), Ok(()));
        assert!(only_published_versions_are_listed(&published, &[listed("a", 3)]).is_err());
        assert!(only_published_versions_are_listed(&published, &[listed("b", 1)]).is_err());
    }

    #[test]
    fn a_version_that_two_records_have_is_named() {
        let own = |versions: [Version; 2]| [(Key::from("a"), versions[0]), (Key::from("b"), versions[1])];
        assert_eq!(versions_are_used_once(&own([3, 2])), Ok(()));
        assert!(versions_are_used_once(&own([3, 3])).expect_err("twice").ends_with(": 3"));
    }

    #[test]
    fn records_of_two_starts_of_one_owner_are_noticed() {
        let older = (Owner { epoch: 0, ..OWNER }, Key::from("a"), 1);
        assert_eq!(one_start_per_owner(&[listed("a", 1), listed("b", 2)]), Ok(()));
        assert!(one_start_per_owner(&[older, listed("a", 1)]).is_err());
    }
}
