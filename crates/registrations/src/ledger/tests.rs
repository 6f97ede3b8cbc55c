//! Ledgers that hand each other their pages without a node, for limits and long times. The simulator has the faults.

use std::sync::Arc;
use std::time::Duration;

use proptest::prelude::*;

use super::*;
use tidings_core::effect::{GoneReason, Report};
use tidings_core::journal::JournalEntry as _;
use tidings_core::ledger::*;
use tidings_core::own::{FieldChange, Maintenance, OperatorChanges};
use tidings_core::records::{Instance, Statement};
use tidings_core::time::{ClockReading, Time};
use tidings_core::wire::{decode_statement, encode_statement};

const BEGIN_US: u64 = 1_700_000_000_000_000;

fn started(number: u64, at: Duration, saved: Vec<SavedStatement>) -> AgentLedger {
    let mut ledger = Ledger::new(NodeId(number));
    ledger.phase = MemberPhase::Ready;
    set_clocks(&mut ledger, at);
    let mut started = AgentLedger::start(ledger, Some(saved));
    started.entries.is_restored = true;
    started
}

fn agent(number: u64) -> AgentLedger {
    started(number, Duration::ZERO, Vec::new())
}

fn set_clocks(ledger: &mut Ledger, at: Duration) {
    ledger.set_time(ClockReading { now: at.into(), unix_us: BEGIN_US + at.as_micros() as u64 });
}

/// Lets `span` pass in 20 steps, and hands all pages round after each.
fn run(ledgers: &mut [AgentLedger], span: Duration) {
    for _ in 0..20 {
        for index in 0..ledgers.len() {
            let ledger = &mut ledgers[index];
            let at = ledger.clock.now().since(Time::ZERO) + span / 20;
            set_clocks(&mut ledger.ledger, at);
            ledger.role().follow(&mut Vec::new());
            let owner = ledger.me;
            let pages = ledger.take_due_pages();
            for page in pages {
                let bytes = encode_statement(&Statement::Page(page)).expect("a page fits into a record");
                let Ok(Statement::Page(page)) = decode_statement(&bytes) else { panic!("it reads back") };
                for other in ledgers.iter_mut().filter(|other| other.me != owner) {
                    other.role().read_page(owner, page.clone());
                }
            }
        }
    }
}

fn key(name: &str, lease: i64) -> Instance {
    Instance::on_port("web", 80).unwrap().with_id(name).with_meta(metadata::ETCD_LEASE, format!("{lease:x}/60"))
}

fn id(name: &str) -> SharedId {
    SharedId::new(IdSpace::Etcd, name, None, None)
}

fn registered(ledger: &mut AgentLedger, name: &str, lease: i64) -> Instance {
    let mut instance = key(name, lease);
    ledger.register(&mut instance).unwrap();
    see(ledger, ledger.me, &instance);
    instance
}

/// Returns what the view is told.
fn see(ledger: &mut AgentLedger, owner: NodeId, replica: &Instance) -> Vec<Report> {
    let mut reports = vec![Report::Up { owner, instance: Arc::new(replica.clone()).into() }];
    ledger.role().follow(&mut reports);
    reports
}

fn lose(ledger: &mut AgentLedger, owner: NodeId, replica: &Instance, reason: GoneReason) {
    ledger.role().follow(&mut vec![Report::Down { owner, instance: Arc::new(replica.clone()).into(), reason }]);
}

fn remove(ledger: &mut AgentLedger, name: &str, retention: Retention) {
    let rank = ledger.next_rank().unwrap();
    ledger.remove(&[Removal::Id(id(name), retention)], rank, false).unwrap();
}

fn saved(ledger: &mut AgentLedger) -> Vec<SavedStatement> {
    ledger.take_unsaved().into_iter().filter_map(|(_, entry)| entry).collect()
}

