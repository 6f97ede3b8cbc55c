use std::net::SocketAddr;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::store::saved_view::{SAVED_AGE_MAX, SavedView};
use tidings_core::effect::{Event, GoneReason};
use tidings_core::membership::{Generation, Member, Peer};
use tidings_core::records::{Instance, InstanceStatus};
use tidings_core::view::{KeepReason, LookupError, View};

const ME: NodeId = NodeId(1);
const NOW: u64 = 1_700_000_000;

/// A member with a data directory.
struct Saving {
    folder: tempfile::TempDir,
    dir: DataDir,
    view: View,
    saver: ViewSaver,
}

impl Saving {
    fn joining() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let (dir, view) = (DataDir::open("demo", folder.path(), ME, NOW).unwrap().0, View::new());
        Self { saver: ViewSaver::new(&view.reader(), ME), folder, dir, view }
    }

    fn ready() -> Self {
        let mut saving = Self::joining();
        saving.view.set_ready();
        saving
    }

    /// It knows so many instances of member 2, and has saved them.
    fn with_instances(count: usize) -> Self {
        let mut saving = Self::ready();
        saving.save([member(2)].into_iter().chain((0..count).map(|number| numbered(2, number, 1))), NOW);
        saving
    }

    /// Returns the size of the file afterwards.
    fn save(&mut self, events: impl IntoIterator<Item = Event>, now: u64) -> u64 {
        events.into_iter().for_each(|event| self.view.apply(&event));
        self.saver.note_changed(self.view.publish().iter().map(|service| Arc::clone(service.name())));
        self.saver.save(&self.dir, |_| None, now).unwrap();
        size_of_file(self.dir.path()).unwrap_or(0)
    }

    fn file(&self) -> std::path::PathBuf {
        self.folder.path().join(VIEW_FILE)
    }

    fn read(&self) -> SavedView {
        SavedView::read(self.folder.path(), NOW).unwrap().expect("it was saved")
    }
}

fn member_at(id: u64, port: u16) -> Arc<Member> {
    let addr = SocketAddr::from(([127, 0, 0, 1], port));
    let mut member =
        Member::new(Peer { id: NodeId(id), addr, generation: Generation::first(7), nonce: 1 }, format!("m{id}"));
    member.zone = "z".into();
    Arc::new(member)
}

fn member(id: u64) -> Event {
    Event::MemberUp(member_at(id, 4_000))
}

fn instance(service: &str, id: &str) -> Instance {
    Instance::new(service, SocketAddr::from(([10, 0, 0, 1], 80))).unwrap().with_id(id).with_tag("v1")
}

fn up(owner: u64, instance: Instance) -> Event {
    Event::ServiceUp { owner: NodeId(owner), instance: Arc::new(instance) }
}

fn numbered(owner: u64, number: usize, weight: u32) -> Event {
    up(owner, instance(&format!("s{}", number % 7), &format!("i{number}")).with_weight(weight))
}

/// What belongs into a saved view, or is in one.
fn offered(reader: &ViewReader) -> SortedSet<String> {
    let services = reader.services();
    let all = services.iter().flat_map(|service| service.packed());
    let offered = all.filter(|one| one.member.peer.id != ME && one.instance.is_serving());
    offered.map(|one| format!("{} {:?}", one.member.peer.addr, (one.member.peer.id, one.instance.unpack()))).collect()
}

