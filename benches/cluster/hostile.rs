//! The experiments with an attacker who has no key: datagrams that are sent again, and a flood.

use std::collections::BTreeSet;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::time::{Duration, Instant};

use jiff::Timestamp;
use tidings::internal::{Keyring, Seal};
use tidings::registry::{ClusterKey, Plaintext};
use tidings_core::membership::{Generation, NodeId, Peer};
use tidings_core::time::Time;
use tidings_core::wire::{DATAGRAM_BYTES_MAX, DatagramKind, HEADER_BYTES, Header, cluster_tag};

use crate::Options;
use crate::experiments::SETTLE;
use crate::figures::{Report, Samples, Target};
use crate::fleet::{Fleet, FleetError, Line, Start, between, count};
use crate::keys::{Lookups, check_false_suspicions};
use crate::process::Signal;
use crate::relay::{Heard, Relay};

/// A cluster with a key. All its datagrams pass through relays, which record them.
struct Tapped {
    fleet: Fleet,
    relays: Vec<Relay>,
    /// The addresses on which the members listen, behind their relays.
    bound: Vec<SocketAddr>,
}

impl Tapped {
    fn complete(label: &str, options: &Options, members: usize) -> Result<Self, FleetError> {
        let options = Options { has_key: true, ..options.clone() };
        let mut tapped = Self { fleet: Fleet::new(label, &options)?, relays: Vec::new(), bound: Vec::new() };
        for index in 0..members {
            let relay = Relay::start()?;
            let bound = free_addr()?;
            relay.lead_to(bound);
            tapped.relays.push(relay);
            tapped.bound.push(bound);
            tapped.fleet.add(&tapped.start_of(index, 0))?;
            if index == 0 {
                tapped.fleet.addr_of(0)?;
            }
        }
        tapped.fleet.until_all_hold(members)?;
        Ok(tapped)
    }

    fn start_of(&self, index: usize, number: usize) -> Start {
        let seed = usize::from(index == 0);
        Start {
            addr: Some(self.bound[index].to_string()),
            join: self.relays.get(seed).filter(|_| index > 0 || number > 0).map(|relay| relay.addr().to_string()),
            keeps: true,
            number,
            more: vec!["--advertise".to_owned(), self.relays[index].addr().to_string()],
        }
    }

    fn take(&self) -> Vec<Heard> {
        self.relays.iter().flat_map(Relay::take).collect()
    }

    /// The values of these counters at one member.
    fn count(&mut self, index: usize, names: &[&str]) -> Result<Vec<u64>, FleetError> {
        let line = self.fleet.ask(&[index], "stats")?.remove(&index);
        let stats = line.and_then(|line| line.stats).unwrap_or_default();
        names.iter().map(|name| count(&stats, name)).collect()
    }
}

/// A loopback address with a UDP port that no program uses now.
fn free_addr() -> io::Result<SocketAddr> {
    UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()
}

fn is_gossip(bytes: &[u8]) -> bool {
    bytes.first() == Some(&(DatagramKind::Gossip as u8))
}

