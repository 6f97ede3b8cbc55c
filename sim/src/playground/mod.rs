//! A cluster to play with: commands go in, snapshots come out. Only [`server`] has I/O and a clock.

mod awareness;
mod pauses;
pub mod server;
mod trial;

use std::collections::{BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::ops::{Range, RangeInclusive};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tidings_core::membership::{Member, MemberState};
use tidings_core::records::{Endpoint, Instance};
use tidings_core::time::Time;
use tidings_core::view::ViewReader;

use self::awareness::RightBeliefs;
use self::pauses::PauseSchedule;
use self::trial::{Detections, TrialFigures, TrialSettings};
pub use self::trial::{PlaySettings, PlaySettingsError};
use crate::world::{HostIndex, HostSoftware, World, WorldConfig};

const RACKS: usize = 4;

/// Every rack has a member. Above 100 members, a phone cannot show what each believes about each.
const MEMBERS: RangeInclusive<usize> = RACKS..=100;

/// Each member registers one instance of these services, in turn.
const SERVICES: [&str; 3] = ["checkout", "search", "mail"];

/// Time for which a new cluster runs before it is shown, so that its members have joined and measured their links.
const WARM_UP: Duration = Duration::from_secs(10);

/// Interval at which the views are compared with the truth after a command.
const CHECK_EVERY: Duration = Duration::from_millis(10);

/// For this time after a cut, reports from the time of the cut still arrive. They are no needless ejections.
const CUT_REPORTED_FOR: Duration = Duration::from_secs(3);

const HISTORY_MAX: usize = 5;

/// The number of earlier settings whose figures are shown beside those of the present ones.
const EARLIER_TRIALS_MAX: usize = 4;

/// Something that the user does. In JSON: `{"kill_rack": 2}` or `"repair"`. Members and racks count from 0.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PlayCommand {
    /// Cuts this member off from all others.
    PullCable(HostIndex),
    /// Connects this member again.
    PlugCable(HostIndex),
    /// Kills the process of this member, while its host goes on.
    Kill(HostIndex),
    /// Starts this member if it is stopped.
    Restart(HostIndex),
    /// Silences all hosts of this rack, as in a power cut.
    KillRack(usize),
    /// Starts the stopped members of this rack.
    RestartRack(usize),
    /// Cuts this rack off from the others. Its members still reach each other.
    CutRack(usize),
    /// Connects this rack again.
    ConnectRack(usize),
    /// Makes every link lose this percentage of its packets.
    Loss(usize),
    /// Ends all faults, and starts all stopped members. The pauses of [`PlaySettings`] go on.
    Repair,
    /// Sets the speed as a percentage of real time, from 0 to 100.
    Speed(usize),
    /// Begins again with this many members, and the same settings.
    Reset(usize),
}

/// A number in a command is out of range. The playground is unchanged.
#[derive(Debug, thiserror::Error)]
#[error("{what} must be {} to {}, not {value}", .range.start(), .range.end())]
pub struct PlayError {
    what: &'static str,
    range: RangeInclusive<usize>,
    value: usize,
}

/// A simulated cluster in four racks. The same calls always give the same snapshots.
#[derive(Debug)]
pub struct Playground {
    world: World,
    unplugged: BTreeSet<HostIndex>,
    cut_racks: BTreeSet<usize>,
    loss_percent: usize,
    speed_percent: usize,
    /// The latest faults and repairs, newest first.
    history: VecDeque<PlayedCommand>,
    settings: TrialSettings,
    pauses: PauseSchedule,
    /// The beliefs that the latest command has made wrong, and that are not right yet.
    awaited: RightBeliefs,
    silence: Option<Silence>,
    /// The highest loss so far, and whether a rack was cut off.
    loss_percent_max: usize,
    has_had_cut: bool,
    detections: Detections,
    /// The world's ejections so far, how many of them were needless, and until when a cut explains further ones.
    ejections_seen: u64,
    ejections: u64,
    cut_reported_until: Time,
    /// The figures of earlier settings, newest first.
    earlier_trials: Vec<TrialFigures>,
}

/// Hosts that have fallen silent, and that not all members count as unreachable yet.
#[derive(Debug)]
struct Silence {
    hosts: Vec<HostIndex>,
    since_ms: u128,
    is_of_rack: bool,
    /// Whether the others have reached them until then. Otherwise the time is none of a detection.
    was_reached: bool,
}