#[test]
fn a_cluster_without_shared_instances_gets_no_page_and_no_wake_up() {
    let mut ledger = agent(1);
    assert_eq!(see(&mut ledger, NodeId(2), &Instance::on_port("web", 80).unwrap().with_id("own")).len(), 1);
    assert!(
        ledger.take_due_pages().is_empty()
            && ledger.next_wake().or(ledger.next_publication()).is_none()
            && !ledger.has_unsaved()
    );
}

#[test]
fn only_the_keepers_go_on_publishing_a_removal_and_all_forget_it_in_time() {
    let mut all: Vec<_> = (1..=6).map(agent).collect();
    remove(&mut all[5], "web/1", Retention::Brief);
    run(&mut all, BRIEF_KEPT / 2);
    let publishes =
        |ledger: &AgentLedger| ledger.store.about(id("web/1")).any(|one| ledger.publishing.has(&one.slot()));
    assert_eq!(all.iter().map(publishes).collect::<Vec<_>>(), [true, true, true, false, false, false]);
    run(&mut all, BRIEF_KEPT);
    assert!(all.iter().all(|ledger| ledger.statements_len() == 0));
}

#[test]
fn a_removal_stays_while_its_replica_is_in_view_or_may_run_behind_a_partition() {
    let replica = registered(&mut agent(1), "web/1", 7);
    let mut all = [agent(2)];
    see(&mut all[0], NodeId(1), &replica);
    remove(&mut all[0], "web/1", Retention::Brief);
    run(&mut all, 3 * BRIEF_KEPT);
    lose(&mut all[0], NodeId(1), &replica, GoneReason::Forgotten);
    run(&mut all, LASTING_KEPT / 2);
    assert!(see(&mut all[0], NodeId(1), &replica).is_empty());
}

#[test]
fn a_start_doubts_a_lease_or_what_0_1_3_has_saved_only_if_a_removal_was_forgotten_meanwhile() {
    let serve = ReplicaAction::Serve(OperatorChanges::default());
    for (forgotten, expected) in [
        (None, [serve.clone(), serve.clone()]),
        (Some(Retention::Brief), [serve.clone(), ReplicaAction::Withdraw]),
        (Some(Retention::Lasting), [ReplicaAction::Withhold, serve.clone()]),
    ] {
        let mut all = [agent(1), agent(2)];
        let replicas = [registered(&mut all[0], "web/lasting", 0), registered(&mut all[0], "web/leased", 7)];
        remove(&mut all[1], "web/seen", Retention::Lasting);
        run(&mut all, Duration::from_secs(1));
        let mut disk = saved(&mut all[0]);
        disk.retain(|entry| entry.key() != "contact");
        for number in 0..PAGES_MAX {
            all[1].role().read_page(NodeId(1), LedgerPage { number, ..LedgerPage::default() });
        }
        if let Some(retention) = forgotten {
            remove(&mut all[1], "web/missed", retention);
        }
        run(&mut all[1..], 2 * LASTING_KEPT);
        all[0] = started(1, 2 * LASTING_KEPT, disk);
        run(&mut all, Duration::from_secs(1));
        assert_eq!(replicas.map(|replica| all[0].restore(&replica)), expected, "{forgotten:?}");
    }
}

#[test]
fn an_entry_that_was_removed_before_its_holder_restored_it_is_not_counted() {
    let mut all = [agent(1), agent(2)];
    let replica = registered(&mut all[0], "web/1", 0);
    see(&mut all[1], NodeId(1), &replica);
    remove(&mut all[1], "web/1", Retention::Lasting);
    all[0] = agent(1);
    run(&mut all, Duration::from_secs(1));
    assert_eq!((all[0].restore(&replica), all[0].entries_len()), (ReplicaAction::Withdraw, 0));
}

