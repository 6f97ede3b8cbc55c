//! The tasks that run checks. Each task runs one check at its interval, and never starts a run before the last one
//! ended. A task holds only a weak reference to [`LocalServices`](super::LocalServices), and ends with it.

mod descriptors;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use self::descriptors::CheckDescriptors;
use super::running::LocalServicesInner;
use crate::checks::{self, AliasCheck, Check, CheckKind, CheckOutcome, KnownListeners, Level, NotRun};
use tidings::internal::Panics;
use tidings::registry::{EventStream, Registry};
use tidings_core::effect::{Event, Report};
use tidings_core::membership::MemberState;
use tidings_core::records::{InstanceStatus, Key};
use tidings_core::view::scope::LookupScope;
use tidings_registrations::NumberedCheck;

/// Longest time until the first run of a check. Checks that start together are spread over this time.
const FIRST_RUN_WITHIN: Duration = Duration::from_secs(1);

/// Delay between a change and the next evaluation of an alias check, so that changes are handled together.
const ALIAS_EVALUATION_DELAY: Duration = Duration::from_millis(10);

/// A check is slow if its last run took this long, or timed out. A wait of this length for its turn is reported.
const SLOW_AFTER: Duration = Duration::from_secs(1);

/// The running tasks, by check id.
#[derive(Debug, Default)]
pub(super) struct CheckTasks {
    tasks: BTreeMap<Arc<str>, CheckTask>,
    descriptors: Arc<CheckDescriptors>,
}

/// The task of one definition of a check. Dropping this ends the task.
#[derive(Debug)]
struct CheckTask {
    serial: u64,
    task: JoinHandle<()>,
}

impl Drop for CheckTask {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl CheckTasks {
    /// Ends the tasks of checks that were removed or redefined, and starts those of new checks on `runtime`.
    pub(super) fn update(
        &mut self,
        runtime: &Handle,
        shared: &Weak<LocalServicesInner>,
        panics: &Panics,
        changed: Vec<(Arc<str>, Option<NumberedCheck>)>,
    ) {
        for (id, wanted) in changed {
            let needs_task = |kind: &CheckKind| kind.runs_at_interval() || matches!(kind, CheckKind::Alias(_));
            let Some(NumberedCheck { serial, check }) = wanted.filter(|one| needs_task(&one.check.kind)) else {
                self.tasks.remove(&id);
                continue;
            };
            if self.tasks.get(&id).is_some_and(|running| running.serial == serial) {
                continue;
            }
            let reporter = CheckReporter { shared: Weak::clone(shared), id: Arc::clone(&id), serial };
            let panics = panics.clone();
            let task = match &check.kind {
                CheckKind::Alias(alias) => {
                    runtime.spawn(panics.fatal("follows an alias check", follow_alias(reporter, alias.clone())))
                }
                _ => {
                    let runs = run_repeatedly(reporter, check, Arc::clone(&self.descriptors), panics.clone());
                    runtime.spawn(panics.fatal("repeats a check", runs))
                }
            };
            self.tasks.insert(id, CheckTask { serial, task });
        }
    }
}

/// Passes the results of one check to the registered services.
struct CheckReporter {
    shared: Weak<LocalServicesInner>,
    id: Arc<str>,
    serial: u64,
}

impl CheckReporter {
    /// Reports a result. Returns whether the registered services still exist; otherwise the task must end.
    fn report(&self, outcome: CheckOutcome) -> bool {
        let Some(shared) = self.shared.upgrade() else { return false };
        shared.with(|writes| writes.apply_result(&self.id, Some(self.serial), outcome));
        true
    }

