//! Workers with replicas: what they and their callers are told, and random histories of the example `documents`.

#[path = "../../../examples/documents.rs"]
#[expect(dead_code, unreachable_pub, reason = "it is a program too")]
mod documents;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use tidings::select::shard::{KeyChanges, KeyWatch, Replicas};
use tidings::select::{PickError, key_hash};
use tidings::simulation::{Simulation, TcpListener};
use tidings::{Builder, Call, HttpClient, Instance, InstanceStatus, Selector, ServiceClient, ServiceInstance};

use self::documents::{Documents, exchange, shard_of};
use super::{Ended, idle, ms, secs, seeds};

/// The first letter of a name is the zone.
const SIX: [&str; 6] = ["a1", "a2", "b1", "b2", "c1", "c2"];
const GRACE: Duration = secs(5);

fn keys() -> impl Iterator<Item = String> {
    (0..100).map(|key| key.to_string())
}

fn names(workers: &[ServiceInstance]) -> Vec<String> {
    workers.iter().map(|one| one.member.name.to_string()).collect()
}

/// The name of a worker, and a result of its watch.
type Told = (&'static str, KeyChanges<String>);

/// Six workers that take 2 s to start and 2 s to hand over, and a caller.
struct Ring {
    simulation: Simulation,
    told: Rc<RefCell<Vec<Told>>>,
    client: ServiceClient,
}

impl Ring {
    fn new() -> Self {
        let mut simulation = Simulation::new(1);
        simulation.host("caller", idle);
        simulation.settle();
        let caller = simulation.member("caller");
        let client = simulation.run_on("caller", async move { caller.service("ring") });
        let mut ring = Self { simulation, told: Rc::default(), client };
        SIX.into_iter().for_each(|name| ring.add(name));
        ring.simulation.run_for(secs(15));
        ring.told.take();
        ring
    }

    fn add(&mut self, name: &'static str) {
        let told = Rc::clone(&self.told);
        self.simulation.host(name, async move |builder: Builder| -> Ended {
            let registry = builder.zone(&name[..1]).start().await?;
            let mut instance = Instance::on_port("ring", 80)?.with_id("ring");
            instance.status = InstanceStatus::Starting;
            let instance = registry.register(instance).await?;
            let watch = KeyWatch::of(&registry, "ring", Selector::new(), keys());
            let mut watch = watch.with_replicas(2)?.with_handover().with_grace(GRACE);
            let follow = async {
                while let Some(moved) = watch.next().await {
                    told.borrow_mut().push((name, moved));
                }
            };
            let live = async {
                tokio::time::sleep(secs(2)).await;
                instance.update(|instance| instance.status = InstanceStatus::Passing).await?;
                tidings::simulation::terminated().await;
                registry.begin_drain(secs(60))?;
                tokio::time::sleep(secs(2)).await;
                Ended::Ok(())
            };
            tokio::select! { () = follow => {}, ended = live => ended? }
            watch.finish_handover();
            // The member stays, so only the end of the handover can move the keys.
            std::future::pending().await
        });
    }

    fn replicas(&self) -> BTreeMap<String, Replicas> {
        keys().map(|key| (key.clone(), self.client.replicas(key.as_bytes()).unwrap())).collect()
    }

    fn holders(&self) -> BTreeMap<String, Vec<String>> {
        self.replicas().into_iter().map(|(key, found)| (key, names(&found.holders))).collect()
    }

    fn keys_where(&self, is_meant: impl Fn(&Replicas) -> bool) -> BTreeSet<String> {
        self.replicas().into_iter().filter(|(_, found)| is_meant(found)).map(|(key, _)| key).collect()
    }

    fn keys_of(&self, worker: &str) -> BTreeSet<String> {
        self.keys_where(|found| names(&found.holders).iter().any(|name| name == worker))
    }

    /// The keys of one kind that workers with this beginning of a name have been told.
    fn told(&self, workers: &str, kind: fn(&KeyChanges<String>) -> &Vec<String>) -> BTreeSet<String> {
        let told = self.told.borrow();
        told.iter().filter(|(name, _)| name.starts_with(workers)).flat_map(|(_, moved)| kind(moved)).cloned().collect()
    }

    fn workers_told(&self, fact: fn(&KeyChanges<String>) -> bool) -> Vec<&'static str> {
        self.told.borrow().iter().filter(|(_, moved)| fact(moved)).map(|(name, _)| *name).collect()
    }

    fn reached_by(&self, call: &Call) -> Result<String, PickError> {
        self.client.pick_for(call).map(|pick| pick.offered().member.name.to_string())
    }
}