#[test]
fn a_lease_that_moves_does_not_undo_a_removal_that_its_new_holder_has_not_seen() {
    let mut all = [agent(1), agent(2)];
    let mut replica = registered(&mut all[0], "web/1", 7);
    see(&mut all[1], NodeId(1), &replica);
    remove(&mut all[0], "web/1", Retention::Brief);
    set_clocks(&mut all[1].ledger, Duration::from_secs(1));
    all[1].move_here(&mut replica).unwrap();
    see(&mut all[1], NodeId(2), &replica);
    run(&mut all, Duration::from_secs(1));
    assert!(all[1].current(&id("web/1")).is_none());
}

/// Lets periods pass in which the ledgers are in touch. Only short steps count for that.
fn catch_up(ledgers: &mut [AgentLedger]) {
    for _ in 0..4 {
        run(ledgers, LedgerBounds::default().caught_up_after);
    }
}

#[test]
fn after_a_long_cut_only_the_entry_is_withheld_that_the_other_side_has_seen_and_removed() {
    let mut all = [agent(1), agent(2)];
    let [removed, kept] = ["web/removed", "web/kept"].map(|name| registered(&mut all[0], name, 0));
    for replica in [&removed, &kept] {
        see(&mut all[1], NodeId(1), replica);
        lose(&mut all[1], NodeId(1), replica, GoneReason::Forgotten);
    }
    remove(&mut all[1], "web/removed", Retention::Lasting);
    let new = registered(&mut all[0], "web/new", 0);
    remove(&mut all[0], "web/own", Retention::Lasting);
    for side in all.chunks_mut(1) {
        catch_up(side);
        run(side, 2 * LASTING_KEPT);
        side[0].publishing.renew_header();
    }
    for replica in [&removed, &kept, &new] {
        see(&mut all[1], NodeId(1), replica);
    }
    run(&mut all, Duration::from_secs(1));
    let serve = ReplicaAction::Serve(OperatorChanges::default());
    assert_eq!(
        [removed, kept, new].map(|replica| all[0].reconcile(&replica)),
        [ReplicaAction::Withhold, serve.clone(), serve]
    );
    assert!(all.iter().all(|ledger| ledger.sync.own.is_stale));
    catch_up(&mut all);
    assert!(all.iter().all(|ledger| !ledger.sync.own.is_stale));
}

#[test]
fn an_entry_that_a_lease_has_replaced_does_not_return_with_an_agent_that_has_saved_it() {
    let mut all = [agent(1)];
    let entry = registered(&mut all[0], "web/1", 0);
    let leased = registered(&mut all[0], "web/1", 7);
    lose(&mut all[0], NodeId(1), &leased, GoneReason::Withdrawn);
    run(&mut all, 3 * BRIEF_KEPT);
    assert!(see(&mut all[0], NodeId(2), &entry).is_empty());
}

#[test]
fn the_lead_of_a_clock_that_was_ahead_goes_on_while_the_agent_is_stopped() {
    let mut before = agent(1);
    let year_us = 365 * 86_400_000_000;
    let day = Duration::from_secs(86_400);
    before.ledger.observe(BEGIN_US + year_us);
    before.follow_lead();
    assert_eq!(started(1, day, saved(&mut before)).clock.lead_us(), year_us);
}

#[test]
fn a_change_lasts_as_long_as_its_instance_and_a_while_longer() {
    let mut all = [agent(1)];
    let replica = registered(&mut all[0], "web/1", 7);
    all[0].change(&id("web/1"), FieldChange::Weight(5), false).unwrap();
    run(&mut all, 5 * BRIEF_KEPT);
    lose(&mut all[0], NodeId(1), &replica, GoneReason::Withdrawn);
    run(&mut all, BRIEF_KEPT / 2);
    assert!(all[0].changes_for(&key("web/1", 8)).weight.is_some());
    run(&mut all, BRIEF_KEPT);
    assert_eq!(all[0].statements_len(), 0);
}

