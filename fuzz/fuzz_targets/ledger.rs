//! Tests what an agent reads about shared instances: pages of other agents, saved statements, and the private metadata
//! of copies. Whatever these say, an agent must be able to save its statements and to read them again.
#![no_main]

use std::sync::Arc;
use std::time::Duration;

use tidings_core::effect::{GoneReason, Report};
use tidings_core::ledger::{Ledger, LedgerRole, MemberPhase};
use tidings_core::membership::NodeId;
use tidings_core::records::Instance;
use tidings_core::time::{ClockReading, Time};
use tidings_registrations::ledger::{AgentLedger, SavedStatement};

const BEGIN_US: u64 = 1_800_000_000_000_000;

/// The most lines of one run.
const STEPS_MAX: usize = 32;

/// Reads `HOLDER ID KEY=VALUE ...`, where each key lacks its `tidings-`.
fn copy(line: &str) -> Option<(NodeId, Instance)> {
    let mut words = line.split(' ');
    let holder = NodeId(words.next()?.parse().ok()?);
    let mut instance = Instance::on_port("web", 80).ok()?.with_id(words.next()?);
    for (key, value) in words.filter_map(|word| word.split_once('=')) {
        instance = instance.with_meta(format!("tidings-{key}"), value);
    }
    instance.check().is_ok().then_some((holder, instance))
}

// A line is a saved statement, a copy that appears, or with `-` before it one that vanishes.
libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    tidings_core::wire::can_decode(bytes);
    let Ok(text) = str::from_utf8(bytes) else { return };
    let lines = || text.lines().take(STEPS_MAX);
    let mut ledger = Ledger::new(NodeId(1));
    ledger.phase = MemberPhase::Ready;
    ledger.set_time(ClockReading { now: Time::ZERO, unix_us: BEGIN_US });
    let mut ledger =
        AgentLedger::start(ledger, Some(lines().filter_map(|line| serde_json::from_str(line).ok()).collect()));
    for (step, line) in (0..).zip(lines()) {
        let elapsed = Duration::from_secs(step * step * step);
        ledger.ledger().set_time(ClockReading { now: elapsed.into(), unix_us: BEGIN_US + elapsed.as_micros() as u64 });
        let copy = copy(line.trim_start_matches('-'));
        let report = copy.clone().map(|(owner, instance)| match (line.starts_with('-'), Arc::new(instance).into()) {
            (true, instance) => Report::Down { owner, instance, reason: GoneReason::OwnerLeft },
            (false, instance) => Report::Up { owner, instance },
        });
        <dyn LedgerRole>::follow(&mut ledger, &mut report.into_iter().collect());
        if let Some((_, instance)) = copy {
            let _ = (ledger.reconcile(&instance), ledger.changes_for(&instance).are_applied_to(&instance));
        }
        ledger.take_due_pages();
        for saved in ledger.take_unsaved().into_iter().filter_map(|(_, saved)| saved) {
            let line = serde_json::to_string(&saved).expect("it has only text and numbers");
            serde_json::from_str::<SavedStatement>(&line).expect("what is saved can be read");
        }
    }
});
