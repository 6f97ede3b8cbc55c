//! Asks the stated seeds before a start whether they are the cluster in which the data directory was written. Clusters
//! have no id, because members that found one at the same time must merge. So their members tell them apart.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;
use xxhash_rust::xxh3::xxh3_64;

use crate::host::interfaces;
use crate::net::hello_probe::{HelloProbe, HelloSize};
use crate::net::target::Target;
use crate::trust::rotate::Trust;
use tidings_core::membership::NodeId;
use tidings_core::sorted_map::SortedSet;
use tidings_core::time::Time;

/// How long to wait for the answer to each Hello.
const ANSWERS_WITHIN: Duration = Duration::from_millis(300);

/// The same for a member on this machine. Linux refuses at once if the port is closed.
const REFUSES_WITHIN: Duration = Duration::from_millis(20);

/// Limit on the addresses that are asked in one step. Each takes a socket.
const ASKED_MAX: usize = 256;

/// What the answers of the stated seeds say of their cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum SeedsCluster {
    KnowsSavedMember,
    KnowsNoSavedMember,
    Silent,
}

/// Sends Hellos before the member runs.
pub(super) struct Enquiry<'a> {
    pub(super) cluster: &'a Arc<str>,
    pub(super) trust: &'a Trust,
    /// The address that the member has bound.
    pub(super) local: SocketAddr,
    pub(super) now: Time,
}

impl Enquiry<'_> {
    /// Whether the member is one of the seeds and has saved no member of another machine: its cluster grows from here.
    pub(super) fn is_founder(&self, seeds: &[SocketAddr], saved: &[(NodeId, SocketAddr)]) -> bool {
        let is_on_this_machine = on_this_machine();
        seeds.iter().any(|seed| is_on_this_machine(seed) && seed.port() == self.local.port())
            && saved.iter().all(|(_, addr)| is_on_this_machine(addr))
    }

    /// Ends with the first answer that names a member of `saved`. An answer names its sender and some other members.
    pub(super) async fn ask_seeds(&self, seeds: &[SocketAddr], saved: &SortedSet<NodeId>) -> SeedsCluster {
        let is_on_this_machine = on_this_machine();
        let others = seeds.iter().filter(|seed| !(is_on_this_machine(seed) && seed.port() == self.local.port()));
        let mut answers = self.ask_all(others.copied(), ANSWERS_WITHIN);
        let mut found = SeedsCluster::Silent;
        while let Some(answer) = answers.join_next().await {
            match answer {
                Ok((_, Ok(members))) if members.iter().any(|id| saved.contains(id)) => {
                    return SeedsCluster::KnowsSavedMember;
                }
                Ok((_, Ok(_))) => found = SeedsCluster::KnowsNoSavedMember,
                _ => {}
            }
        }
        found
    }

    /// The saved members that ran on this machine, and whose port is closed or is that of this member now.
    pub(super) async fn ended_on_this_machine(&self, saved: &[(NodeId, SocketAddr)]) -> Vec<NodeId> {
        let is_on_this_machine = on_this_machine();
        let is_own = |addr: &SocketAddr| {
            addr.port() == self.local.port() && (self.local.ip().is_unspecified() || addr.ip() == self.local.ip())
        };
        let here = saved.iter().map(|(_, addr)| *addr).filter(is_on_this_machine);
        let (mut ended, others): (Vec<_>, Vec<_>) = here.partition(is_own);
        for (addr, answer) in self.ask_all(others.into_iter(), REFUSES_WITHIN).join_all().await {
            if answer.is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused) {
                ended.push(addr);
            }
        }
        saved.iter().filter(|(_, addr)| ended.contains(addr)).map(|(id, _)| *id).collect()
    }

    fn ask_all(
        &self,
        addrs: impl Iterator<Item = SocketAddr>,
        each_max: Duration,
    ) -> JoinSet<(SocketAddr, io::Result<Vec<NodeId>>)> {
        let mut answers = JoinSet::new();
        for addr in addrs.take(ASKED_MAX) {
            let cluster = Arc::clone(self.cluster);
            let trust = self.trust.clone();
            let now = self.now;
            answers.spawn(async move {
                let Ok(mut probe) = HelloProbe::new(&cluster, &trust, now, addr) else {
                    return (addr, Err(io::ErrorKind::Other.into()));
                };
                let answer = probe.ask_for_members(HelloSize::Largest, each_max).await;
                (addr, answer.map(|(member, others)| others.iter().chain([&member]).map(|one| one.id).collect()))
            });
        }
        answers
    }
}

/// Equal for the same join targets in any order. A target may contain a secret, so its text is not saved.
pub(super) fn hash_of_seeds(targets: &[Target]) -> u64 {
    let text = |target: &Target| match target {
        Target::Host(host) => host.clone(),
        Target::Service(name) => format!("srv:{name}"),
        Target::File(path) => format!("file:{}", path.display()),
        Target::Command(words) => format!("exec:{}", words.join(" ")),
    };
    targets.iter().fold(0, |sum, target| sum.wrapping_add(xxh3_64(text(target).as_bytes())))
}

fn on_this_machine() -> impl Fn(&SocketAddr) -> bool {
    let own = interfaces::ips();
    move |addr| addr.ip().to_canonical().is_loopback() || own.contains(&addr.ip().to_canonical())
}