/// Records the gossip of a minute, and sends all of it again: to its receiver, to another member, and to the receiver
/// after a restart. No member may accept any of these datagrams.
pub(crate) fn replay(options: &Options, report: &mut Report) -> Result<(), FleetError> {
    let nodes = options.nodes.unwrap_or(10);
    report.members = nodes;
    let span = options.span.unwrap_or(Duration::from_secs(60));
    report.note(format!("{nodes} members, recorded for {span:?}"));
    let mut tapped = Tapped::complete("replay", options, nodes)?;
    tapped.fleet.pass(span);
    tapped.fleet.nodes[0].say("update web-m0 tag=loud")?;
    tapped.fleet.pass(Duration::from_secs(1));
    let heard = tapped.take();
    let (gossip, hellos) = (heard.iter().filter(|one| is_gossip(&one.bytes)).count(), heard.len());
    report.note(format!("recorded: {gossip} datagrams of gossip, {} Hellos and answers", hellos - gossip));
    if gossip < 100 {
        report.miss("too quiet to prove anything");
    }
    let (mut sent, mut accepted) = ([0; 3], [0_i64; 3]);
    for index in 0..nodes {
        let to = tapped.bound[index];
        let to_it: Vec<&[u8]> = of(&heard, |one| one.to == to);
        let elsewhere: Vec<&[u8]> = of(&heard, |one| one.to != to);
        tapped.fleet.mark();
        for (case, datagrams) in [(0, &to_it), (1, &elsewhere)] {
            sent[case] += datagrams.len();
            accepted[case] += again(&mut tapped, index, datagrams)?;
            tapped.fleet.pass(Duration::from_millis(500));
        }
        check_false_suspicions(&tapped.fleet, &BTreeSet::new(), report);
        let start = tapped.start_of(index, 1);
        tapped.fleet.kill(index)?;
        tapped.fleet.relaunch(index, &start)?;
        tapped.fleet.until_all_hold(nodes)?;
        tapped.fleet.pass(Duration::from_millis(500));
        sent[2] += to_it.len();
        accepted[2] += again(&mut tapped, index, &to_it)?;
        tapped.fleet.until_all_hold(nodes)?;
    }
    for (case, what) in ["to its receiver", "to another member", "to a restarted one"].into_iter().enumerate() {
        report.note(format!("{what}: {} sent again, {} accepted", sent[case], accepted[case]));
        if accepted[case] != 0 {
            report.miss(&format!("{what}: {} were accepted, or never arrived", accepted[case]));
        }
    }
    tapped.fleet.report_problems(report, &["members_down", "driver_stalls"])
}

fn of(heard: &[Heard], is_such: impl Fn(&Heard) -> bool) -> Vec<&[u8]> {
    heard.iter().filter(|one| is_gossip(&one.bytes) && is_such(one)).map(|one| one.bytes.as_slice()).collect()
}

/// Sends datagrams to a member while all others are stopped. Returns how many of them the member did not refuse.
fn again(tapped: &mut Tapped, index: usize, datagrams: &[&[u8]]) -> Result<i64, FleetError> {
    const REFUSED: &[&str] = &["seal_refused_replays", "seal_refused_forged", "seal_refused_unknown_key"];
    /// How many datagrams are sent without a pause. The receive buffer holds far more.
    const AT_ONCE: usize = 50;
    let others: Vec<usize> = tapped.fleet.running().map(|(other, _)| other).filter(|other| *other != index).collect();
    for &other in &others {
        tapped.fleet.nodes[other].signal(Signal::STOP)?;
    }
    tapped.fleet.pass(Duration::from_millis(100));
    let before = tapped.count(index, REFUSED)?;
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
    for some in datagrams.chunks(AT_ONCE) {
        for datagram in some {
            socket.send_to(datagram, tapped.bound[index])?;
        }
        // The member answers this request only after it has processed the datagrams, so the next datagrams find an
        // empty receive buffer.
        tapped.count(index, REFUSED)?;
    }
    tapped.fleet.pass(Duration::from_millis(100));
    let after = tapped.count(index, REFUSED)?;
    for &other in &others {
        tapped.fleet.nodes[other].signal(Signal::CONT)?;
    }
    let refused: u64 = after.iter().sum::<u64>() - before.iter().sum::<u64>();
    Ok(datagrams.len() as i64 - refused as i64)
}

/// The datagrams per second that a flood tries to reach.
const FLOOD_RATE: f64 = 100_000.0;

/// The most that the memory of a flooded member may grow.
const GROWTH_MAX_KIB: f64 = 8.0 * 1024.0;

/// How many datagrams of each kind are prepared for a flood. They are sent in turn.
const FLOOD_DATAGRAMS: usize = 4_096;

