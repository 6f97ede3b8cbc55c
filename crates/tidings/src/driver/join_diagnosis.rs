//! Finds out why a member cannot join. It tries a small datagram, a large one and a TCP connection at its seeds.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::host::tcp::TcpStream;
use bytes::Bytes;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::SharedDriverState;
use super::seed_list::may_be_balancer;
use crate::NODE_LOG;
use crate::host::interfaces::{is_foreign, source_towards};
use crate::net::hello_probe::{HelloProbe, HelloSize};
use crate::net::seeds::ResolvedSeeds;
use crate::net::streams::{HandshakeRefusal, Streams};
use crate::trust::expiry::CertificateEnd;
use crate::trust::rotate::Trust;
use tidings_core::effect::Warning;
use tidings_core::grammar::size_in_words;
use tidings_core::shared_sort::SharedSort as _;
use tidings_core::view::Status;

/// How long a member is joining before its seeds are first examined. The wait doubles for each further time.
const EXAMINE_AFTER_MIN: Duration = Duration::from_secs(2);

/// Longest time between two examinations.
const EXAMINE_AFTER_MAX: Duration = Duration::from_secs(60);

/// How often a join that makes progress logs how much has arrived.
const PROGRESS_LOGGED_EVERY: Duration = Duration::from_secs(5);

/// Limit on seeds that are examined.
const EXAMINED_MAX: usize = 8;

/// How long to wait for the answer to each Hello.
const ANSWERS_WITHIN: Duration = Duration::from_millis(400);

/// How often a large Hello must go unanswered between two answered small ones until the MTU is blamed.
const LARGE_HELLO_ROUNDS: usize = 2;

/// How long to wait for a TCP connection.
const CONNECTS_WITHIN: Duration = Duration::from_secs(1);

/// The ports that are mistaken for that of gossip.
const OTHER_PORTS: [(u16, &str); 7] = [
    (8500, "the HTTP API"),
    (8600, "DNS"),
    (8301, "Consul's gossip"),
    (2379, "etcd"),
    (2181, "ZooKeeper"),
    (8761, "Eureka"),
    (8848, "Nacos"),
];

/// What keeps a member from joining.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct JoinDiagnosis {
    /// A sentence for each seed.
    pub(crate) text: String,
    /// Whether an identity is missing or refused. That explains more than a refusal of the cluster key does.
    pub(crate) is_about_identity: bool,
}

impl JoinDiagnosis {
    /// `None` unless the rules of a seed keep this member from becoming ready.
    pub(crate) fn of_refused_rules(shared: &SharedDriverState) -> Option<Self> {
        let why = shared.identity.as_ref()?.why_rules_block_start()?;
        let text = format!(
            "this member refuses the rules of its cluster: {why}. --allow-default-policy \
             (TIDINGS_ALLOW_DEFAULT_POLICY) starts it without their policy and revocations"
        );
        Some(Self { text, is_about_identity: true })
    }

    /// What a start that fails reports: how much had arrived, and what the seeds were found to do since.
    pub(crate) fn at_timeout(shared: &SharedDriverState) -> Option<Arc<Self>> {
        let found = shared.join_diagnosis.load_full();
        let Some(progress) = shared.join_progress.load_full() else { return found };
        let arrived = format!("{} of records had arrived, and then nothing new", size_in_words(progress.received));
        let text = found.as_ref().map_or(arrived.clone(), |found| format!("{arrived}. {}", found.text));
        Some(Arc::new(Self { text, is_about_identity: found.is_some_and(|found| found.is_about_identity) }))
    }

    fn of(obstacles: &[(SocketAddr, Obstacle)], failed_lookups: &[String]) -> Option<Self> {
        let mut sentences: Vec<_> = obstacles.iter().map(|(seed, obstacle)| format!("{seed} {obstacle}")).collect();
        sentences.sort_shared();
        sentences.extend(failed_lookups.iter().take(EXAMINED_MAX).cloned());
        let is_about_identity =
            obstacles.iter().any(|(_, one)| matches!(one, Obstacle::Handshake(why) if why.is_about_identity()));
        (!sentences.is_empty()).then(|| Self { text: sentences.join(". "), is_about_identity })
    }
}