/// All that the page shows, for serialization.
#[derive(Debug, Serialize)]
pub struct PlaySnapshot<'a> {
    now_ms: u128,
    loss_percent: usize,
    speed_percent: usize,
    cut_racks: &'a BTreeSet<usize>,
    history: &'a VecDeque<PlayedCommand>,
    members: Vec<PlayMember>,
    /// The present settings first.
    trials: Vec<TrialFigures>,
}

#[derive(Debug, Serialize)]
struct PlayMember {
    rack: usize,
    service: &'static str,
    is_running: bool,
    is_unplugged: bool,
    is_paused: bool,
    /// For each member, the first letter of its state in this member's view, or `-` if the view lacks it.
    beliefs: String,
    /// The members whose instances get calls from this member.
    calls: Vec<HostIndex>,
}

#[derive(Debug, Serialize)]
struct PlayedCommand {
    command: PlayCommand,
    at_ms: u128,
    /// Time until the views were true. `None` if they have not been, or if the next command came first.
    known_after_ms: Option<u128>,
}

impl Playground {
    /// A healthy cluster whose members know each other.
    ///
    /// # Errors
    /// If `members` is not 4 to 100.
    pub fn new(members: usize) -> Result<Self, PlayError> {
        within("the number of members", members, MEMBERS)?;
        Ok(Self::start_cluster(members, TrialSettings::default()))
    }

    /// Begins again with a healthy cluster that has these settings. The snapshots keep the figures of earlier ones.
    ///
    /// # Errors
    /// If a setting is no time, or out of range.
    pub fn try_settings(&mut self, settings: &PlaySettings) -> Result<(), PlaySettingsError> {
        self.begin_again(self.world.host_count(), TrialSettings::parse(settings)?);
        Ok(())
    }

    /// Carries out a command. It is no error to repeat one, such as to kill a dead member.
    ///
    /// # Errors
    /// If the number in the command is out of range.
    pub fn apply(&mut self, command: PlayCommand) -> Result<(), PlayError> {
        self.validate(command)?;
        self.watch_silence(command);
        let before = self.right_beliefs();
        match command {
            PlayCommand::PullCable(host) => self.set_unplugged(host, true),
            PlayCommand::PlugCable(host) => self.set_unplugged(host, false),
            PlayCommand::Kill(host) => self.stop(host, World::kill),
            PlayCommand::Restart(host) => self.start(host),
            PlayCommand::KillRack(rack) => {
                self.hosts_in(rack).into_iter().for_each(|host| self.stop(host, World::crash));
            }
            PlayCommand::RestartRack(rack) => self.hosts_in(rack).into_iter().for_each(|host| self.start(host)),
            PlayCommand::CutRack(rack) => self.set_cut(rack, true),
            PlayCommand::ConnectRack(rack) => self.set_cut(rack, false),
            PlayCommand::Loss(percent) => self.set_loss(percent),
            PlayCommand::Repair => self.repair(),
            PlayCommand::Speed(percent) => self.speed_percent = percent,
            PlayCommand::Reset(members) => self.begin_again(members, self.settings.clone()),
        }
        if !matches!(command, PlayCommand::Speed(_) | PlayCommand::Reset(_)) {
            let mut awaited = self.right_beliefs();
            awaited.retain(|pair, right| before.get(pair) != Some(right) || self.awaited.contains_key(pair));
            self.awaited = awaited;
            self.history.push_front(PlayedCommand { command, at_ms: self.now_ms(), known_after_ms: None });
            self.history.truncate(HISTORY_MAX);
        }
        Ok(())
    }

    /// Lets this much real time pass, at the chosen speed.
    pub fn advance(&mut self, real: Duration) {
        let end = self.world.now() + real * self.speed_percent as u32 / 100;
        while self.world.now() < end {
            self.check_awareness();
            self.check_silence();
            let next = end.min(self.world.now() + CHECK_EVERY);
            self.pauses.run_until(&mut self.world, next);
            self.count_ejections();
        }
    }