#[test]
fn two_replicas_are_in_two_zones_and_the_first_is_the_owner() {
    let ring = Ring::new();
    for (key, holders) in ring.holders() {
        assert!(holders.len() == 2 && holders[0][..1] != holders[1][..1], "{holders:?}");
        assert_eq!(ring.reached_by(&Call::to_owner(key.as_bytes())).as_ref(), Ok(&holders[0]));
    }
}

#[test]
fn a_short_pause_moves_no_replica() {
    let mut ring = Ring::new();
    let (before, of_paused) = (ring.holders(), ring.keys_of("c2"));
    ring.simulation.pause("c2");
    ring.simulation.run_for(secs(3));
    assert_eq!(ring.keys_where(|found| (found.holders.len(), found.away) == (1, 1)), of_paused);
    ring.simulation.resume("c2");
    ring.simulation.run_for(secs(10));
    assert_eq!(ring.holders(), before);
    assert_eq!(ring.workers_told(|_| true), [""; 0]);
}

#[test]
fn a_restarted_worker_receives_its_keys_again_and_no_other_gets_them() {
    let mut ring = Ring::new();
    let (before, share) = (ring.holders(), ring.keys_of("c2"));
    ring.simulation.restart("c2");
    ring.simulation.run_for(secs(1));
    assert_eq!(ring.keys_where(|found| names(&found.receivers) == ["c2"] && found.away == 0), share);
    ring.simulation.run_for(secs(10));
    assert_eq!(ring.holders(), before);
    assert!(ring.workers_told(|_| true).iter().all(|name| *name == "c2"));
}

#[test]
fn a_worker_learns_once_that_it_was_out() {
    for away in [secs(10), secs(11 * 60)] {
        let mut ring = Ring::new();
        let share = ring.keys_of("c2");
        ring.simulation.pause("c2");
        ring.simulation.run_for(away);
        assert_eq!(ring.told("", |moved| &moved.gained), share);
        ring.simulation.resume("c2");
        ring.simulation.run_for(secs(10));
        assert_eq!(ring.workers_told(|moved| moved.was_out), ["c2"], "after {away:?}");
    }
}

#[test]
fn a_starting_worker_receives_its_keys_before_it_holds_them() {
    let mut ring = Ring::new();
    let before = ring.holders();
    ring.add("a3");
    ring.simulation.run_for(secs(1));
    let incoming = ring.told("a3", |moved| &moved.incoming);
    assert_eq!(ring.keys_where(|found| names(&found.receivers) == ["a3"]), incoming);
    assert_eq!((ring.holders(), ring.workers_told(|moved| moved.is_starting)), (before.clone(), vec!["a3"]));
    let came_from = ring.told.borrow()[0].1.came_from.clone();
    assert!(incoming.iter().all(|key| *came_from[key].member.name == *before[key][0]));
    let receiver = ring.replicas()[incoming.first().unwrap()].receivers[0].clone();
    assert_eq!(ring.reached_by(&Call::only_to(&receiver)).as_deref(), Ok("a3"));

    ring.simulation.run_for(secs(5));
    assert_eq!([ring.keys_of("a3"), ring.told("", |moved| &moved.gained)], [incoming.clone(), incoming.clone()]);
    assert_eq!(ring.told("", |moved| &moved.lost), incoming);
    assert!(ring.told.borrow().iter().flat_map(|(_, it)| it.went_to.values()).all(|to| &*to.member.name == "a3"));
}

