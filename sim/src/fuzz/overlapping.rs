//! Random scenarios of a cluster that is never quiet.
//!
//! Faults at independent times and hosts almost never meet a join, which takes milliseconds. So here one event often
//! follows another at the same host, after a delay whose order of magnitude is random. The clusters are small, because
//! in a large one some third member repairs what two have got wrong.

use std::ops::Range;
use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use toml::Spanned;

use super::{FaultKind, draw};
use crate::scenario::hosts::HostSelector;
use crate::scenario::timeline::{CutDirection, LossAt, Step};
use crate::scenario::units::{Share, Span};
use crate::scenario::{Scenario, Workload};
use crate::world::HostIndex;
use crate::world::fault::RestartWith;
use crate::world::link::Preset;

/// The sizes of the cluster at its start.
const SIZES: [usize; 10] = [2, 2, 2, 3, 3, 3, 4, 5, 8, 16];

/// Members end for good only while more than this many remain.
const SURVIVORS_MIN: usize = 2;

/// The first seed always returns, at its address. Otherwise a new member might have no way to find the others.
const LASTING_SEED: HostIndex = 0;

/// Share of the events that are followed by another one at the same host.
const FOLLOWED_SHARE: f64 = 0.55;
/// The delay of such an event: from less than a round trip to more than a suspicion takes.
const FOLLOWS_AFTER: Range<Duration> = Duration::from_micros(500)..Duration::from_secs(4);

/// Share of the starts after which another event hits the member in the middle of its join.
const DISTURBED_JOINS_SHARE: f64 = 0.6;

/// How long a fault lasts: from less than a heartbeat interval to more than `evict_after`.
const FAULT_LASTS: Range<Duration> = Duration::from_millis(300)..Duration::from_secs(45);