#[test]
fn what_others_offered_is_there_again_and_says_that_it_is_stale() {
    let mut saving = Saving::ready();
    assert!(saving.dir.saved_view(false, &[], NOW).unwrap().is_none());
    let draining = instance("web", "draining").with_status(InstanceStatus::Draining);
    saving
        .save([member(1), up(1, instance("web", "own")), member(2), up(2, instance("web", "a")), up(2, draining)], NOW);
    let saved = saving.dir.saved_view(false, &[], NOW + 60).unwrap().expect("it was saved");
    assert_eq!((saved.len(), saved.saved_at()), (1, NOW));
    assert!(matches!(saved.reader().lookup("web"), Err(LookupError::NoHealthy { .. })));
    let web = saved.reader().last_known("web").unwrap();
    assert_eq!(web.kept(), Some(KeepReason::Saved));
    let stale: Vec<_> = web.stale().collect();
    assert_eq!(*stale[0].instance, instance("web", "a"));
    assert_eq!((&*stale[0].member.name, stale[0].member.peer.epoch()), ("m2", 7));
    assert!(SavedView::read(saving.folder.path(), NOW + SAVED_AGE_MAX.as_secs() + 1).unwrap().is_none());
}

#[test]
fn a_member_that_has_not_joined_or_knows_of_nothing_replaces_no_view() {
    let mut saving = Saving::joining();
    assert_eq!(saving.save([member(2), up(2, instance("web", "a"))], NOW), 0);
    saving.view.set_ready();
    saving.save([], NOW + 1);
    saving.save([Event::MemberForgotten(member_at(2, 4_000))], NOW + 2);
    assert!(saving.view.reader().services().is_empty());
    assert_eq!((saving.read().len(), saving.read().saved_at()), (1, NOW + 1));
}

#[test]
fn a_small_view_is_written_as_every_version_of_format_1_reads_it() {
    let mut saving = Saving::ready();
    let warning = instance("web", "b").with_status(InstanceStatus::Warning);
    saving.save([member(2), up(2, instance("web", "a")), member(3), up(3, warning)], NOW);
    assert_eq!(fs::read_to_string(saving.file()).unwrap(), include_str!("../../../../../tests/data-dir/view.jsonl"));
    assert_eq!(saving.read().len(), 2);
}

#[test]
fn a_file_of_format_3_stays_readable() {
    let saving = Saving::ready();
    fs::write(saving.file(), include_str!("../../../../../tests/data-dir/view-with-changes.jsonl")).unwrap();
    let web = saving.read().reader().service("web").unwrap();
    let ids: Vec<_> = web.all().iter().map(|one| one.instance.id.as_str()).collect();
    assert_eq!((ids, saving.read().saved_at()), (vec!["b", "c"], NOW + 10));
}

#[test]
fn a_damaged_line_costs_no_other_and_is_mended() {
    for (whole, damaged) in [("\"m2\"", "\"m4\""), ("\"format\"", "\"fromat\"")] {
        let mut saving = Saving::with_instances(200);
        saving.save([member(3), up(3, instance("web", "b"))], NOW + 10);
        fs::write(saving.file(), fs::read_to_string(saving.file()).unwrap().replace(whole, damaged)).unwrap();
        for _start in 0..2 {
            let saved = saving.dir.saved_view(false, &[], NOW).unwrap().expect("one line is whole");
            assert_eq!((saved.len(), saving.dir.lost()), (if whole == "\"m2\"" { 1 } else { 201 }, 1));
        }
    }
}

#[test]
fn a_change_writes_as_much_in_a_view_of_ten_times_the_size() {
    let [small, large] = [300, 3_000].map(|count| {
        let mut saving = Saving::with_instances(count);
        let before = size_of_file(saving.dir.path()).unwrap();
        saving.save([numbered(2, 5, 2)], NOW + 10) - before
    });
    assert!(small == large && large < 1_000, "{small} and {large} bytes");
}

#[test]
fn the_file_is_compacted_when_it_has_doubled() {
    let mut saving = Saving::with_instances(200);
    let whole = size_of_file(saving.dir.path()).unwrap();
    let mut round = |weight| saving.save((0..20).map(|number| numbered(2, number, weight)), NOW);
    let sizes: Vec<_> = (2..=25).map(&mut round).collect();
    let compactions = sizes.windows(2).filter(|pair| pair[1] < pair[0]).count();
    assert!(compactions == 2 && sizes.iter().all(|size| *size < whole * 9 / 4), "{whole}: {sizes:?}");
    assert_eq!(offered(&saving.read().reader()), offered(&saving.view.reader()));
}