#[test]
fn a_draining_worker_holds_its_keys_until_it_has_finished() {
    let mut ring = Ring::new();
    let (before, share) = (ring.holders(), ring.keys_of("b1"));
    ring.simulation.terminate("b1");
    ring.simulation.run_for(ms(1_500));
    assert_eq!((ring.holders(), ring.workers_told(|moved| moved.is_draining)), (before.clone(), vec!["b1"]));
    assert_eq!(ring.keys_where(|found| found.receivers.len() == 1), share);
    assert_eq!(ring.told("", |moved| &moved.incoming), share);
    assert!(before.iter().all(|(key, was)| ring.reached_by(&Call::to_owner(key.as_bytes())).as_ref() == Ok(&was[0])));
    ring.simulation.run_for(secs(1));
    assert_eq!((ring.keys_of("b1").len(), ring.told("", |moved| &moved.gained)), (0, share));
}

#[test]
fn a_worker_that_drains_before_it_has_served_takes_no_key() {
    let mut ring = Ring::new();
    let before = ring.holders();
    ring.add("a3");
    ring.simulation.run_for(ms(500));
    ring.simulation.member("a3").begin_drain(secs(60)).unwrap();
    ring.simulation.run_for(secs(1));
    assert_eq!((ring.holders(), ring.told("", |moved| &moved.gained).len()), (before, 0));
    assert_eq!(ring.told("a3", |moved| &moved.lost), ring.told("a3", |moved| &moved.incoming));
}

#[test]
fn a_draining_worker_that_falls_silent_has_its_grace_and_its_receivers_stay() {
    let mut ring = Ring::new();
    let share = ring.keys_of("b1");
    ring.simulation.terminate("b1");
    ring.simulation.run_for(secs(1));
    ring.simulation.kill("b1");
    ring.simulation.run_for(secs(4));
    assert_eq!(ring.keys_where(|found| (found.holders.len(), found.receivers.len(), found.away) == (1, 1, 1)), share);
    assert!(ring.told("", |moved| &moved.gained).is_empty() && ring.told("", |moved| &moved.lost).is_empty());
    ring.simulation.run_for(secs(3));
    assert_eq!(ring.told("", |moved| &moved.gained), share);
}

#[test]
fn a_call_to_one_instance_goes_to_no_other() {
    let mut ring = Ring::new();
    let holder = ring.replicas()["0"].holders[0].clone();
    assert_eq!(ring.reached_by(&Call::only_to(&holder)).as_deref(), Ok(&*holder.member.name));
    ring.simulation.kill(&holder.member.name);
    ring.simulation.run_for(secs(1));
    assert_eq!(ring.reached_by(&Call::only_to(&holder)), Err(PickError::InstanceUnavailable { name: "ring".into() }));
}

/// The example under a client that writes five documents a second.
struct History<'s> {
    simulation: &'s mut Simulation,
    drain_time: Duration,
    /// The workers that should run.
    workers: BTreeSet<String>,
    started: usize,
    draws: u64,
}