#[test]
fn the_revocation_by_a_predecessor_never_ends_a_change() {
    let mut all = [agent(1)];
    registered(&mut all[0], "web/1", 7);
    all[0].change(&id("web/1"), FieldChange::Weight(5), false).unwrap();
    registered(&mut all[0], "web/1", 8);
    all[0].close_session(SessionKey { space: IdSpace::Etcd, id: 7 }, false).unwrap();
    let replica = registered(&mut all[0], "web/1", 9);
    for _ in 0..30 {
        run(&mut all, BRIEF_KEPT / 10);
        assert!(all[0].changes_for(&replica).weight.is_some());
    }
}

#[test]
fn a_change_behind_a_partition_outlasts_its_session_if_the_successor_has_registered_twice() {
    let mut all = [agent(1), started(2, Duration::from_secs(1), Vec::new())];
    registered(&mut all[0], "web/1", 7);
    all[0].change(&id("web/1"), FieldChange::Weight(5), false).unwrap();
    registered(&mut all[1], "web/1", 8);
    all[1].close_session(SessionKey { space: IdSpace::Etcd, id: 7 }, false).unwrap();
    let replica = registered(&mut all[1], "web/1", 8);
    see(&mut all[0], NodeId(2), &replica);
    run(&mut all, Duration::from_secs(1));
    assert!(all.iter().all(|ledger| ledger.changes_for(&replica).weight.is_some()));
}

/// After a cut, a closing can arrive before the news that another session had the id by then.
#[test]
fn an_old_tombstone_that_is_dropped_does_not_end_a_later_change_for_good() {
    let mut ledger = agent(1);
    let old = RankedStatement::new(&id("web/1"), ledger.next_rank().unwrap(), Retention::Brief, Claim::Superseded);
    ledger.role().learn(old.clone(), LearnedFrom::OtherAgent, Duration::ZERO);
    registered(&mut ledger, "web/1", 7);
    ledger.change(&id("web/1"), FieldChange::Weight(5), false).unwrap();
    ledger.close_session(SessionKey { space: IdSpace::Etcd, id: 7 }, false).unwrap();
    ledger.role().collect(&old.slot());
    assert!(!ledger.store.about(id("web/1")).any(|one| one.claim.is_end_of_change()));
}

#[test]
fn repeated_registrations_make_few_statements() {
    let mut ledger = agent(1);
    for _ in 0..100 {
        registered(&mut ledger, "web/leased", 7);
        registered(&mut ledger, "web/lasting", 0);
    }
    assert_eq!(ledger.statements_len(), 2);
    for number in 0..CHANGES_MAX / 4 {
        registered(&mut ledger, &format!("web/{}", number / 2), 7);
    }
    assert_eq!(ledger.statements_len(), CHANGES_MAX / 8);
}

#[test]
fn a_session_that_came_and_went_behind_a_partition_ends_an_earlier_change() {
    let mut all = [agent(1), started(2, Duration::from_secs(1), Vec::new())];
    registered(&mut all[0], "web/1", 7);
    all[0].change(&id("web/1"), FieldChange::Weight(5), false).unwrap();
    let unseen = registered(&mut all[1], "web/1", 8);
    all[1].close_session(SessionKey { space: IdSpace::Etcd, id: 8 }, false).unwrap();
    lose(&mut all[1], NodeId(2), &unseen, GoneReason::Withdrawn);
    run(&mut all, Duration::from_secs(1));
    assert!(all.iter().all(|ledger| ledger.changes_for(&key("web/1", 9)).weight.is_none()));
}

#[test]
fn a_removal_without_a_token_does_not_end_a_guarded_replica_that_it_has_not_seen() {
    let mut guarded = key("web/1", 0).with_meta(metadata::GUARDED, "");
    agent(1).register(&mut guarded).unwrap();
    let mut open = agent(2);
    remove(&mut open, "web/1", Retention::Lasting);
    assert_eq!(see(&mut open, NodeId(1), &guarded).len(), 1);
}