/// What stands between this member and one seed.
#[derive(Debug, thiserror::Error)]
enum Obstacle {
    #[error(
        "is on another machine, but this member listens only on loopback, at {0}; give it an address that others \
         reach, such as --bind 0.0.0.0:7900 (TIDINGS_BIND, Builder::bind)"
    )]
    OwnLoopback(SocketAddr),
    #[error(transparent)]
    NoWay(MissingWay),
    #[error(
        "answers, but advertises {0}, which {1}. A member has only one address: give both an --advertise in a network \
         that all members share"
    )]
    AdvertisesOutOfReach(SocketAddr, MissingWay),
    #[error("cannot accept this member's certificate, which expired at {0}; renew it and restart this member")]
    OwnCertificateExpired(CertificateEnd),
    #[error(transparent)]
    Handshake(HandshakeRefusal),
    #[error(
        "answers small UDP datagrams, but not large ones; the path needs an MTU of at least 1,228 bytes (1,248 with \
         IPv6)"
    )]
    SmallMtu,
    #[error(
        "accepts TCP, but does not answer over UDP; allow UDP to and from this port in every firewall on the way, \
         and check that it is the port of that member's --bind, not of its HTTP API"
    )]
    UdpBlocked,
    #[error(
        "does not answer over UDP, and has the usual port of {0}; join the port of that member's --bind, by default \
         7900. If it is that port, check that the member runs, and that no firewall drops UDP"
    )]
    OtherPort(&'static str),
    #[error("refuses UDP; no member runs there, or a firewall rejects the datagrams")]
    PortClosed,
    #[error("answers neither UDP nor TCP; check that a member runs there, and that no firewall drops UDP")]
    Silent,
    #[error("has just stopped answering; it may be restarting or paused")]
    FellSilent,
    #[error("cannot be reached: {0}")]
    Unreachable(std::io::Error),
    #[error(
        "answers over UDP, but has not sent its records; a firewall may drop UDP to the port of this member's --bind, \
         so allow that. With --tls-cert or identities, also check that the certificates match"
    )]
    NoRecords,
    #[error("answers over UDP, but the transfer of records has stopped; check the link, and the load of that member")]
    TransferStopped,
    #[error("leads back to this member, as a balancer can; this member asks again from other ports")]
    LeadsBack,
    #[error(
        "advertises {0}, an address of this machine, so this member reaches only itself there; upgrade that member, or \
         give it another --advertise"
    )]
    AdvertisesLocalAddress(SocketAddr),
}

/// Why this member does not reach an address.
#[derive(Debug, thiserror::Error)]
enum MissingWay {
    #[error("has IPv6, but this member listens only on IPv4, at {0}; use --bind [::]:{port}", port = .0.port())]
    Family(SocketAddr),
    #[error("has no route from this machine; `ip route get {0}` shows that")]
    Route(std::net::IpAddr),
    #[error("does not answer this machine")]
    Answer,
}

impl MissingWay {
    fn towards(to: SocketAddr, local: SocketAddr) -> Option<Self> {
        let ip = to.ip().to_canonical();
        if !crate::host::is_simulated() && source_towards(ip).is_none() {
            return Some(Self::Route(ip));
        }
        (ip.is_ipv6() && local.is_ipv4()).then_some(Self::Family(local))
    }
}