    /// Reports that the check could not be run. Returns whether the registered services still exist.
    fn could_not_run(&self, NotRun(why): &NotRun) -> bool {
        let Some(shared) = self.shared.upgrade() else { return false };
        shared.with(|writes| writes.note_not_run(&self.id, self.serial, why));
        true
    }
}

/// Runs a check forever. The interval counts from start to start, so that a failure is known within interval and
/// timeout.
async fn run_repeatedly(
    reporter: CheckReporter,
    mut check: Arc<Check>,
    descriptors: Arc<CheckDescriptors>,
    panics: Panics,
) {
    let (first, phase) = spread(&reporter.id, reporter.serial, check.interval);
    let mut next = Instant::now() + first;
    let mut wait = phase;
    let mut is_slow = false;
    let mut listeners = KnownListeners::default();
    loop {
        tokio::time::sleep_until(next).await;
        if let Some((port, shared)) = check.port_at_member.zip(reporter.shared.upgrade()) {
            let address = SocketAddr::new(shared.registry.peer().addr.ip().to_canonical(), port);
            Arc::make_mut(&mut check).kind = CheckKind::Tcp { addr: address.to_string() };
        }
        let mut turn = pin!(descriptors.reserve(&check.kind, is_slow));
        let reserved = match timeout(SLOW_AFTER, &mut turn).await {
            Ok(reserved) => reserved,
            Err(_) if reporter.could_not_run(&NotRun(descriptors.shortage())) => turn.await,
            Err(_) => return,
        };
        let began = Instant::now();
        // The panic is contained: a service whose answer makes its check panic must not end the member.
        let ran = panics.clone().contained("runs a check", checks::run(&check, &mut listeners)).await;
        drop(reserved);
        is_slow = began.elapsed() >= SLOW_AFTER.min(check.timeout);
        let is_heard = match ran.unwrap_or_else(|| Err(NotRun("its run panicked, which is a bug".to_owned()))) {
            Ok(outcome) => reporter.report(outcome),
            Err(not_run) => reporter.could_not_run(&not_run),
        };
        if !is_heard {
            return;
        }
        // If a run took longer than the interval, the next run starts at once, and all others that were missed are
        // skipped.
        next = (next + wait).max(Instant::now());
        wait = check.interval;
    }
}

/// The delay before the first run of a check, and between the first and the second. Both are derived from a hash, so
/// that the runs of checks that start together are spread over their interval.
fn spread(id: &str, serial: u64, interval: Duration) -> (Duration, Duration) {
    let draw = xxh3_64_with_seed(id.as_bytes(), serial);
    let share = |bits: u64| (bits & 0xffff) as f64 / 65_536.0;
    (interval.min(FIRST_RUN_WITHIN).mul_f64(share(draw)), interval.mul_f64(0.5 + 0.5 * share(draw >> 16)))
}

/// Runs an alias check: reports the level of another instance or member whenever it changes.
async fn follow_alias(reporter: CheckReporter, alias: AliasCheck) {
    let Some((mut changes, mut events)) = reporter.shared.upgrade().map(|shared| subscribe_to_changes(&shared, &alias))
    else {
        return;
    };
    let mut told = None;
    loop {
        let Some(outcome) = reporter.shared.upgrade().map(|shared| evaluate_alias(&shared, &alias)) else { return };
        if told.as_ref() != Some(&outcome) {
            told = Some(outcome.clone());
            if !reporter.report(outcome) {
                return;
            }
        }
        let is_over = match &mut events {
            Some(events) => until_concerned(events, &alias).await.is_none(),
            None => changes.changed().await.is_err(),
        };
        if is_over {
            return;
        }
        // The events of a short time are handled with one evaluation.
        tokio::time::sleep(ALIAS_EVALUATION_DELAY).await;
        if let Some(shared) = reporter.shared.upgrade().filter(|_| events.is_some()) {
            events = Some(shared.registry.events());
        }
    }
}

/// Waits for an event that may change the level of an alias; `None` if the member has stopped.
async fn until_concerned(events: &mut EventStream, alias: &AliasCheck) -> Option<()> {
    loop {
        match events.next_report().await? {
            Ok(
                Report::Up { instance, .. }
                | Report::Changed { instance, .. }
                | Report::Down { instance, .. }
                | Report::HandOver { instance, .. },
            ) if alias.instance.as_deref() != Some(instance.id().as_str()) => {}
            Ok(Report::Event(Event::MemberUp(member) | Event::MemberChanged(member)))
                if alias.member.as_deref() != Some(&member.name) => {}
            _ => return Some(()),
        }
    }
}

/// What to watch for changes of an alias: the registrations at this agent and, if it names a member, cluster events.
fn subscribe_to_changes(
    shared: &LocalServicesInner,
    alias: &AliasCheck,
) -> (watch::Receiver<u64>, Option<EventStream>) {
    (shared.signals.revision.subscribe(), alias.member.is_some().then(|| shared.registry.events()))
}

fn evaluate_alias(shared: &LocalServicesInner, alias: &AliasCheck) -> CheckOutcome {
    match (&alias.member, &alias.instance) {
        (Some(member), instance) => evaluate_member(&shared.registry, member, instance.as_deref()),
        (None, Some(instance)) => {
            let id = Key::from(instance.as_str());
            let status = shared.with(|writes| writes.published(&id)).map(|instance| instance.status.clone());
            alias_outcome(instance, status.as_ref())
        }
        (None, None) => CheckOutcome::critical("the alias names no instance and no member"),
    }
}

fn evaluate_member(registry: &Registry, name: &str, instance: Option<&str>) -> CheckOutcome {
    let members = registry.members();
    // A restarted member may be listed twice under its name. In that case the reachable one counts.
    let member = members.iter().filter(|member| *member.name == *name).min_by_key(|member| member.state as u8);
    let Some(member) = member else { return CheckOutcome::critical(format!("no member {name} is known")) };
    let state = member.state;
    let Some(id) = instance else {
        let output = format!("member {name} is {}", state.as_str());
        return if state == MemberState::Reachable {
            CheckOutcome::passing(output)
        } else {
            CheckOutcome::critical(output)
        };
    };
    if state != MemberState::Reachable {
        return CheckOutcome::critical(format!("member {name} is {}", state.as_str()));
    }
    let services = registry.scoped(LookupScope::all()).services();
    let mut offered = services.iter().flat_map(|service| service.packed());
    let found = offered.find(|one| one.member.peer.id == member.peer.id && one.instance.id().as_str() == id);
    alias_outcome(id, found.map(|found| found.instance.unpack().status.clone()).as_ref())
}

fn alias_outcome(id: &str, status: Option<&InstanceStatus>) -> CheckOutcome {
    let level = match status {
        Some(InstanceStatus::Passing) => Level::Passing,
        Some(InstanceStatus::Warning) => Level::Warning,
        Some(_) | None => Level::Critical,
    };
    let is = status.map_or_else(|| "not registered".to_owned(), ToString::to_string);
    CheckOutcome::new(level, format!("instance {id} is {is}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checks_that_begin_at_once_run_spread_over_their_interval() {
        let interval = Duration::from_secs(10);
        let mut seconds = [0; 10];
        for n in 0..10_000 {
            let (first, second) = spread(&format!("service:web-{n}"), n, interval);
            assert!(first <= FIRST_RUN_WITHIN && second <= interval, "a failure would be known too late");
            seconds[(first + second).as_secs() as usize % 10] += 1;
        }
        // The second run falls 5 to 11 s after the start, and later ones follow every 10 s.
        assert!(seconds.iter().filter(|count| **count > 500).count() >= 6, "{seconds:?}");
    }
}