impl History<'_> {
    fn draw(&mut self, below: usize) -> usize {
        self.draws = key_hash(&self.draws.to_le_bytes());
        self.draws as usize % below
    }

    fn add(&mut self, zone: char) {
        self.started += 1;
        let (name, drain_time) = (format!("{zone}{}", self.started), self.drain_time);
        self.simulation.host(&name, async move |builder: Builder| {
            let listener = TcpListener::bind("0.0.0.0:80").await?;
            documents::worker(builder.zone(&zone.to_string()), listener, drain_time).await
        });
        self.workers.insert(name);
    }

    fn in_zone(&self, zone: char) -> Vec<String> {
        self.workers.iter().filter(|name| name.starts_with(zone)).cloned().collect()
    }

    fn stop(&mut self, worker: &str) {
        self.simulation.terminate(worker);
        self.simulation.run_until(|simulation| !simulation.is_running(worker));
    }

    /// Waits as a deployment does.
    fn wait_until_ready(&mut self, workers: &[String]) {
        self.simulation.run_for(ms(500));
        self.simulation.run_until(|simulation| {
            let Ok(service) = simulation.member("client").lookup("documents") else { return false };
            workers.iter().all(|worker| service.healthy().iter().any(|one| *one.member.name == **worker))
        });
    }

    /// Scales, deploys or pauses in one zone, which keeps two or three workers.
    fn disturb(&mut self, zone: char) {
        let workers = self.in_zone(zone);
        let one = workers[self.draw(workers.len())].clone();
        match self.draw(3) {
            0 if workers.len() == 2 => self.add(zone),
            0 => {
                self.stop(&one);
                self.workers.remove(&one);
            }
            1 => {
                for worker in workers {
                    self.stop(&worker);
                    self.simulation.restart(&worker);
                    self.wait_until_ready(&[worker]);
                }
            }
            _ => {
                let time = ms(self.draw(12_000) as u64);
                self.simulation.pause(&one);
                self.simulation.run_for(time);
                self.simulation.resume(&one);
            }
        }
    }

    /// The workers of a zone lose their memory, or only their network. Meanwhile another zone is disturbed.
    fn lose_zone(&mut self, zone: char, other: char) {
        let (workers, is_killed) = (self.in_zone(zone), self.draw(3) > 0);
        self.simulation.partition(&workers);
        workers.iter().filter(|_| is_killed).for_each(|worker| self.simulation.kill(worker));
        let time = ms(self.draw(8_000) as u64);
        self.simulation.run_for(time);
        self.disturb(other);
        self.simulation.heal();
        workers.iter().filter(|_| is_killed).for_each(|worker| self.simulation.restart(worker));
    }
}

async fn write(builder: Builder, acknowledged: Rc<RefCell<Documents>>) -> Ended {
    let registry = builder.start().await?;
    let client = HttpClient::new(registry.service("documents"));
    for number in 1..10_000 {
        let name = format!("document-{number}");
        let written = Documents::from([(name.clone(), (number, String::new()))]);
        if exchange(&client, &shard_of(&name), &written).await.is_ok() {
            acknowledged.borrow_mut().extend(written);
        }
        tokio::time::sleep(ms(200)).await;
    }
    Ok(())
}

/// How many acknowledged writes a random history loses.
fn lost_writes(simulation: &mut Simulation, seed: u64, drain_time: Duration) -> usize {
    let acknowledged = Rc::new(RefCell::new(Documents::new()));
    let noted = Rc::clone(&acknowledged);
    simulation.host("client", async move |builder| write(builder, Rc::clone(&noted)).await);
    let mut history = History { simulation, drain_time, workers: BTreeSet::new(), started: 0, draws: seed };
    "aabbcc".chars().for_each(|zone| history.add(zone));
    for _ in 0..4 {
        history.wait_until_ready(&history.workers.iter().cloned().collect::<Vec<_>>());
        let (time, first, second) = (ms(history.draw(4_000) as u64), history.draw(3), 1 + history.draw(2));
        history.simulation.run_for(time);
        let [zone, other] = [first, first + second].map(|index| ['a', 'b', 'c'][index % 3]);
        if history.draw(2) == 0 { history.lose_zone(zone, other) } else { history.disturb(zone) }
    }
    history.wait_until_ready(&history.workers.iter().cloned().collect::<Vec<_>>());
    simulation.run_for(secs(10));

    let (registry, mut lost) = (simulation.member("client"), acknowledged.take());
    assert!(lost.len() > 40, "only {} writes were acknowledged", lost.len());
    simulation.run_on("client", async move {
        let client = HttpClient::new(registry.service("documents"));
        for shard in lost.keys().map(|name| shard_of(name)).collect::<BTreeSet<_>>() {
            let found = exchange(&client, &shard, &Documents::new()).await.unwrap();
            lost.retain(|name, _| !found.contains_key(name));
        }
        lost.len()
    })
}

#[test]
fn the_example_loses_no_acknowledged_write() {
    for seed in seeds() {
        Simulation::for_seeds([seed], |simulation| assert_eq!(lost_writes(simulation, seed, secs(120)), 0));
    }
}

#[test]
fn the_example_loses_writes_without_time_for_its_handover() {
    assert!((0..20).any(|seed| lost_writes(&mut Simulation::new(seed), seed, Duration::ZERO) > 0));
}
