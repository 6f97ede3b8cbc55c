//! Draws random faults: one after another, or overlapping.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rand::RngExt as _;
use rand::seq::IndexedRandom as _;

use super::Simulation;
use super::script::{Action, FaultNumber};

/// A random fault lasts between these times, in milliseconds. Each doubling is equally likely, so that some faults end
/// before a member notices them, and some outlast every timeout of a call.
const FAULT_MS: [f64; 2] = [100.0, 30_000.0];

/// The same for the time from the beginning or the end of a fault until an overlapping one begins.
const GAP_MS: [f64; 2] = [50.0, 10_000.0];

/// The share of overlapping faults that strike the hosts at which a fault has last begun or ended.
const AGAIN_SHARE: f64 = 0.25;
/// The share of the others that strike a whole zone.
const ZONE_SHARE: f64 = 0.25;

/// How long a program may take to end after a random SIGTERM. Then it is killed, as Kubernetes does.
const KILLED_AFTER: Duration = Duration::from_secs(30);

/// How long a program may take after a random fault until it has its instances again.
const BACK_WITHIN: Duration = Duration::from_secs(60);

/// The time after the return of a host in which calls end that its fault has held up.
const CALM: Duration = Duration::from_secs(1);

type Names = Vec<Arc<str>>;

struct Fault {
    number: FaultNumber,
    victims: Names,
    begin: Vec<Action>,
    end: Vec<Action>,
    lasts: Duration,
}

/// A host that overlapping faults have struck, and that is not back yet.
struct Absence {
    /// Its members and instances before that.
    progress: usize,
    /// When its last fault ends.
    faulty_until: Duration,
    /// Since when it has all of them again, and the views agree.
    back_since: Option<Duration>,
}

/// # Random faults
impl Simulation {
    /// Runs for at least `time`, with one random fault after another at these hosts: a partition, a one-way cut,
    /// latency, loss, a kill, SIGTERM or a pause. The seed chooses them.
    ///
    /// A fault lasts 0.1 to 30 s, and ends with [`heal`](Self::heal), [`restart`](Self::restart) or
    /// [`resume`](Self::resume). The next begins a second after the program has its instances again, which
    /// may take a minute, and the cluster has [settled](Self::settle). So one host is affected at a time, and a service
    /// with two instances should lose no call that can be repeated.
    #[track_caller]
    pub fn run_with_faults(&mut self, names: impl IntoIterator<Item: AsRef<str>>, time: Duration) {
        let victims = self.victims(names);
        let ends = self.now().saturating_add(time);
        self.run_phase(|simulation| {
            simulation.settle();
            while simulation.now() < ends {
                let victim = victims.choose(&mut simulation.fault_random).expect("there is one");
                let before = simulation.progress_of(victim);
                simulation.run_single_fault(victim);
                simulation.run_at_most(BACK_WITHIN, |simulation| simulation.progress_of(victim) >= before);
                simulation.settle();
                simulation.run_for(CALM);
            }
        });
    }

    /// Like [`run_with_faults`](Self::run_with_faults), but a fault does not wait for the last one. It may strike
    /// a host that restarts, drains or recovers, and all of these hosts whose members have the same zone.
    ///
    /// At most `out_max` hosts are out at once. A host is out from a fault until a second after its program has its
    /// instances again and the views agree. The test fails if it lacks some after a minute.
    #[track_caller]
    pub fn run_with_overlapping_faults(
        &mut self,
        names: impl IntoIterator<Item: AsRef<str>>,
        time: Duration,
        out_max: usize,
    ) {
        let victims = self.victims(names);
        assert!(out_max > 0, "random faults need at least 1 host that may be out, not 0");
        let ends = self.now().saturating_add(time);
        self.run_phase(|simulation| simulation.overlap_faults(&victims, ends, out_max));
    }

    #[track_caller]
    fn victims(&self, names: impl IntoIterator<Item: AsRef<str>>) -> Names {
        let victims = self.names(&self.indexes(names));
        assert!(!victims.is_empty(), "random faults need the name of at least one host");
        victims
    }

    fn progress_of(&self, name: &str) -> usize {
        self.hosts[self.index(name).0].progress()
    }

    fn run_single_fault(&mut self, victim: &Arc<str>) {
        let Fault { number, begin, lasts, .. } = self.draw_fault(vec![Arc::clone(victim)]);
        let is_sigterm = matches!(begin[0], Action::Terminate(_));
        begin.into_iter().for_each(|action| self.play(number, action));
        if is_sigterm && !self.run_at_most(KILLED_AFTER, |simulation| !simulation.is_running(victim)) {
            self.play(number, Action::Kill(Arc::clone(victim)));
        }
        self.run_for(lasts);
        let end = match &self.hosts[self.index(victim).0] {
            host if host.is_paused => Action::Resume(Arc::clone(victim)),
            host if host.has_process() => Action::Heal,
            _ => Action::Restart(Arc::clone(victim)),
        };
        self.play(number, end);
    }