    /// What is really the case now, and what each member believes.
    pub fn snapshot(&self) -> PlaySnapshot<'_> {
        PlaySnapshot {
            now_ms: self.now_ms(),
            loss_percent: self.loss_percent,
            speed_percent: self.speed_percent,
            cut_racks: &self.cut_racks,
            history: &self.history,
            members: self.hosts().map(|host| self.member(host)).collect(),
            trials: self.trials().collect(),
        }
    }

    fn begin_again(&mut self, members: usize, settings: TrialSettings) {
        let earlier_trials = self.trials().filter(TrialFigures::has_results).take(EARLIER_TRIALS_MAX).collect();
        *self = Self { earlier_trials, ..Self::start_cluster(members, settings) };
    }

    fn start_cluster(members: usize, settings: TrialSettings) -> Self {
        let mode = HostSoftware::Tidings(settings.tuning.clone());
        let mut world = World::new(WorldConfig { views: members, mode, ..WorldConfig::new(1) });
        for host in 0..members {
            world.add_node(if host == 0 { &[] } else { &[0] });
            register(&mut world, host);
        }
        world.run_for(WARM_UP);
        Self {
            pauses: PauseSchedule::new(&mut world, settings.pause.0, settings.pause_every.0),
            world,
            settings,
            unplugged: BTreeSet::new(),
            cut_racks: BTreeSet::new(),
            loss_percent: 0,
            speed_percent: 100,
            history: VecDeque::new(),
            awaited: RightBeliefs::new(),
            silence: None,
            loss_percent_max: 0,
            has_had_cut: false,
            detections: Detections::default(),
            ejections_seen: 0,
            ejections: 0,
            cut_reported_until: Time::ZERO,
            earlier_trials: Vec::new(),
        }
    }

    fn count_ejections(&mut self) {
        let all = self.world.report_log().ejections();
        let new = all - std::mem::replace(&mut self.ejections_seen, all);
        if !self.cut_racks.is_empty() || !self.unplugged.is_empty() {
            self.cut_reported_until = self.world.now() + CUT_REPORTED_FOR;
        } else if self.world.now() < self.cut_reported_until {
            return;
        }
        self.ejections += new;
    }

    /// Begins to measure the detection time, if the command silences a host.
    fn watch_silence(&mut self, command: PlayCommand) {
        let mut hosts = match command {
            PlayCommand::PullCable(host) => vec![host],
            PlayCommand::KillRack(rack) => self.hosts_in(rack),
            _ => return,
        };
        hosts.retain(|host| self.is_online(*host));
        if !hosts.is_empty() {
            let is_connected = |host: &HostIndex| !self.cut_racks.contains(&self.rack_of(*host));
            let is_known_to = |observer| hosts.iter().all(|host| is_unconfirmed(self.beliefs(observer)[*host]));
            let mut observers = self.hosts().filter(|host| self.is_online(*host) && !hosts.contains(host));
            let was_reached = hosts.iter().all(is_connected) && observers.any(is_known_to);
            let is_of_rack = matches!(command, PlayCommand::KillRack(_));
            self.silence = Some(Silence { hosts, since_ms: self.now_ms(), is_of_rack, was_reached });
        }
    }

    /// Notes the detection time, also if further commands have come since.
    fn check_silence(&mut self) {
        let Some(Silence { hosts, since_ms, is_of_rack, was_reached }) = &self.silence else { return };
        let is_unaware = |observer| {
            let beliefs = self.beliefs(observer);
            hosts.iter().any(|host| is_unconfirmed(beliefs[*host]))
        };
        let mut observers = self.hosts().filter(|host| self.is_online(*host)).peekable();
        if observers.peek().is_none() || hosts.iter().any(|host| self.is_online(*host)) {
            self.silence = None;
        } else if !observers.any(is_unaware) {
            let took = Some(self.now_ms() - since_ms);
            if *was_reached {
                *(if *is_of_rack { &mut self.detections.rack_detected_ms } else { &mut self.detections.detected_ms }) =
                    took;
            }
            self.silence = None;
        }
    }

    fn trials(&self) -> impl Iterator<Item = TrialFigures> {
        let estimate = self.settings.estimate(self.world.host_count());
        let present = TrialFigures {
            settings: self.settings.as_text(),
            pauses: self.pauses.begun(),
            members: self.world.host_count(),
            ejections: self.ejections,
            loss_percent_max: self.loss_percent_max,
            has_had_cut: self.has_had_cut,
            detections: self.detections,
            estimated_detection_ms: estimate.detect_p50.as_millis(),
            estimated_packets_per_s: estimate.packets_per_s,
        };
        std::iter::once(present).chain(self.earlier_trials.iter().cloned())
    }

    fn validate(&self, command: PlayCommand) -> Result<(), PlayError> {
        use PlayCommand::*;
        match command {
            PullCable(host) | PlugCable(host) | Kill(host) | Restart(host) => {
                within("the member", host, 0..=self.world.host_count() - 1)
            }
            KillRack(rack) | RestartRack(rack) | CutRack(rack) | ConnectRack(rack) => {
                within("the rack", rack, 0..=RACKS - 1)
            }
            Loss(percent) | Speed(percent) => within("the percentage", percent, 0..=100),
            Reset(members) => within("the number of members", members, MEMBERS),
            Repair => Ok(()),
        }
    }

    fn stop(&mut self, host: HostIndex, fault: fn(&mut World, HostIndex)) {
        if self.is_running(host) {
            fault(&mut self.world, host);
        }
    }

    fn start(&mut self, host: HostIndex) {
        if !self.is_running(host) {
            self.world.restart(host);
            register(&mut self.world, host);
        }
    }

    fn set_unplugged(&mut self, host: HostIndex, is_unplugged: bool) {
        self.unplugged.remove(&host);
        self.unplugged.extend(is_unplugged.then_some(host));
        self.world.set_isolated(host, is_unplugged);
    }

    fn set_cut(&mut self, rack: usize, is_cut: bool) {
        self.has_had_cut |= is_cut;
        self.cut_racks.remove(&rack);
        self.cut_racks.extend(is_cut.then_some(rack));
        let groups: Vec<_> = self.cut_racks.iter().map(|rack| self.hosts_in(*rack)).collect();
        self.world.partition(&groups);
    }

    fn set_loss(&mut self, percent: usize) {
        self.loss_percent = percent;
        self.loss_percent_max = self.loss_percent_max.max(percent);
        self.world.set_loss(percent as f64 / 100.0);
    }

    fn repair(&mut self) {
        (self.unplugged, self.cut_racks, self.loss_percent) = Default::default();
        self.world.end_faults();
        self.hosts().for_each(|host| self.start(host));
    }

    fn member(&self, host: HostIndex) -> PlayMember {
        let letter = |state: Option<MemberState>| state.map_or("-", |state| &state.as_str()[..1]);
        PlayMember {
            rack: self.rack_of(host),
            service: service_of(host),
            is_running: self.is_running(host),
            is_unplugged: self.unplugged.contains(&host),
            is_paused: self.is_running(host) && !self.world.ground_truth().runs_normally(host),
            beliefs: self.beliefs(host).into_iter().map(letter).collect(),
            calls: self.calls(host),
        }
    }

    fn beliefs(&self, host: HostIndex) -> Vec<Option<MemberState>> {
        let mut states = vec![None; self.world.host_count()];
        let Some(view) = self.view(host) else { return states };
        for member in view.members().iter() {
            if let Some(state) = host_of(member).and_then(|other| states.get_mut(other)) {
                *state = Some(member.state);
            }
        }
        states
    }

    fn calls(&self, host: HostIndex) -> Vec<HostIndex> {
        let services = self.view(host).map(|view| view.services()).unwrap_or_default();
        let usable = services.iter().flat_map(|service| service.all().iter().filter(|one| service.is_usable(one)));
        usable.filter_map(|instance| host_of(&instance.member)).collect()
    }

    fn view(&self, host: HostIndex) -> Option<ViewReader> {
        if self.is_running(host) { self.world.reader(host) } else { None }
    }

    fn is_online(&self, host: HostIndex) -> bool {
        self.is_running(host) && !self.unplugged.contains(&host)
    }

    fn is_running(&self, host: HostIndex) -> bool {
        self.world.node(host).is_some()
    }

    fn hosts(&self) -> Range<HostIndex> {
        0..self.world.host_count()
    }

    fn hosts_in(&self, rack: usize) -> Vec<HostIndex> {
        self.hosts().filter(|host| self.rack_of(*host) == rack).collect()
    }

    fn rack_of(&self, host: HostIndex) -> usize {
        host * RACKS / self.world.host_count()
    }

    fn now_ms(&self) -> u128 {
        self.world.now().since(Time::ZERO + WARM_UP).as_millis()
    }
}

/// Whether a member has not yet confirmed that another is silent.
fn is_unconfirmed(belief: Option<MemberState>) -> bool {
    matches!(belief, Some(MemberState::Reachable | MemberState::Suspect))
}

fn within(what: &'static str, value: usize, range: RangeInclusive<usize>) -> Result<(), PlayError> {
    if range.contains(&value) { Ok(()) } else { Err(PlayError { what, range, value }) }
}

fn register(world: &mut World, host: HostIndex) {
    let address: Endpoint = SocketAddr::from(([10, 1, 0, host as u8], 8_080)).into();
    let mut instance = Instance::new(service_of(host), address).expect("the names in `SERVICES` are valid");
    instance.id = format!("{}@n{host}", service_of(host)).as_str().into();
    world.register(host, instance).expect("a member that has just started has room for one instance");
}

fn service_of(host: HostIndex) -> &'static str {
    SERVICES[host % SERVICES.len()]
}

/// The world names the member on host 7 `n7`.
fn host_of(member: &Member) -> Option<HostIndex> {
    member.name.strip_prefix('n')?.parse().ok()
}