#[test]
fn at_the_limits_the_oldest_removals_go_and_nothing_is_refused() {
    let mut all = [agent(1)];
    let in_view = registered(&mut all[0], "web/in-view", 7);
    registered(&mut all[0], "web/lasting", 0);
    remove(&mut all[0], "web/in-view", Retention::Brief);
    for number in 0..REMOVALS_MAX + 1_000 {
        let lasting = key(&format!("Lasting/{number}"), 0);
        see(&mut all[0], NodeId(2), &lasting);
        for one in Retention::BOTH {
            remove(&mut all[0], &format!("{one:?}/{number}"), one);
        }
        lose(&mut all[0], NodeId(2), &lasting, GoneReason::Withdrawn);
    }
    run(&mut all, Duration::from_secs(1));
    let [ledger] = &mut all;
    assert!(ledger.statements_len() <= 2 * REMOVALS_MAX + 1_000);
    assert!(ledger.store.after(None).all(|kept| ledger.publishing.has(&kept.statement.slot())));
    assert!(matches!(ledger.horizons.latest_us, [(1..), (1..)]));
    assert_eq!(ledger.reconcile(&in_view), ReplicaAction::Withdraw);
    assert_eq!(ledger.register(&mut key("web/new", 0)), Ok(()));
    assert_eq!(ledger.register(&mut key("web/new", 7)).and(ledger.register(&mut key("web/lasting", 0))), Ok(()));
}

#[test]
fn deletions_of_unknown_keys_cause_no_refusal_and_no_doubt() {
    let mut ledger = agent(1);
    for number in 0..=REMOVALS_MAX {
        remove(&mut ledger, &format!("web/{number}"), Retention::Lasting);
    }
    assert_eq!((ledger.register(&mut key("web/new", 0)), ledger.horizons.latest_us), (Ok(()), [0, 0]));
}

#[test]
fn an_agent_knows_of_an_entry_that_cannot_be_taken_on_and_whose_holder_had_left_before_its_start() {
    let replica = Rank::without_holder_mark(registered(&mut agent(1), "web/1", 0));
    let mut all = [agent(2), agent(3)];
    see(&mut all[0], NodeId(1), &replica);
    lose(&mut all[0], NodeId(1), &replica, GoneReason::OwnerLeft);
    run(&mut all, LASTING_KEPT / 2);
    assert!(all[1].has_unseen_key(&replica.id));
    assert!(!all[0].has_unseen_key(&replica.id) && !all[1].has_unseen_key(&Key::from("web/")));
    remove(&mut all[1], "web/1", Retention::Brief);
    for _ in 0..20 {
        run(&mut all, LASTING_KEPT / 10);
        assert!(all.iter().all(|ledger| !ledger.has_unseen_key(&replica.id)));
    }
    assert!(all.iter().all(|ledger| ledger.statements_len() == 0));
}

#[test]
fn a_change_that_was_taken_back_after_a_rollback_does_not_return() {
    let mut before = agent(1);
    let replica = registered(&mut before, "web/1", 0);
    before.change(&id("web/1"), FieldChange::Weight(5), false).unwrap();
    let disk = saved(&mut before);
    let unchanged = ReplicaAction::Serve(OperatorChanges::default());
    assert_ne!(started(1, BRIEF_KEPT, disk.clone()).restore(&replica), unchanged);
    assert_eq!(started(1, BRIEF_KEPT, disk).restore_without_statements(&replica), unchanged);
}

#[test]
fn the_end_of_an_old_registration_is_kept_for_its_whole_time_over_a_restart() {
    let old = registered(&mut agent(1), "web/1", 0);
    let mut before = started(2, 2 * LASTING_KEPT, Vec::new());
    before.supersede(&old);
    let mut all = [started(2, 2 * LASTING_KEPT, saved(&mut before))];
    run(&mut all, LASTING_KEPT / 2);
    assert_eq!(all[0].reconcile(&old), ReplicaAction::Withdraw);
}

