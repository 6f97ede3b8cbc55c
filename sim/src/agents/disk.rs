//! The data directory of a simulated agent. A crash loses what was not synced.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::Xoshiro256PlusPlus;
use tidings_core::journal::{DataDirError, JournalEntry, JournalText, JournalWrite};
use tidings_core::ledger::IdSpace;
use tidings_core::records::{Instance, Key};
use tidings_core::time::Time;
use tidings_registrations::last_run::{LastRun, RUN_NOTED_EVERY, RunEnd};
use tidings_registrations::saved::SavedInstance;
use tidings_registrations::{AgentWrites, LocalServiceError, SavedFiles};

use super::saved_health::MachineHistory;

/// The longest time that a disk takes for a save.
const SAVE_MAX: Duration = Duration::from_millis(60);

/// The journals of statements and of instances.
#[derive(Default, Debug)]
pub(super) struct AgentDisk {
    statements: SimulatedFile,
    instances: SimulatedFile,
    busy_until: Option<Time>,
    /// A full disk takes no write.
    pub(super) is_full: bool,
    /// The registrations whose save has ended, and those of the present save.
    saved: BTreeSet<RegistrationId>,
    saving: Vec<RegistrationId>,
    has_failed: bool,
    /// The last run, and when it was last noted.
    last_run: Option<(LastRun, Time)>,
    has_noted_this_run: bool,
    pub(super) machine: MachineHistory,
}

/// Each registration of a client has another port.
type RegistrationId = (Key, u16);

fn registration_id(entry: &SavedInstance) -> Option<RegistrationId> {
    entry.instance.as_ref().map(|instance| (entry.id.clone(), instance.address.port))
}

impl AgentDisk {
    /// What a starting agent finds.
    pub(super) fn recover(&mut self, now: Time) -> SavedFiles {
        let instances = self.instances.recover();
        self.saved = instances.iter().filter_map(registration_id).collect();
        self.has_noted_this_run = false;
        let boot_id = self.machine.boot_id();
        let absence = self.last_run.as_ref().map(|(run, at)| run.absence(now.since(*at), Some(&boot_id)));
        let absence = absence.unwrap_or_default();
        SavedFiles { statements: self.statements.recover(), instances, absence, ..SavedFiles::default() }
    }

    /// Notes the run when the saver of a real agent does.
    pub(super) fn note_run(&mut self, agent: &AgentWrites, end: RunEnd, now: Time) {
        if !self.has_noted_this_run && !agent.has_replaced_outdated_levels() {
            return;
        }
        let is_recent = |(run, at): &(LastRun, Time)| run.end == end && now.since(*at) < RUN_NOTED_EVERY;
        if !self.has_noted_this_run || !self.last_run.as_ref().is_some_and(is_recent) {
            self.last_run = Some((LastRun { boot_id: Some(self.machine.boot_id()), end }, now));
        }
        self.has_noted_this_run = true;
        self.machine.note_run(end, now);
    }

    /// A disk with what this one has synced.
    pub(super) fn backup(&self) -> Self {
        let copy = |file: &SimulatedFile| SimulatedFile { bytes: file.bytes.clone(), ..SimulatedFile::default() };
        Self {
            statements: copy(&self.statements),
            instances: copy(&self.instances),
            last_run: self.last_run.clone(),
            machine: self.machine.clone(),
            ..Self::default()
        }
    }

    /// Other agents drop what a copy replaces, so it must be saved first. A disk that fails delays nothing.
    pub(super) fn allows_publication(&self, copy: &Instance) -> bool {
        self.has_failed || IdSpace::of(copy).is_none() || self.saved.contains(&(copy.id.clone(), copy.address.port))
    }

    pub(super) const fn busy_until(&self) -> Option<Time> {
        self.busy_until
    }

    /// Ends the present save if its time is over, and begins the next one if that is due.
    pub(super) fn save(&mut self, agent: &mut AgentWrites, now: Time, rng: &mut Xoshiro256PlusPlus) {
        if self.busy_until.take_if(|until| *until <= now).is_some() {
            self.end_save(agent);
        }
        if agent.is_save_due() {
            let batch = agent.begin_save();
            batch.statements.iter().for_each(|(key, entry)| self.statements.set(key, entry.as_ref()));
            batch.instances.iter().for_each(|(id, entry)| self.instances.set(id.as_str(), entry.as_ref()));
            self.saving = batch.instances.iter().filter_map(|(_, entry)| registration_id(entry.as_ref()?)).collect();
            self.statements.begin_write();
            self.instances.begin_write();
            self.busy_until = Some(now + rng.random_range(Duration::from_millis(1)..SAVE_MAX));
        }
    }

    /// The journals are committed one after the other, so the second is written only if the first is whole.
    pub(super) fn crash(&mut self, rng: &mut Xoshiro256PlusPlus) {
        if self.statements.tear(rng) {
            self.instances.tear(rng);
        }
        self.instances.lose_write();
        self.busy_until = None;
    }

    fn end_save(&mut self, agent: &mut AgentWrites) {
        self.saved.extend(self.saving.drain(..));
        self.has_failed = self.is_full;
        let files = [&mut self.statements, &mut self.instances];
        if self.is_full {
            files.into_iter().for_each(SimulatedFile::lose_write);
            let full = || DataDirError::Io {
                doing: "write to",
                path: "data".into(),
                error: io::ErrorKind::StorageFull.into(),
            };
            agent.fail_save(&|| LocalServiceError::NotSaved(full()));
        } else {
            files.into_iter().for_each(SimulatedFile::sync);
            agent.end_save();
        }
    }
}

/// One journal and its file.
#[derive(Debug)]
struct SimulatedFile {
    bytes: Vec<u8>,
    journal: JournalText,
    unsynced: Option<JournalWrite>,
}

impl Default for SimulatedFile {
    fn default() -> Self {
        Self { bytes: Vec::new(), journal: JournalText::new(u64::MAX), unsynced: None }
    }
}

impl SimulatedFile {
    /// The entries that a starting agent finds.
    fn recover<T: JournalEntry>(&mut self) -> Vec<T> {
        self.journal = JournalText::new(u64::MAX);
        if self.bytes.is_empty() {
            return Vec::new();
        }
        let content = self.journal.recover(&self.bytes).expect("this version has written the file");
        assert!(content.lost == 0, "a crash has damaged a journal");
        content.entries
    }

    fn set<T: JournalEntry>(&mut self, key: &str, entry: Option<&T>) {
        self.journal.set(key, entry);
    }

    fn begin_write(&mut self) {
        self.unsynced = self.journal.next_write(|| true);
    }

    fn sync(&mut self) {
        let Some(write) = self.unsynced.take() else { return };
        self.journal.note_written(&write);
        match write {
            JournalWrite::Append(text) => self.bytes.extend(text.into_bytes()),
            JournalWrite::Replace(text) => self.bytes = text.into_bytes(),
        }
    }

    /// A crash during the write. Returns whether all of it is in the file nevertheless.
    fn tear(&mut self, rng: &mut Xoshiro256PlusPlus) -> bool {
        if self.unsynced.is_none() || rng.random_bool(0.5) {
            self.sync();
            return true;
        }
        if let Some(JournalWrite::Append(text)) = self.unsynced.take() {
            self.bytes.extend(&text.as_bytes()[..rng.random_range(0..text.len())]);
        }
        false
    }

    /// The write has no effect. As in a real agent, the journal learns of that and writes the changes again.
    fn lose_write(&mut self) {
        if self.unsynced.take().is_some() {
            self.journal.note_failure();
        }
    }
}
