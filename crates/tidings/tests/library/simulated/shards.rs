//! Random histories of sharded workers, checked against the guarantees in the guide on sharding.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use tidings::registry::ServiceInstance;
use tidings::select::shard::KeyWatch;
use tidings::select::{PickError, Selector, key_hash};
use tidings::simulation::{Simulation, TICK};
use tidings::{Builder, Call, Instance, Outcome, ServiceClient};

use super::{Ended, idle, ms, secs, seeds};

const WORKERS: [&str; 5] = ["a", "b", "c", "d", "e"];
const KEYS: usize = 60;
const GRACE: Duration = secs(3);

/// The keys of each running worker, as it has been told.
#[derive(Clone, Default)]
struct Owned(Rc<RefCell<BTreeMap<&'static str, BTreeSet<String>>>>);

/// The keys of a worker end with its program.
struct Running(Owned, &'static str);

impl Drop for Running {
    fn drop(&mut self) {
        self.0.0.borrow_mut().remove(self.1);
    }
}

async fn work(builder: Builder, name: &'static str, owned: Owned) -> Ended {
    let registry = builder.start().await?;
    let _instance = registry.register(Instance::on_port("jobs", 80)?.with_id("jobs").with_tag("on")).await?;
    // Callers do not know the workers' selector, which leaves this one out.
    let _other = registry.register(Instance::on_port("jobs", 81)?).await?;
    let keys = KeyWatch::of(&registry, "jobs", Selector::new().tag("on"), (0..KEYS).map(|key| key.to_string()));
    let mut keys = keys.with_grace(GRACE).with_majority_of(WORKERS.len());
    let follow = async {
        let running = Running(owned, name);
        while let Some(moved) = tokio::select! { moved = keys.next() => moved, () = registry.gate().closed() => None } {
            let mut all = running.0.0.borrow_mut();
            let own = all.entry(name).or_default();
            assert!(
                moved.lost.iter().all(|key| own.remove(key)) && moved.gained.into_iter().all(|key| own.insert(key))
            );
        }
        std::io::Result::Ok(())
    };
    Ok(registry.serve_until_signal(follow, secs(20)).await?)
}

impl Owned {
    fn of(&self, worker: &str) -> BTreeSet<String> {
        self.0.borrow().get(worker).cloned().unwrap_or_default()
    }

    /// How many keys these workers own in all, and how many different ones.
    fn counts(&self, workers: &[&str]) -> (usize, usize) {
        let all = self.0.borrow();
        let keys = || workers.iter().filter_map(|worker| all.get(worker)).flatten();
        (keys().count(), keys().collect::<BTreeSet<_>>().len())
    }

    /// Whether each key has one owner, which is one of these.
    fn is_divided_among(&self, workers: &[&str]) -> bool {
        self.counts(workers) == (KEYS, KEYS) && self.counts(&WORKERS).0 == KEYS
    }
}

struct History {
    simulation: Simulation,
    owned: Owned,
    jobs: ServiceClient,
    /// The keys of each worker while all five run.
    shares: BTreeMap<&'static str, BTreeSet<String>>,
}

impl History {
    fn new(seed: u64) -> Self {
        Self::with_disks_if(seed % 2 == 1, seed)
    }

    fn with_disks_if(has_disks: bool, seed: u64) -> Self {
        let (mut simulation, owned) = (Simulation::new(seed), Owned::default());
        for name in WORKERS {
            let owned = owned.clone();
            let with_disk = move |builder: Builder| if has_disks { builder.data_dir("member") } else { builder };
            simulation.host(name, async move |builder| work(with_disk(builder), name, owned.clone()).await);
        }
        simulation.host("caller", idle);
        simulation.settle();
        simulation.run_until(|_| owned.is_divided_among(&WORKERS) && owned.0.borrow().len() == WORKERS.len());
        let shares = owned.0.borrow().clone();
        let caller = simulation.member("caller");
        let jobs = simulation.run_on("caller", async move { caller.service("jobs") });
        Self { simulation, owned, jobs, shares }
    }

    /// Runs for a time in which `holds` must always be true.
    #[track_caller]
    fn always(&mut self, time: Duration, what: &str, holds: impl Fn(&Self) -> bool) {
        for _ in 0..time.as_millis() / (5 * TICK).as_millis() {
            self.simulation.run_for(5 * TICK);
            assert!(holds(self), "not true: {what}");
        }
    }

    /// The worker that a call to the owner of each key gets. Every call fails there, which must change nothing.
    fn called(&self) -> impl Iterator<Item = (String, Result<String, PickError>)> {
        (0..KEYS).map(|key| key.to_string()).map(move |key| {
            let worker = self.jobs.pick_for(&Call::to_owner(key.as_bytes())).map(|pick| {
                assert_eq!(pick.address().port, 80);
                let worker = pick.offered().member.name.to_string();
                pick.finish(Outcome::Failed);
                worker
            });
            (key, worker)
        })
    }

    /// Whether each call goes to one of these workers that owns its key, and fails if none does.
    fn calls_find_owners(&self, workers: &[&str]) -> bool {
        let owner = |key: &String| workers.iter().copied().find(|worker| self.owned.of(worker).contains(key));
        self.called().all(|(key, called)| called.as_deref().ok() == owner(&key))
    }

    /// Whether each call goes to the worker that has had its key at first, or fails.
    fn calls_stay(&self) -> bool {
        self.called().all(|(key, called)| called.ok().is_none_or(|worker| self.shares[&*worker].contains(&key)))
    }

    fn keep_their_keys(&self, workers: &[&str]) -> bool {
        workers.iter().all(|worker| self.owned.of(worker).is_superset(&self.shares[worker]))
    }

    fn split(&mut self, sides: [&[&str]; 3]) {
        sides[..2].iter().for_each(|side| self.simulation.partition(*side));
        let majority = if sides[2].len() > WORKERS.len() / 2 { sides[2] } else { &[] };
        let is_safe = |it: &Self| {
            let (owners, keys) = it.owned.counts(&WORKERS);
            owners == keys && it.keep_their_keys(majority)
        };
        self.always(secs(3), "no key has two owners, and the majority keeps its own", is_safe);
        assert_eq!(self.owned.counts(&WORKERS), self.owned.counts(majority), "a minority has no keys after 3 s");
        self.always(secs(6), "no key has two owners, and the majority keeps its own", is_safe);
        assert!(majority.is_empty() || self.owned.is_divided_among(majority), "the majority has all keys");
        assert!(self.calls_find_owners(majority), "calls go to the majority, or fail without one");
        self.simulation.heal();
    }

    fn return_within_the_grace(&mut self, worker: &'static str, others: &[&str], is_killed: bool, away: Duration) {
        // A member that fails again within 10 s after its return waits longer before it is back.
        self.simulation.run_for(secs(8));
        let nothing_moves = |it: &Self| others.iter().all(|other| it.owned.of(other) == it.shares[other]);
        if is_killed {
            self.simulation.kill(worker);
        } else {
            self.simulation.pause(worker);
        }
        self.always(away, "no key and no call moves during the grace", |it| nothing_moves(it) && it.calls_stay());
        if is_killed {
            self.simulation.restart(worker);
        } else {
            self.simulation.resume(worker);
        }
        self.always(GRACE, "nothing moves after a return within the grace", |it| nothing_moves(it) && it.calls_stay());
    }

    fn go_away(&mut self, worker: &'static str, others: &[&str], is_drained: bool) {
        if is_drained {
            self.simulation.terminate(worker);
        } else {
            self.simulation.kill(worker);
        }
        let within = if is_drained { ms(500) } else { GRACE + secs(1) };
        self.always(within, "only the keys of the worker that goes move", |it| it.keep_their_keys(others));
        assert!(self.owned.is_divided_among(others), "its keys have moved within {within:?}");
        self.simulation.run_for(ms(500));
        assert!(self.calls_find_owners(others), "its calls have moved too");
        self.simulation.restart(worker);
    }

    /// Each worker has the keys again that it had at first.
    fn recover(&mut self) {
        self.simulation.settle();
        self.simulation.run_for(secs(2));
        assert!(*self.owned.0.borrow() == self.shares, "the keys are back at their owners");
        assert!(self.calls_find_owners(&WORKERS), "the calls are back at the owners");
    }
}

#[test]
fn the_guarantees_for_sharded_workers_hold() {
    for seed in seeds() {
        let mut history = History::new(seed);
        for round in 0..4 {
            let draw = |what: &str| key_hash(format!("{seed} {round} {what}").as_bytes());
            let mut workers = WORKERS;
            workers.sort_by_key(|name| draw(name));
            let (worker, others) = (workers[0], &workers[1..]);
            match draw("fault") % 6 {
                kind @ (0 | 1) => history.return_within_the_grace(worker, others, kind == 0, ms(draw("away") % 2_000)),
                kind @ (2 | 3) => history.go_away(worker, others, kind == 2),
                _ => {
                    let (first, rest) = workers.split_at(1 + draw("first") as usize % 2);
                    let (second, rest) = rest.split_at(usize::from(draw("second") % 3 == 0));
                    history.split([first, second, rest]);
                }
            }
            history.recover();
        }
        history.simulation.run_with_overlapping_faults(WORKERS, secs(15), 3);
        history.recover();
    }
}

/// With this seed, the caller gets the notices of the other workers before the instance of the restarted one.
#[test]
fn no_call_moves_while_a_restart_spreads() {
    let mut history = History::new(60);
    history.return_within_the_grace("c", &["a", "b", "d", "e"], true, ms(1_750));
    history.recover();
}

/// With this seed, workers lose the earlier start before they know the name of the new one.
#[test]
fn no_key_moves_in_an_instant_restart() {
    for has_disks in [false, true] {
        let mut history = History::with_disks_if(has_disks, 71);
        history.return_within_the_grace("c", &["a", "b", "d", "e"], true, Duration::ZERO);
        history.recover();
    }
}

#[test]
fn a_worker_that_was_forgotten_once_gets_no_grace_when_it_leaves() {
    let mut history = History::new(1);
    let worker = history.simulation.member("e");
    history.simulation.pause("e");
    history.simulation.run_for(secs(11 * 60));
    assert_eq!(history.simulation.member("a").members().len(), WORKERS.len(), "the caller is listed, and e is not");
    history.simulation.resume("e");
    history.recover();
    history.simulation.run_on("e", async move { drop(tokio::spawn(async move { worker.leave().await })) });
    history.simulation.run_for(ms(500));
    assert_eq!(history.owned.counts(&WORKERS[..4]), (KEYS, KEYS));
}

#[test]
fn a_worker_that_is_paused_beyond_the_grace_shares_its_keys_until_it_resumes() {
    let mut history = History::new(1);
    history.simulation.pause("e");
    history.simulation.run_for(GRACE * 2);
    assert_eq!(history.owned.counts(&WORKERS[..4]), (KEYS, KEYS));
    assert_eq!(history.owned.of("e"), history.shares["e"]);
    history.simulation.resume("e");
    history.recover();
}

#[test]
fn a_call_to_an_owner_says_why_there_is_none() {
    let mut history = History::new(1);
    let errors = |it: &History| it.called().filter_map(|(_, called)| called.err()).collect::<Vec<_>>();
    history.simulation.kill("e");
    history.simulation.run_for(secs(2));
    assert_eq!(errors(&history), vec![PickError::OwnerAway { name: "jobs".into() }; history.shares["e"].len()]);
    history.simulation.terminate("d");
    history.simulation.terminate("c");
    history.simulation.run_for(secs(10));
    assert_eq!(errors(&history), vec![PickError::NoMajority { name: "jobs".into(), workers: 5 }; KEYS]);
}

#[test]
fn a_worker_learns_where_its_keys_come_from_and_go() {
    let (mut simulation, told) = (Simulation::new(1), Rc::new(RefCell::new(Vec::new())));
    for (name, port) in [("a", 81), ("b", 82)] {
        let told = Rc::clone(&told);
        simulation.host(name, async move |builder: Builder| -> Ended {
            let registry = builder.start().await?;
            let _instance = registry.register(Instance::on_port("jobs", port)?).await?;
            let mut keys = KeyWatch::of(&registry, "jobs", Selector::new(), (0..KEYS).map(|key| key.to_string()));
            let follow = async {
                while let Some(moved) = keys.next().await {
                    let ports = |workers: BTreeMap<_, ServiceInstance>| -> Vec<_> {
                        workers.values().map(|worker| worker.address().port).collect()
                    };
                    let counts = (moved.gained.len(), moved.lost.len());
                    told.borrow_mut().push((name, counts, ports(moved.came_from), ports(moved.went_to)));
                }
                std::io::Result::Ok(())
            };
            let until_closed = async {
                tokio::select! { ended = follow => ended, () = registry.gate().closed() => Ok(()) }
            };
            Ok(registry.serve_until_signal(until_closed, secs(20)).await?)
        });
        simulation.settle();
        simulation.run_for(secs(1));
    }
    simulation.terminate("b");
    simulation.run_for(secs(5));
    let mut told = told.take();
    told.sort_by_key(|(name, ..)| *name);
    let share = told[1].1.1;
    let (of_a, of_b) = (vec![81; share], vec![82; share]);
    assert_eq!(
        told,
        [
            ("a", (KEYS, 0), vec![], vec![]),
            ("a", (0, share), vec![], of_b.clone()),
            ("a", (share, 0), of_b, vec![]),
            ("b", (share, 0), of_a.clone(), vec![]),
            ("b", (0, share), vec![], of_a),
        ]
    );
}