#[test]
fn a_timed_maintenance_keeps_its_length_when_a_fast_clock_joins() {
    let minute = Duration::from_secs(60);
    let mut first = agent(1);
    let replica = registered(&mut first, "web/1", 0);
    let half_an_hour = Maintenance { reason: "disk".into(), until_ms: Some(BEGIN_US / 1_000 + 1_800_000) };
    first.change(&id("web/1"), FieldChange::Maintenance(Some(half_an_hour)), false).unwrap();
    let mut all = [first, started(2, 60 * minute, Vec::new())];
    run(&mut all, minute);
    run(&mut all, 28 * minute);
    assert!(all.iter().all(|ledger| ledger.changes_for(&replica).maintenance.is_some()));
    run(&mut all, 5 * minute);
    assert!(all.iter().all(|ledger| ledger.changes_for(&replica).maintenance.is_none()));
}

#[test]
fn an_agent_that_has_missed_the_end_of_a_change_gets_it_when_it_publishes_the_change() {
    let mut informed = agent(1);
    let replica = registered(&mut informed, "web/1", 0);
    informed.change(&id("web/1"), FieldChange::Weight(12), false).unwrap();
    let change = informed.store.about(id("web/1")).find(|one| one.claim.is_change()).unwrap().clone();
    informed.learn_derived(change.end_of_change().unwrap());
    // The page with the end goes out before the other agent can read it.
    run(std::slice::from_mut(&mut informed), Duration::from_secs(10));
    let mut returned = started(2, Duration::from_secs(10), Vec::new());
    see(&mut returned, NodeId(1), &replica);
    returned.role().learn(change, LearnedFrom::Disk, Duration::ZERO);
    assert!(returned.changes_for(&replica).weight.is_some());
    let mut all = [returned, informed];
    run(&mut all, Duration::from_secs(1));
    assert!(all.iter().all(|ledger| ledger.changes_for(&replica).weight.is_none()));
}

#[test]
fn the_journal_has_the_format_that_later_releases_must_read() {
    let mut ledger = agent(1);
    remove(&mut ledger, "web/1", Retention::Lasting);
    let entries = serde_json::to_value(saved(&mut ledger)).unwrap();
    let rank = serde_json::json!({ "time_us": BEGIN_US + 1, "writer": 1, "edits": 0 });
    let statement = serde_json::json!({
        "subject": "e:web/1\t\t", "rank": rank, "retention": "lasting", "has_token": false, "claim": "removed",
        "is_precaution": true
    });
    let clock = serde_json::json!({ "time_us": BEGIN_US + 2, "horizons_us": [0, 0], "informed_until_us": 0 });
    assert_eq!((&entries[0]["statement"], &entries[1]["clock"]), (&statement, &clock));
    assert_eq!(entries[0]["kept_since_us"], BEGIN_US + 2);
    let recent = serde_json::json!([[1, { "seen_us": BEGIN_US + 1, "forgotten_us": 0 }]]);
    let sync = serde_json::json!({ "own": { "seen": [], "was_out_of_touch": false }, "recent": recent });
    assert_eq!(entries[2]["contact"], sync);
    let replica = registered(&mut agent(2), "web/2", 0);
    see(&mut ledger, NodeId(2), &replica);
    let entries = serde_json::to_value(saved(&mut ledger)).unwrap();
    assert_eq!(entries[0]["copy"], serde_json::json!({ "holder": 2, "instance": replica }));
}