#[test]
fn a_save_without_changes_renews_the_time_of_a_large_view() {
    let mut saving = Saving::with_instances(200);
    saving.save([], NOW + 99);
    assert_eq!((saving.read().len(), saving.read().saved_at()), (200, NOW + 99));
}

#[test]
fn a_kill_at_any_byte_of_a_save_leaves_the_view_before_it() {
    let mut saving = Saving::with_instances(150);
    let (before, old) = (size_of_file(saving.dir.path()).unwrap(), offered(&saving.view.reader()));
    let after = saving.save([numbered(2, 0, 9), member(3), numbered(3, 1, 1)], NOW + 10);
    let bytes = fs::read(saving.file()).unwrap();
    assert!(after > before && bytes.starts_with(b"{\"checksum\""));
    for end in (before..after).rev().step_by(7) {
        fs::write(saving.file(), &bytes[..end as usize]).unwrap();
        let saved = saving.dir.saved_view(false, &[], NOW).unwrap().unwrap();
        assert_eq!((offered(&saved.reader()) == old, saved.saved_at(), saving.dir.lost()), (true, NOW, 0), "{end}");
    }
    // The file is not as the saver has left it, so nothing is appended behind the rest of a line.
    saving.save([numbered(2, 1, 9)], NOW + 20);
    assert_eq!(offered(&saving.read().reader()), offered(&saving.view.reader()));
}

#[test]
fn instances_that_do_not_fit_are_counted_and_get_the_next_room() {
    let mut saving = Saving::ready();
    saving.saver.saved.bytes_max = 2_000;
    saving.save([member(2)].into_iter().chain((10..60).map(|number| numbered(2, number, 1))), NOW);
    let fitting = saving.read().len();
    assert_eq!((fitting > 0, saving.saver.left_out()), (true, 50 - fitting));
    let instance = saving.read().reader().services()[0].all()[0].instance.clone();
    saving.save([Event::ServiceDown { owner: NodeId(2), instance, reason: GoneReason::Withdrawn }], NOW);
    assert_eq!((saving.read().len(), saving.saver.left_out()), (fitting, 49 - fitting));
}

fn any_event() -> impl Strategy<Value = Event> {
    (0..8, 1..5_u64, 0..160_usize, 1..4_u32).prop_map(|(kind, owner, number, weight)| {
        let moved = instance(&format!("s{weight}"), &format!("i{number}"));
        match kind {
            0 => Event::MemberChanged(member_at(owner, 4_000 + weight as u16)),
            1 => member(owner),
            2 => Event::MemberForgotten(member_at(owner.max(3), 4_000)),
            3 => up(owner, moved),
            4 => up(owner, moved.with_status(InstanceStatus::Critical)),
            5 => Event::ServiceDown { owner: NodeId(owner), instance: Arc::new(moved), reason: GoneReason::Withdrawn },
            _ => numbered(owner, number, weight),
        }
    })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(85), cases: 24, ..ProptestConfig::default() })]

    #[test]
    fn after_each_save_the_file_has_what_the_view_offers(saves in vec(vec(any_event(), 0..40), 1..8)) {
        let mut saving = Saving::with_instances(160);
        for events in saves {
            saving.save(events, NOW);
            prop_assert_eq!(offered(&saving.read().reader()), offered(&saving.view.reader()));
        }
    }
}

#[test]
fn a_view_that_has_lost_its_last_instance_is_saved() {
    let mut saving = Saving::ready();
    saving.save([member(2), member(3), up(2, instance("web", "a"))], NOW);
    assert_eq!(saving.read().len(), 1);
    saving.save([up(2, instance("web", "a").with_status(tidings_core::records::InstanceStatus::Draining))], NOW);
    assert!(SavedView::read(saving.folder.path(), NOW).unwrap().is_none());
}