/// One member gets hostile datagrams (see [`flood_datagrams`]), while all members look up and change instances.
pub(crate) fn flood(options: &Options, report: &mut Report) -> Result<(), FleetError> {
    let nodes = options.nodes.unwrap_or(10);
    report.members = nodes;
    let span = options.span.unwrap_or(Duration::from_secs(30));
    report.note(format!("{nodes} members; one is flooded for {span:?}"));
    let mut tapped = Tapped::complete("flood", options, nodes)?;
    tapped.fleet.pass(SETTLE * 3);
    let victim = nodes - 1;
    let to = tapped.bound[victim];
    let repeats: Vec<Vec<u8>> = tapped.take().into_iter().filter(|one| one.to == to).map(|one| one.bytes).collect();
    let datagrams = flood_datagrams(&repeats, &tapped.fleet.cluster);
    report.note(format!("{} datagrams to it were recorded, and are repeated", repeats.len()));
    tapped.fleet.mark();
    let used = tapped.fleet.nodes[victim].process()?.usage()?;
    let names = ["socket_gossip_received_datagrams", "socket_quic_received_datagrams", "seal_opened", "seal_sessions"];
    let before = tapped.count(victim, &names)?;
    let begun = Timestamp::now();
    let flooder = std::thread::spawn(move || send_flood(to, &datagrams, span));

    let (mut lookups, mut changes, mut growth) = (Lookups::default(), Samples::default(), Samples::default());
    let mut round = 0;
    while !flooder.is_finished() {
        lookups.all(&mut tapped.fleet, &BTreeSet::new(), report)?;
        // Every second change comes from the flooded member.
        let owner = if round % 2 == 0 { victim } else { round / 2 % victim };
        changes.push_time(change(&mut tapped.fleet, owner, round, report)?);
        let now = tapped.fleet.nodes[victim].process()?.usage()?;
        growth.push((now.rss - used.rss).max(0.0));
        round += 1;
        tapped.fleet.pass(Duration::from_millis(250));
    }
    let (sent, refused) = flooder.join().expect("it does not panic").map_err(FleetError::from)?;
    let seconds = between(begun, Timestamp::now()).as_secs_f64();
    let used_after = tapped.fleet.nodes[victim].process()?.usage()?;
    let after = tapped.count(victim, &names)?;
    let grown = |index: usize| after[index] - before[index];

    let rate = sent as f64 / span.as_secs_f64();
    report.note(format!("sent {sent} datagrams, {rate:.0} a second ({refused} that the kernel did not take)"));
    let arrived = grown(0) + grown(1);
    report.note(format!("it took in {arrived}; the kernel dropped the others; {} opened meanwhile", grown(2)));
    report.note(format!("sessions: {} before, {} after", before[3], after[3]));
    let cpu = used_after.cpu.saturating_sub(used.cpu).as_secs_f64() / seconds;
    report.note(format!(
        "its CPU: {:.0} % of one core, {:.2} us for each that arrived",
        cpu * 100.0,
        cpu * seconds * 1e6 / arrived as f64
    ));
    if rate < FLOOD_RATE * 0.9 {
        report.oddity(&format!("the flood reached {rate:.0} a second, not {FLOOD_RATE:.0}"));
    }
    report.figure("its memory grows", "KiB", &growth, &[Target::Max(GROWTH_MAX_KIB)]);
    if growth.max() > GROWTH_MAX_KIB {
        report.miss("its memory grows beyond the limit");
    }
    report.figure("a view is told", "ms", &lookups.times, &[]);
    report.figure("a change has reached all", "ms", &changes, &[]);
    report.note(format!("{} instances were looked for", lookups.done));
    tapped.fleet.pass(SETTLE);
    check_false_suspicions(&tapped.fleet, &BTreeSet::new(), report);
    // The flooded member reports errors about the flood, as it should.
    let name = format!("m{victim} reported an error: ");
    tapped.fleet.complaints.retain(|complaint| !complaint.starts_with(&name));
    tapped.fleet.report_problems(report, &["malformed", "other_cluster", "other_version", "refusals_sent"])
}