/// Examines the seeds for as long as the member is joining. Logs the result whenever it changes, and stores it for the
/// error of the start.
pub(super) async fn diagnose_while_joining(
    shared: Arc<SharedDriverState>,
    trust: Trust,
    streams: Arc<Streams>,
    seeds: watch::Receiver<ResolvedSeeds>,
) {
    let is_joining = || shared.reader.status() == Status::Joining;
    // This obstacle is certain without a probe, so it is told at once.
    let remote = seeds.borrow().addrs.iter().copied().find(|seed| is_beyond_loopback(shared.local, *seed));
    publish(&shared, remote.and_then(|seed| JoinDiagnosis::of(&[(seed, Obstacle::OwnLoopback(shared.local))], &[])));
    if seeds.borrow().addrs.is_empty() {
        shared.join_diagnosis.store(JoinDiagnosis::of(&[], &seeds.borrow().failures).map(Arc::new));
    }
    let mut wait = EXAMINE_AFTER_MIN;
    loop {
        sleep(wait).await;
        wait = (wait * 2).min(EXAMINE_AFTER_MAX);
        if !is_joining() {
            return;
        }
        let is_recent = shared.since_join_progress().is_some_and(|since| since < PROGRESS_LOGGED_EVERY);
        if let Some(progress) = shared.join_progress.load_full().filter(|_| is_recent) {
            tracing::warn!(target: NODE_LOG,
                "not joined yet: {} of records have arrived", size_in_words(progress.received));
            publish(&shared, None);
            wait = PROGRESS_LOGGED_EVERY;
            continue;
        }
        let found = seeds.borrow().clone();
        publish(&shared, diagnose(&shared, &trust, &streams, found).await.filter(|_| is_joining()));
    }
}

fn publish(shared: &SharedDriverState, found: Option<JoinDiagnosis>) {
    let found = found.map(Arc::new);
    let before = shared.join_diagnosis.swap(found.clone());
    if let Some(found) = found.filter(|found| before.as_ref() != Some(found)) {
        tracing::warn!(target: NODE_LOG, "not joined yet: {}", found.text);
    }
}

/// Returns a sentence for each seed; `None` if there is no seed but this member itself.
async fn diagnose(
    shared: &Arc<SharedDriverState>,
    trust: &Trust,
    streams: &Arc<Streams>,
    seeds: ResolvedSeeds,
) -> Option<JoinDiagnosis> {
    if let Some(found) = JoinDiagnosis::of_refused_rules(shared) {
        return Some(found);
    }
    let mut under_way = JoinSet::new();
    for seed in seeds.addrs.into_iter().take(EXAMINED_MAX) {
        let (shared, trust, streams) = (Arc::clone(shared), trust.clone(), Arc::clone(streams));
        under_way.spawn(async move { Some((seed, examine(&shared, &trust, &streams, seed).await?)) });
    }
    let obstacles: Vec<_> = under_way.join_all().await.into_iter().flatten().collect();
    // A member with all records only waits for the answer of one that has its name.
    JoinDiagnosis::of(&obstacles, &seeds.failures).filter(|_| !shared.has_records.load(Ordering::Relaxed))
}