/// Lets a ledger learn the write with this time. `kind` chooses what it says.
fn arrive(ledger: &mut AgentLedger, time: usize, kind: u8) {
    let rank = Rank { time_us: BEGIN_US + time as u64, writer: NodeId(9), edits: 0 };
    let session = SessionKey { space: IdSpace::Etcd, id: i64::from(kind % 3) };
    let (subject, claim) = match kind {
        0..3 => {
            let mut replica = key("web/1", session.id);
            rank.write(&mut replica);
            return drop(see(ledger, NodeId(100 + time as u64), &replica));
        }
        3 => (id("web/1"), Claim::Removed),
        4..6 => (session.subject(), Claim::SessionClosed(session)),
        6 => (SharedId::prefix(IdSpace::Etcd, "web/"), Claim::PrefixRemoved),
        _ => (id("web/1"), Claim::Weight(Some(WeightOverride { weight: 2 + time as u32, instead_of: 1 }))),
    };
    let statements = vec![RankedStatement::new(&subject, rank, Retention::Brief, claim)];
    ledger.role().read_page(NodeId(9), LedgerPage { number: 1, statements, ..LedgerPage::default() });
    ledger.role().follow(&mut Vec::new());
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn the_order_of_arrival_does_not_matter(
        kinds in prop::collection::vec(0..9_u8, 8),
        order in Just((0..8).collect::<Vec<usize>>()).prop_shuffle(),
    ) {
        let result = |order: Vec<usize>| {
            let mut ledger = agent(1);
for time in order { arrive(&mut ledger, time, kinds[time]); }
            ledger.current(&id("web/1")).map(|replica| (replica.rank, ledger.changes_for(&replica.instance.unpack())))
        };
        prop_assert_eq!(result(order), result((0..8).collect()));
    }

    #[test]
    fn no_damaged_page_or_metadata_causes_a_panic(at in 0..200_usize, byte: u8, text in "[0-9a-f./@]{0,40}") {
        let mut ledger = agent(1);
        registered(&mut ledger, "web/1", 7);
        let maintenance = Maintenance { reason: "disk".into(), until_ms: Some(u64::MAX) };
        ledger.change(&id("web/1"), FieldChange::Maintenance(Some(maintenance)), false).unwrap();
        for page in ledger.take_due_pages() {
            let mut bytes = encode_statement(&Statement::Page(page)).unwrap().to_vec();
            let at = at % bytes.len();
            bytes[at] = byte;
            if let Ok(Statement::Page(page)) = decode_statement(&bytes) {
                ledger.role().read_page(NodeId(2), page);
            }
        }
        let odd = key("web/1", 7).with_meta(metadata::RANK, &*text).with_meta(metadata::ETCD_LEASE, &*text);
        see(&mut ledger, NodeId(2), &odd);
        run(std::slice::from_mut(&mut ledger), BRIEF_KEPT);
        let other = registered(&mut ledger, "other/1", 0);
        prop_assert_eq!(ledger.reconcile(&other), ReplicaAction::Serve(OperatorChanges::default()));
    }
}

#[test]
fn a_hand_over_ends_with_a_removal_or_at_its_time_limit() {
    for is_removed in [false, true] {
        let entry = registered(&mut agent(1), "web/1", 0);
        let mut ledger = agent(2);
        see(&mut ledger, NodeId(1), &entry);
        let reports_at = |ledger: &mut AgentLedger, seconds, mut reports| {
            set_clocks(&mut ledger.ledger, Duration::from_secs(seconds));
            ledger.role().follow(&mut reports);
            reports
        };
        let left = Report::Down { owner: NodeId(1), instance: Arc::new(entry).into(), reason: GoneReason::OwnerLeft };
        assert!(matches!(reports_at(&mut ledger, 0, vec![left])[..], [Report::HandOver { begins: true, .. }]));
        assert!(reports_at(&mut ledger, 29, Vec::new()).is_empty());
        assert_eq!(ledger.next_wake(), Some(Duration::from_secs(30).into()));
        if is_removed {
            remove(&mut ledger, "web/1", Retention::Lasting);
        }
        let reports = reports_at(&mut ledger, if is_removed { 29 } else { 30 }, Vec::new());
        let expected = if is_removed { GoneReason::Withdrawn } else { GoneReason::OwnerLeft };
        assert!(matches!(reports[..], [Report::Down { reason, .. }] if reason == expected), "{reports:?}");
        assert_eq!(ledger.next_wake(), None);
    }
}