/// A member changes a tag. Returns the time until the last other member has reported the change.
fn change(fleet: &mut Fleet, owner: usize, round: usize, report: &mut Report) -> Result<Duration, FleetError> {
    let (tag, name) = (format!("t{round}"), fleet.nodes[owner].name.clone());
    let begun = Timestamp::now();
    fleet.nodes[owner].say(&format!("update web-{name} tag={tag}"))?;
    let is_news = |line: &Line| line.is("service_changed", &name) && line.has_tag(&tag);
    if !fleet.until(|fleet| fleet.others(owner).all(|node| node.first(is_news).is_some())) {
        report.miss(&format!("a change of {name} did not reach every member"));
    }
    let times = fleet.others(owner).filter_map(|node| Some(between(begun, node.first(is_news)?.at)));
    Ok(times.max().unwrap_or_default())
}

/// Makes hostile datagrams of four kinds, in turn: random bytes, recorded datagrams that are cut short, recorded
/// datagrams as they were, and datagrams that are sealed with another cluster's key.
fn flood_datagrams(repeats: &[Vec<u8>], cluster: &str) -> Vec<Vec<u8>> {
    let stranger = |id: u64| Peer {
        id: NodeId(id),
        addr: SocketAddr::from(([127, 0, 0, 1], 9)),
        generation: Generation::first(1),
        nonce: id,
    };
    let ring = Keyring::new(ClusterKey::new([0x5a; 32])).expect("not the public key");
    // Pseudo-random numbers (xorshift) that are the same in each run.
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    let mut draw = move || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state
    };
    let mut all = Vec::new();
    for index in 0..FLOOD_DATAGRAMS {
        let junk: Vec<u8> = (0..1 + draw() as usize % DATAGRAM_BYTES_MAX).map(|_| draw() as u8).collect();
        all.push(junk);
        let repeat = repeats.get(index % repeats.len().max(1)).cloned().unwrap_or_default();
        let mut truncated = repeat.clone();
        truncated.truncate(draw() as usize % truncated.len().max(1));
        all.push(truncated);
        all.push(repeat);
        let kind = if index % 2 == 0 { DatagramKind::Gossip } else { DatagramKind::Hello };
        let (me, tag) = (stranger(draw()), cluster_tag(if index % 4 < 3 { cluster } else { "foreign" }));
        let mut foreign = Vec::new();
        Header::new(kind, tag, &me, 1).write(&mut foreign);
        foreign.resize(HEADER_BYTES + draw() as usize % 1_000, 0x5a);
        let mut seal = Seal::new(cluster, &me, Some(&ring), Plaintext::Refuse, Time::ZERO);
        seal.seal(Some(draw()), 0, &mut foreign).expect("its first");
        all.push(foreign);
    }
    all
}

/// Sends datagrams at [`FLOOD_RATE`] for a time. Returns how many were sent, and how many the kernel refused.
#[expect(clippy::disallowed_methods, reason = "this program measures real time and is no part of the core")]
fn send_flood(to: SocketAddr, datagrams: &[Vec<u8>], span: Duration) -> io::Result<(u64, u64)> {
    /// The most datagrams between two readings of the clock.
    const BURST: u64 = 100;
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
    socket.connect(to)?;
    let begun = Instant::now();
    let (mut sent, mut refused) = (0_u64, 0_u64);
    let mut next = datagrams.iter().cycle();
    loop {
        let passed = begun.elapsed();
        if passed >= span {
            return Ok((sent, refused));
        }
        let due = (passed.as_secs_f64() * FLOOD_RATE) as u64;
        if due <= sent + refused {
            std::thread::sleep(Duration::from_micros(200));
            continue;
        }
        for datagram in next.by_ref().take((due - sent - refused).min(BURST) as usize) {
            match socket.send(datagram) {
                Ok(_) => sent += 1,
                Err(_) => refused += 1,
            }
        }
    }
}