/// Returns `None` if the seed is this member itself, or cannot be examined.
async fn examine(
    shared: &SharedDriverState,
    trust: &Trust,
    streams: &Arc<Streams>,
    seed: SocketAddr,
) -> Option<Obstacle> {
    match shared.refusal().as_deref() {
        Some(Warning::Key { .. }) => return examine_key_refusal(streams, seed).await,
        // A seed that refuses this member has said why.
        Some(_) => return None,
        None => {}
    }
    #[cfg(feature = "test-cluster")]
    if shared.faults.is_cut(seed) {
        return Some(Obstacle::Silent);
    }
    if is_beyond_loopback(shared.local, seed) {
        return Some(Obstacle::OwnLoopback(shared.local));
    }
    if let Some(missing) = MissingWay::towards(seed, shared.local) {
        return Some(Obstacle::NoWay(missing));
    }
    if let Some(end) = shared.certificate_end.filter(|end| end.has_passed()) {
        return Some(Obstacle::OwnCertificateExpired(end));
    }
    if let Some(refusal) = streams.refusal_of(seed) {
        return Some(Obstacle::Handshake(refusal));
    }
    let mut probe = HelloProbe::new(&shared.cluster, trust, shared.clock.now(), seed).ok()?;
    let answer = probe.ask(HelloSize::Smallest, ANSWERS_WITHIN).await;
    if let Some((_, protocol)) = OTHER_PORTS.iter().find(|(port, _)| answer.is_err() && *port == seed.port()) {
        return Some(Obstacle::OtherPort(protocol));
    }
    if let Ok(member) = answer
        && member.id != shared.peer().id
        && let Some(missing) = way_to_advertised(shared, trust, seed, member.addr).await
    {
        return Some(Obstacle::AdvertisesOutOfReach(member.addr, missing));
    }
    Some(match answer {
        Ok(member) if member.id == shared.peer().id => {
            return may_be_balancer(seed, member.addr.ip()).then_some(Obstacle::LeadsBack);
        }
        Ok(member) if is_foreign(seed.ip()) && !is_foreign(member.addr.ip()) => {
            Obstacle::AdvertisesLocalAddress(member.addr)
        }
        Ok(_) if shared.since_join_progress().is_some() => Obstacle::TransferStopped,
        Ok(_) => examine_sizes(&mut probe).await,
        Err(_) if accepts_tcp(seed).await => Obstacle::UdpBlocked,
        Err(error) if error.kind() == ErrorKind::ConnectionRefused => Obstacle::PortClosed,
        Err(error) if error.kind() == ErrorKind::TimedOut => Obstacle::Silent,
        Err(error) => Obstacle::Unreachable(error),
    })
}

/// What keeps this member from the address that a seed advertises, which has answered at `seed`.
async fn way_to_advertised(
    shared: &SharedDriverState,
    trust: &Trust,
    seed: SocketAddr,
    advertised: SocketAddr,
) -> Option<MissingWay> {
    let missing = MissingWay::towards(advertised, shared.local);
    if missing.is_some() || advertised == seed || !is_foreign(advertised.ip()) {
        return missing;
    }
    let mut probe = HelloProbe::new(&shared.cluster, trust, shared.clock.now(), advertised).ok()?;
    probe.ask(HelloSize::Smallest, ANSWERS_WITHIN).await.err().map(|_| MissingWay::Answer)
}

/// For a seed that has answered a small Hello. It may end or pause at any moment, which looks like a small MTU.
async fn examine_sizes(probe: &mut HelloProbe<'_>) -> Obstacle {
    for _ in 0..LARGE_HELLO_ROUNDS {
        if probe.ask(HelloSize::Largest, ANSWERS_WITHIN).await.is_ok() {
            return Obstacle::NoRecords;
        }
        if probe.ask(HelloSize::Smallest, ANSWERS_WITHIN).await.is_err() {
            return Obstacle::FellSilent;
        }
    }
    Obstacle::SmallMtu
}

/// If one side needs an identity that the other lacks, datagrams look as if a key were wrong. A handshake shows more.
async fn examine_key_refusal(streams: &Streams, seed: SocketAddr) -> Option<Obstacle> {
    let _ = timeout(CONNECTS_WITHIN, streams.ask(seed, Bytes::new())).await;
    let causes = [HandshakeRefusal::OwnIdentityMissing, HandshakeRefusal::PeerWithoutIdentity];
    streams.refusal_of(seed).filter(|refusal| causes.contains(refusal)).map(Obstacle::Handshake)
}

/// Whether `local` is on loopback and `seed` on another machine. Loopback does reach the other addresses of its own
/// machine.
fn is_beyond_loopback(local: SocketAddr, seed: SocketAddr) -> bool {
    let is_loopback = |addr: SocketAddr| addr.ip().to_canonical().is_loopback();
    is_loopback(local) && !is_loopback(seed) && is_foreign(seed.ip())
}

/// Members listen for their [neighbours](super::neighbours) at the port number of their gossip.
async fn accepts_tcp(addr: SocketAddr) -> bool {
    matches!(timeout(CONNECTS_WITHIN, TcpStream::connect(addr)).await, Ok(Ok(_)))
}