    fn overlap_faults(&mut self, names: &Names, ends: Duration, out_max: usize) {
        self.settle();
        let zones: Vec<_> = names.iter().map(|name| self.hosts[self.index(name).0].zone()).collect();
        let (mut lasting, mut out) = (Vec::<(Duration, Fault)>::new(), BTreeMap::new());
        let (mut next_at, mut last) = (self.now(), Names::new());
        while self.now() < ends || !out.is_empty() {
            let now = self.now();
            for (_, fault) in lasting.extract_if(.., |(until, _)| *until <= now) {
                fault.end.into_iter().for_each(|action| self.play(fault.number, action));
                (next_at, last) = (next_at.min(now + self.draw_time(GAP_MS)), fault.victims);
            }
            self.note_returns(&mut out);
            if (next_at..ends).contains(&now) {
                next_at = now + self.draw_time(GAP_MS);
                let victims = self.draw_victims(names, &zones, &last);
                if out.len() + victims.iter().filter(|name| !out.contains_key(*name)).count() <= out_max {
                    last.clone_from(&victims);
                    lasting.push(self.begin_overlapping_fault(victims, &mut out));
                }
            }
            self.run_for(super::TICK);
        }
        self.settle();
    }

    /// Returns the fault, with the time at which it ends.
    fn begin_overlapping_fault(&mut self, victims: Names, out: &mut BTreeMap<Arc<str>, Absence>) -> (Duration, Fault) {
        let fault = self.draw_fault(victims);
        let until = self.now() + fault.lasts;
        for name in &fault.victims {
            let new = Absence { progress: self.progress_of(name), faulty_until: until, back_since: None };
            let absence = out.entry(Arc::clone(name)).or_insert(new);
            (absence.faulty_until, absence.back_since) = (absence.faulty_until.max(until), None);
        }
        fault.begin.iter().for_each(|action| self.play(fault.number, action.clone()));
        (until, fault)
    }

    fn note_returns(&self, out: &mut BTreeMap<Arc<str>, Absence>) {
        let now = self.now();
        out.retain(|name, absence| {
            let is_back = || self.progress_of(name) >= absence.progress && self.outdated_view().is_none();
            let may_be_back = absence.back_since.is_none() && now > absence.faulty_until;
            if may_be_back && now >= absence.faulty_until + BACK_WITHIN {
                let has_all = self.progress_of(name) >= absence.progress;
                assert!(has_all, "{name:?} still lacks a member or an instance {BACK_WITHIN:?} after its last fault");
                absence.back_since = Some(now);
            } else if may_be_back && is_back() {
                absence.back_since = Some(now);
            }
            absence.back_since.is_none_or(|since| now < since + CALM)
        });
    }

    fn draw_victims(&mut self, names: &Names, zones: &[Option<Arc<str>>], last: &Names) -> Names {
        let random = &mut self.fault_random;
        if !last.is_empty() && random.random_bool(AGAIN_SHARE) {
            return last.clone();
        }
        let one = random.random_range(0..names.len());
        let is_of_zone = zones[one].is_some() && random.random_bool(ZONE_SHARE);
        let struck = (0..names.len()).filter(|other| *other == one || (is_of_zone && zones[*other] == zones[one]));
        struck.map(|host| Arc::clone(&names[host])).collect()
    }

    fn draw_time(&mut self, range_ms: [f64; 2]) -> Duration {
        let [shortest, longest] = range_ms.map(f64::ln);
        Duration::from_millis(self.fault_random.random_range(shortest..longest).exp() as u64)
    }

    fn draw_fault(&mut self, victims: Names) -> Fault {
        let lasts = self.draw_time(FAULT_MS);
        let names = self.hosts.iter().map(|host| Arc::clone(&host.name));
        let others: Names = names.filter(|name| !victims.contains(name)).collect();
        let other = others.choose(&mut self.fault_random).unwrap_or(&victims[0]);
        let strength = self.fault_random.random_range(1..=30u32);
        let each = |action: &dyn Fn(Arc<str>) -> Action| victims.iter().cloned().map(action).collect();
        let heal = vec![Action::HealAt(victims.clone())];
        let (begin, end) = match self.fault_random.random_range(0..8) {
            0 => (vec![Action::Partition(victims.clone())], heal),
            1 => (each(&|victim| Action::Cut(victim, Arc::clone(other))), heal),
            2 => (each(&|victim| Action::Cut(Arc::clone(other), victim)), heal),
            3 => (each(&|victim| Action::SetLatency(victim, Duration::from_millis(10) * strength)), heal),
            4 => (each(&|victim| Action::SetLoss(victim, f64::from(strength) / 100.0)), heal),
            5 => (each(&Action::Pause), each(&Action::Resume)),
            6 => (each(&Action::Kill), each(&Action::Restart)),
            _ => (each(&Action::Terminate), each(&Action::Restart)),
        };
        Fault { number: self.new_fault(), victims, begin, end, lasts }
    }
}
