//! Random histories of instances that fail, for each rule that only prefers some instances to others.

use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tidings::select::balance::BalancerName;
use tidings::select::{Candidate, Picker, Subset, key_hash};
use tidings::simulation::Simulation;
use tidings::{Builder, Call, Failure, Instance, Registry, Selector, ServiceClient};
use tidings_core::sources::{Import, Importer, SourceEvent, SourceKind};
use tidings_core::time::Time;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::{idle, ms, secs, seeds};

const EVERY: Duration = ms(50);
const PATIENCE: Duration = secs(2);
const FAULT: Range<Duration> = secs(3)..secs(48);
const NOTICED: Range<Duration> = secs(18)..FAULT.end;
const RECOVERED: Range<Duration> = secs(78)..secs(88);

#[derive(Clone, Copy, PartialEq, Debug)]
enum Preference {
    Zone,
    Subset,
    Session,
    Group,
    Region,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Defect {
    Fails,
    /// The caller gives up, and reports no outcome.
    Hangs,
    Refuses,
    /// One call in five still succeeds.
    MostlyFails,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Hit {
    Preferred,
    All,
    /// Every tenth call is the same bad request, which fails at each instance.
    BadRequest,
}

#[derive(Clone, Copy, Debug)]
struct Case {
    seed: u64,
    preference: Preference,
    defect: Defect,
    hit: Hit,
    balancer: BalancerName,
    is_idempotent: bool,
}

#[derive(Default, Debug)]
struct Made {
    at: Duration,
    is_bad: bool,
    /// For each attempt, whether it went to a preferred instance.
    attempts: Vec<bool>,
    has_failed: bool,
}

impl Case {
    fn of(seed: u64, preference: Preference, hit: Hit) -> Self {
        let draw = |what: &str| key_hash(format!("{seed} {preference:?} {what}").as_bytes()) as usize;
        let balancers: Vec<_> = BalancerName::all().filter(|name| name.as_str() != "maglev").collect();
        Self {
            seed,
            preference,
            hit,
            defect: [Defect::Fails, Defect::Hangs, Defect::Refuses, Defect::MostlyFails][draw("defect") % 4],
            balancer: balancers[draw("balancer") % balancers.len()],
            is_idempotent: draw("idempotent") % 2 == 0,
        }
    }

    fn draw(self, what: impl std::fmt::Debug) -> u64 {
        key_hash(format!("{} {what:?}", self.seed).as_bytes())
    }

    async fn client(self, member: &Registry) -> ServiceClient {
        let (near, far) = (1 + self.draw("near") % 4, 1 + self.draw("far") % 4);
        let mut abroad = Vec::new();
        for port in 1..=near + far {
            let instance = Instance::on_port("web", port as u16).unwrap();
            let instance = match self.preference {
                Preference::Region if port > near => {
                    abroad.push(Instance::new("web", format!("10.9.0.1:{port}")).unwrap().with_id(&port.to_string()));
                    continue;
                }
                Preference::Zone if port <= near => instance.with_zone("near"),
                Preference::Group if port <= near => instance.with_group("vip"),
                _ => instance,
            };
            member.register(instance).await.unwrap().keep();
        }
        import_from_us(member, abroad).await;
        let picker = Picker::new(member.reader(), "web").with_balancer(self.balancer.balancer());
        ServiceClient::new(match self.preference {
            Preference::Zone => picker.with_selector(Selector::new().near(["near"])),
            Preference::Subset => picker.with_subset(Subset::of(near as usize, "shop")),
            Preference::Group => picker.with_selector(Selector::new().group("vip").or_default_group()),
            Preference::Region => picker.with_selector(Selector::new().failover()),
            Preference::Session => picker,
        })
    }

    async fn attempt(self, number: u64, is_hit: bool) -> Result<(), Failure<()>> {
        match self.defect {
            _ if !is_hit => {}
            _ if self.hit == Hit::BadRequest => return Err(Failure::Failed(())),
            Defect::MostlyFails if self.draw(("luck", number)).is_multiple_of(5) => {}
            Defect::Fails | Defect::MostlyFails => return Err(Failure::Failed(())),
            Defect::Hangs => std::future::pending().await,
            Defect::Refuses => return Err(Failure::Refused(())),
        }
        sleep(ms(20 + self.draw(number) % 100)).await;
        Ok(())
    }

    async fn calls(self, member: Registry) -> Vec<Made> {
        let client = self.client(&member).await;
        let mut preferred: Vec<_> = client.picker().candidates().unwrap().iter().map(|one| one.token()).collect();
        let mut call = if self.is_idempotent { Call::new().idempotent() } else { Call::new() };
        if self.preference == Preference::Session {
            preferred.truncate(1);
            call = call.to(preferred[0]);
        }
        let (began, mut calls) = (Instant::now(), JoinSet::new());
        for number in 0..(RECOVERED.end.as_millis() / EVERY.as_millis()) as u64 {
            let (client, call, preferred) = (client.clone(), call.clone(), preferred.clone());
            let (at, is_bad) = (began.elapsed(), self.hit == Hit::BadRequest && number % 10 == 9);
            calls.spawn(async move {
                let attempts = Mutex::new(Vec::new());
                let attempt = async |instance: Arc<Candidate>| {
                    let is_preferred = preferred.contains(&instance.token());
                    attempts.lock().unwrap().push(is_preferred);
                    let is_meant = self.hit == Hit::All || (self.hit == Hit::Preferred && is_preferred);
                    self.attempt(number, is_bad || (is_meant && FAULT.contains(&at))).await
                };
                let has_failed =
                    !timeout(PATIENCE, client.call_borrowing(call, attempt)).await.is_ok_and(|it| it.is_ok());
                Made { at, is_bad, attempts: attempts.into_inner().unwrap(), has_failed }
            });
            sleep(EVERY).await;
        }
        calls.join_all().await
    }
}

/// Publishes instances of another region, as a gateway does.
async fn import_from_us(member: &Registry, instances: Vec<Instance>) {
    let imports = instances.into_iter().map(|instance| Import { node: "far".into(), instance });
    let mut importer = Importer::new("us".into(), SourceKind::Region);
    importer.handle(Time::ZERO, 1, SourceEvent::Snapshot(imports.collect()));
    for _ in ["instances", "state"] {
        let results = member.seam().publish_imports(importer.inputs(Time::ZERO, 100)).await.unwrap();
        importer.published(Time::ZERO, results);
    }
}

/// Runs a history for each seed and each preference.
fn histories(hit: Hit, check: impl Fn(Case, &[Made])) {
    for seed in seeds() {
        for preference in
            [Preference::Zone, Preference::Subset, Preference::Session, Preference::Group, Preference::Region]
        {
            let mut simulation = Simulation::new(seed);
            simulation.host("shop", async |builder: Builder| idle(builder.failover(["us"])).await);
            simulation.settle();
            let case = Case::of(seed, preference, hit);
            check(case, &simulation.run_on("shop", case.calls(simulation.member("shop"))));
        }
    }
}

fn share(calls: &[Made], during: Range<Duration>, counts: impl Fn(&Made) -> bool) -> f64 {
    let calls = || calls.iter().filter(|call| during.contains(&call.at));
    calls().filter(|call| counts(call)).count() as f64 / calls().count() as f64
}

fn went_elsewhere(call: &Made) -> bool {
    call.attempts != [true]
}

#[test]
fn a_preference_yields_to_failures_and_returns() {
    histories(Hit::Preferred, |case, calls| {
        assert_eq!(share(calls, secs(0)..FAULT.start, went_elsewhere), 0.0, "{case:?}");
        let failed = share(calls, NOTICED, |call| call.has_failed);
        println!("failed {:?} {:?} {failed:.4}", case.preference, case.defect);
        assert!(failed <= 0.05, "{case:?}: {failed} of the calls fail");
        // A session stays away for as long as its instance is ejected.
        if case.preference != Preference::Session {
            assert_eq!(share(calls, RECOVERED, went_elsewhere), 0.0, "{case:?}");
        }
    });
}

#[test]
fn if_all_instances_fail_the_attempts_stay_within_the_budget_and_the_calls_return() {
    histories(Hit::All, |case, calls| {
        let retries: usize = calls.iter().map(|call| call.attempts.len() - 1).sum();
        let budget =
            calls.iter().filter(|call| call.at < FAULT.end).count() / 5 + 10 * (FAULT.end.as_secs() as usize + 11);
        // A refused connection puts no load on an instance, and needs no budget.
        assert!(retries <= budget || case.defect == Defect::Refuses, "{case:?}: {retries} retries");
        assert_eq!(share(calls, FAULT.end..RECOVERED.end, |call| call.has_failed), 0.0, "{case:?}");
        if case.preference != Preference::Session {
            assert_eq!(share(calls, RECOVERED, went_elsewhere), 0.0, "{case:?}");
        }
    });
}

#[test]
fn one_bad_request_moves_no_other_call() {
    histories(Hit::BadRequest, |case, calls| {
        assert_eq!(share(calls, secs(0)..RECOVERED.end, |call| !call.is_bad && went_elsewhere(call)), 0.0, "{case:?}");
    });
}

#[test]
fn calls_without_an_outcome_stay_where_they_are_preferred() {
    let mut simulation = Simulation::new(1);
    simulation.host("shop", idle);
    simulation.settle();
    let member = simulation.member("shop");
    simulation.run_on("shop", async move {
        let client = Case::of(1, Preference::Zone, Hit::Preferred).client(&member).await;
        for _ in 0..600 {
            let pick = client.pick().unwrap();
            assert_eq!(pick.instance().zone.as_deref(), Some("near"));
            sleep(EVERY).await;
        }
    });
}