/// Like [`draw`], for a small cluster in which joins, drains, kills, restarts, address changes, pauses, packet loss and
/// partitions overlap.
pub fn draw_overlapping(seed: u64, without: &[FaultKind]) -> Scenario {
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(seed ^ 0x006f_7665_726c_6170);
    // The network and the workload are those of a scenario without faults.
    let mut scenario = draw(rng.random(), &FaultKind::ALL);
    let nodes = *SIZES.choose(&mut rng).expect("there are sizes");
    scenario.lasts = Span::from_secs(rng.random_range(5..70));
    scenario.topology.nodes = nodes;
    scenario.topology.seeds = scenario.topology.seeds.min(nodes);
    scenario.topology.forget_faster = 1;
    if rng.random_bool(0.6) {
        // The gossip of a workload repairs much by chance.
        scenario.workload = Workload::default();
    }
    let mut events = ClusterEvent::ALL.to_vec();
    events.retain(|event| rng.random_bool(event.share_of_scenarios()) && !without.contains(&event.kind()));
    let joining = match scenario.topology.network {
        Preset::Loopback | Preset::Lan | Preset::Region3 => Duration::from_micros(1_500)..Duration::from_millis(6),
        Preset::Wan5 | Preset::Mobile => Duration::from_millis(100)..Duration::from_millis(400),
    };
    let mut timeline =
        RandomTimeline { rng, joining, hosts: nodes, survivors: (0..nodes).collect(), steps: Vec::new() };
    timeline.fill(&events, scenario.lasts.0);
    timeline.steps.retain(|step| step.at <= scenario.lasts);
    timeline.steps.sort_by_key(|step| step.at);
    scenario.timeline = timeline.steps.into_iter().map(|step| Spanned::new(0..0, step)).collect();
    scenario
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ClusterEvent {
    Join,
    Drain,
    Death,
    Restart,
    NewAddress,
    WrongAddress,
    Freeze,
    Stop,
    Loss,
    LossAtHost,
    Isolate,
    Cut,
    Split,
}

impl ClusterEvent {
    const ALL: [Self; 13] = [
        Self::Join,
        Self::Drain,
        Self::Death,
        Self::Restart,
        Self::NewAddress,
        Self::WrongAddress,
        Self::Freeze,
        Self::Stop,
        Self::Loss,
        Self::LossAtHost,
        Self::Isolate,
        Self::Cut,
        Self::Split,
    ];

    /// A scenario with all events would hide the bugs that one of them repairs.
    const fn share_of_scenarios(self) -> f64 {
        if matches!(self, Self::Join) { 0.8 } else { 0.4 }
    }

    /// The kind under which `--without` leaves the event out.
    const fn kind(self) -> FaultKind {
        match self {
            Self::Join => FaultKind::Join,
            Self::Drain => FaultKind::Leave,
            Self::Death => FaultKind::Death,
            Self::Restart => FaultKind::Crash,
            Self::NewAddress | Self::WrongAddress => FaultKind::Reroute,
            Self::Freeze => FaultKind::Freeze,
            Self::Stop => FaultKind::Pauses,
            Self::Loss => FaultKind::Loss,
            Self::LossAtHost => FaultKind::LossAt,
            Self::Isolate => FaultKind::Isolate,
            Self::Cut => FaultKind::Cut,
            Self::Split => FaultKind::Split,
        }
    }
}

/// Where and when an event happens.
#[derive(Clone, Copy)]
struct EventPlace {
    host: HostIndex,
    at: Duration,
}

struct RandomTimeline {
    rng: Xoshiro256PlusPlus,
    /// The time after a start in which the member has heard of its seed, but lacks the records.
    joining: Range<Duration>,
    /// The number of hosts so far.
    hosts: usize,
    /// The hosts that have not ended for good.
    survivors: Vec<HostIndex>,
    steps: Vec<Step>,
}

impl RandomTimeline {
    fn fill(&mut self, events: &[ClusterEvent], lasts: Duration) {
        let gap_max = self.any_magnitude(Duration::from_secs(4)..Duration::from_secs(32));
        let mut at = self.rng.random_range(Duration::ZERO..Duration::from_secs(4));
        while at < lasts {
            let mut place = EventPlace { host: self.any_survivor(), at };
            // A host's number follows from the order of the joins, so a join only begins a chain of events.
            let mut next = events.choose(&mut self.rng);
            while let Some(event) = next
                && place.at < lasts
            {
                place = self.add(*event, place);
                let is_start = matches!(event, ClusterEvent::Join | ClusterEvent::Restart);
                let hits_join = is_start && self.rng.random_bool(DISTURBED_JOINS_SHARE);
                place.at += self.any_magnitude(if hits_join { self.joining.clone() } else { FOLLOWS_AFTER });
                let followers = events.strip_prefix(&[ClusterEvent::Join]).unwrap_or(events);
                let follower = followers.choose(&mut self.rng);
                let is_followed = follower.is_some() && (hits_join || self.rng.random_bool(FOLLOWED_SHARE));
                next = if is_followed { follower } else { None };
            }
            at += self.rng.random_range(Duration::ZERO..gap_max);
        }
    }

    /// Adds the steps of an event. Returns the place of the start that it causes, or else its own.
    fn add(&mut self, event: ClusterEvent, place: EventPlace) -> EventPlace {
        let host = HostSelector::of(&[place.host]);
        let lasts = self.any_magnitude(FAULT_LASTS);
        let step = match event {
            ClusterEvent::Join => return self.add_join(place.at),
            ClusterEvent::Restart => return self.add_restart(place, lasts),
            ClusterEvent::Drain | ClusterEvent::Death if !self.take_survivor(place.host) => return place,
            ClusterEvent::NewAddress if place.host == LASTING_SEED => return place,
            ClusterEvent::Drain => Step { drain: Some(host), ..Step::default() },
            ClusterEvent::Death => self.kill_or_crash(host),
            ClusterEvent::NewAddress => Step { readdress: Some(host), ..Step::default() },
            ClusterEvent::WrongAddress => Step { misadvertise: Some(host), ..Step::default() },
            ClusterEvent::Freeze => Step { freeze: Some(host), ..Step::default() },
            ClusterEvent::Stop => Step { stop: Some(host), ..Step::default() },
            ClusterEvent::Loss => Step { loss: Some(self.percent(1..50)), ..Step::default() },
            ClusterEvent::LossAtHost => {
                Step { loss_at: Some(LossAt { hosts: host, share: self.percent(20..95) }), ..Step::default() }
            }
            ClusterEvent::Isolate => Step { isolate: Some(host), ..Step::default() },
            ClusterEvent::Cut => Step { cut: Some(self.one_way_cut(host)), ..Step::default() },
            ClusterEvent::Split => Step { split: Some(vec![self.side_of(place.host)]), ..Step::default() },
        };
        let lasts = step.goes_on().then_some(lasts);
        self.push(step, place.at, lasts);
        place
    }

    fn add_join(&mut self, at: Duration) -> EventPlace {
        let host = self.hosts;
        self.hosts += 1;
        self.survivors.push(host);
        self.push(Step { join: Some(1), ..Step::default() }, at, None);
        EventPlace { host, at }
    }

    fn add_restart(&mut self, place: EventPlace, away: Duration) -> EventPlace {
        let with = [RestartWith::Data, RestartWith::Nothing].choose(&mut self.rng).copied();
        let step = Step { with, ..self.kill_or_crash(HostSelector::of(&[place.host])) };
        self.push(step, place.at, Some(away));
        EventPlace { at: place.at + away, ..place }
    }

    /// Times are whole microseconds, so that the file of a scenario gives the same run.
    fn push(&mut self, step: Step, at: Duration, lasts: Option<Duration>) {
        let span = |time: Duration| Span(Duration::from_micros(time.as_micros() as u64));
        self.steps.push(Step { at: span(at), lasts: lasts.map(span), ..step });
    }

    /// Returns false if the host may not end for good.
    fn take_survivor(&mut self, host: HostIndex) -> bool {
        let may_end = host != LASTING_SEED && self.survivors.len() > SURVIVORS_MIN;
        if may_end {
            self.survivors.retain(|other| *other != host);
        }
        may_end
    }

    fn kill_or_crash(&mut self, host: HostSelector) -> Step {
        if self.rng.random_bool(0.6) {
            Step { kill: Some(host), ..Step::default() }
        } else {
            Step { crash: Some(host), ..Step::default() }
        }
    }

    fn one_way_cut(&mut self, host: HostSelector) -> CutDirection {
        let other = if self.rng.random_bool(0.5) { LASTING_SEED } else { self.any_survivor() };
        let other = HostSelector::of(&[other]);
        if self.rng.random_bool(0.5) {
            CutDirection { from: host, to: other }
        } else {
            CutDirection { from: other, to: host }
        }
    }

    fn side_of(&mut self, host: HostIndex) -> HostSelector {
        let side: Vec<_> = (0..self.hosts).filter(|other| *other == host || self.rng.random_bool(0.3)).collect();
        HostSelector::of(&side)
    }

    fn any_survivor(&mut self) -> HostIndex {
        *self.survivors.choose(&mut self.rng).expect("the lasting seed survives")
    }

    fn percent(&mut self, range: Range<u32>) -> Share {
        Share(f64::from(self.rng.random_range(range)) / 100.0)
    }

    /// A random time in the range, on a logarithmic scale: 1 to 2 s is as likely as 2 to 4 s.
    fn any_magnitude(&mut self, range: Range<Duration>) -> Duration {
        let doublings = ((range.end.as_nanos() - 1) / range.start.as_nanos()).ilog2();
        let low = range.start * (1 << self.rng.random_range(0..=doublings));
        self.rng.random_range(low..range.end.min(low * 2))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::run::{RunOptions, run};

    fn drawn_acts(without: &[FaultKind]) -> BTreeSet<&'static str> {
        let steps = (0..200).flat_map(|seed| draw_overlapping(seed, without).timeline);
        steps.flat_map(|step| step.get_ref().acts()).collect()
    }

    #[test]
    fn every_event_is_drawn_unless_its_kind_is_left_out() {
        let all = "crash cut drain freeze isolate join kill loss loss_at misadvertise readdress split stop";
        assert_eq!(drawn_acts(&[]), all.split(' ').collect());
        assert_eq!(drawn_acts(&FaultKind::ALL), BTreeSet::new());
    }

    #[test]
    fn the_file_of_a_scenario_gives_the_same_run() {
        for seed in 0..20 {
            let drawn = draw_overlapping(seed, &[]);
            let read = Scenario::parse(&drawn.to_toml(), "drawn").unwrap();
            let [drawn, read] = [drawn, read].map(|scenario| run(&scenario, seed, RunOptions::default()).hash);
            assert_eq!(drawn, read, "seed {seed}");
        }
    }
}
