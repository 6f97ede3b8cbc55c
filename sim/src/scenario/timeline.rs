//! The timeline of a scenario: its steps, each with one fault or other action.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tidings_core::wire::WIRE_OLDEST;

use crate::scenario::hosts::HostSelector;
use crate::scenario::units::{Share, Size, Span};
use crate::scenario::{ModeName, Scenario};
use crate::world::HostIndex;
use crate::world::fault::{RestartWith, WorldFault};

/// Minimum time between two canaries (test rumors). Members repeat a canary for ten seconds, and the next one must not
/// be sent before they have stopped.
const CANARIES_APART: Duration = Duration::from_secs(12);

macro_rules! steps {
    ($($(#[$doc:meta])+ $name:ident: $kind:ty,)+) => {
        /// One step of the timeline: exactly one action, with its time, duration and repetitions.
        #[derive(Clone, Default, Debug, Serialize, Deserialize)]
        #[serde(default, deny_unknown_fields, expecting = "a table")]
        pub struct Step {
            /// When the step happens, counted from the beginning of the timeline.
            pub at: Span,
            /// How long a fault lasts. `None`: the fault lasts until the timeline ends.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub lasts: Option<Span>,
            /// Interval at which the step is repeated. `None`: it happens once.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub every: Option<Span>,
            /// How often a repeated step happens in all. `None`: the step is repeated until the timeline ends.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub times: Option<u32>,
            /// The saved state that hosts still have when they start again.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub with: Option<RestartWith>,
            $($(#[$doc])+ #[serde(skip_serializing_if = "Option::is_none")] pub $name: Option<$kind>,)+
        }

        impl Step {
            /// The names of the actions in this step. A valid step has exactly one.
            pub(crate) fn acts(&self) -> Vec<&'static str> {
                let mut acts = Vec::new();
                $(if self.$name.is_some() { acts.push(stringify!($name)); })+
                acts
            }

            /// The names of all actions.
            pub const ACTS: &'static [&'static str] = &[$(stringify!($name)),+];
        }
    };
}

/// The faults that go on until they are ended.
const GOING_ON: &str = "split cut reroute loss loss_at freeze stop block isolate misadvertise refuse slow \
                        clock_rate disk_full busy churn lie";

/// The largest share of the processors that other programs may take.
const BUSY_MAX: f64 = 0.99;

steps! {
    /// Hosts fall silent: their processes end without a leave message. With `lasts`, they start again after that time,
    /// with the state that `with` names.
    crash: HostSelector,
    /// Processes are killed, and their hosts go on: these refuse datagrams and close connections. Otherwise like
    /// `crash`, where the hosts fall silent.
    kill: HostSelector,
    /// Stopped hosts start again, with the state that `with` names.
    restart: HostSelector,
    /// Members send a leave message, and their processes end.
    leave: HostSelector,
    /// Members announce that they take no new work, and leave once the others have confirmed that.
    drain: HostSelector,
    /// This many new hosts start.
    join: usize,
    /// The network is partitioned into these groups. Hosts in no group form one more group.
    split: Vec<HostSelector>,
    /// No traffic gets from some hosts to others. The other direction stays open.
    cut: CutDirection,
    /// Packets between two sets of hosts take longer, in both directions.
    reroute: Reroute,
    /// Every link loses this share of its datagrams, in addition to its own loss.
    loss: Share,
    /// Datagrams that some hosts send or receive are lost with a given probability.
    loss_at: LossAt,
    /// Machines stand still: timers and packets wait, and host probes get no answer.
    freeze: HostSelector,
    /// Processes run on, but the packets that they send or receive wait.
    block: HostSelector,
    /// Each of these hosts is cut off from every other host, but its process runs on.
    isolate: HostSelector,
    /// Firewalls refuse every datagram to these hosts, as if no process had the port. Their processes run on.
    refuse: HostSelector,
    /// Every packet of some hosts takes longer, each way.
    slow: Slow,
    /// Monotonic clocks run fast or slow.
    clock_rate: ClockRate,
    /// Wall clocks are set forward or back.
    clock_step: ClockStep,
    /// The disks of these hosts are full, so that nothing new is saved in their data directories.
    disk_full: HostSelector,
    /// Other programs take this share of the processors; only where all hosts share a machine, as in `loopback`.
    busy: Share,
    /// Members send forged gossip several times a second, see `docs/reference/threat-model.md`.
    lie: HostSelector,
    /// Another version of the software is installed. Processes run it from their next start on.
    install: Install,
    /// Random processes crash, and start again.
    churn: Churn,
    /// A stopped host starts at the address of another stopped host, as a new member.
    take_address: TakeAddress,
    /// The programs on some hosts register more instances.
    register: Register,
    /// Each program withdraws one of its instances, the first by id.
    withdraw: HostSelector,
    /// These members are told that a canary (a test rumor) is due. Only the member with the lowest id in the cluster
    /// sends a canary, so nothing happens unless that member is chosen.
    canary: HostSelector,
    /// All views must become equal and true within this time after the beginning of the step.
    settle_within: Span,
    /// Processes stand still, while their hosts answer host probes.
    stop: HostSelector,
    /// Hosts get new addresses.
    readdress: HostSelector,
    /// Members advertise an address at which no other reaches them.
    misadvertise: HostSelector,
    /// Members get random health scores, backoffs, loss figures and remembered latencies.
    scramble: HostSelector,
}

impl Step {
    /// The hosts whose processes or whole machines stand still.
    pub(crate) fn paused(&self) -> Option<&HostSelector> {
        self.freeze.as_ref().or(self.stop.as_ref())
    }

    /// Checks that the step is valid in this scenario.
    ///
    /// # Errors
    /// The error says what is wrong with the step.
    pub(crate) fn check(&self, scenario: &Scenario) -> Result<(), String> {
        let acts = self.acts();
        if let [one, other, ..] = acts[..] {
            return Err(format!("a step cannot have both {one} and {other}: write two steps"));
        }
        let [act] = acts[..] else {
            return Err(format!("a step must have exactly one of {}, not {acts:?}", Self::ACTS.join(", ")));
        };
        if self.at > scenario.lasts {
            return Err(format!("at = {} is after the end of the timeline, {}", self.at, scenario.lasts));
        }
        if self.times.is_some() && self.every.is_none() {
            return Err("times needs every".to_owned());
        }
        // If a member receives a canary (a test rumor), the simulator counts it as the latest one that was sent. So the
        // next canary must wait until members no longer repeat the one before.
        if self.canary.is_some() && self.every.is_some_and(|every| every.0 < CANARIES_APART) {
            return Err(format!("canary: every must be at least {}", Span(CANARIES_APART)));
        }
        if self.install.as_ref().is_some_and(|install| install.wire < WIRE_OLDEST) {
            return Err(format!("install: wire must be at least {WIRE_OLDEST}"));
        }
        if self.with.is_some()
            && !(self.restart.is_some() || ((self.crash.is_some() || self.kill.is_some()) && self.lasts.is_some()))
        {
            return Err("with needs restart, or crash or kill with lasts".to_owned());
        }
        if self.lasts.is_some() && !(self.goes_on() || ["crash", "kill"].contains(&act)) {
            return Err(format!("{act} happens at once and cannot have lasts"));
        }
        if let (Some(take), Some(regions)) = (&self.take_address, scenario.regions.as_ref())
            && !regions.layout().joins(take.host, take.of)
        {
            return Err(format!("take_address: hosts {} and {} must be in the same region", take.host, take.of));
        }
        let changes_address = self.readdress.is_some() || self.misadvertise.is_some();
        if changes_address && scenario.mode == ModeName::Foca {
            return Err(format!("plain foca cannot change its address: remove mode or {act}"));
        }
        if self.busy.is_some() && scenario.topology.network.machine().is_none() {
            return Err("busy needs network = \"loopback\", where all hosts share a machine".to_owned());
        }
        if self.busy.is_some_and(|share| share.0 > BUSY_MAX) {
            return Err(format!("busy must be at most {}", Share(BUSY_MAX)));
        }
        Ok(())
    }

    /// Whether the step disturbs the cluster. The others are what programs and tests do.
    pub(crate) fn disturbs(&self) -> bool {
        let by_programs = self.register.is_some() || self.withdraw.is_some() || self.install.is_some();
        !by_programs && self.canary.is_none() && self.settle_within.is_none()
    }

    /// Whether the step is a fault that goes on for `lasts`, or else until the timeline ends.
    pub(crate) fn goes_on(&self) -> bool {
        self.acts().iter().any(|act| GOING_ON.split(' ').any(|lasting| lasting == *act))
    }

    /// How often the step happens in a timeline of this duration.
    pub(crate) fn times_within(&self, lasts: Span) -> f64 {
        let Some(every) = self.every else { return 1.0 };
        let fitting = lasts.0.saturating_sub(self.at.0).as_nanos() / every.0.as_nanos().max(1) + 1;
        self.times.map_or(fitting, |times| fitting.min(times.into())) as f64
    }

    /// All choices of hosts in the step.
    pub(crate) fn selectors(&self) -> Vec<HostSelector> {
        let of_install = self.install.as_ref().map(|install| install.hosts.clone());
        let of_register = self.register.as_ref().map(|register| register.hosts.clone());
        let of_take = self.take_address.as_ref().map(|take| HostSelector::of(&[take.host, take.of]));
        let plain = [&self.lie, &self.withdraw, &self.canary, &self.scramble].into_iter().cloned();
        let mut selectors: Vec<HostSelector> = plain.chain([of_install, of_register, of_take]).flatten().collect();
        let note = |hosts: &HostSelector| {
            selectors.push(hosts.clone());
            Ok(Vec::new())
        };
        self.fault(note).expect("`note` does not fail");
        selectors
    }

    /// The fault that this step injects. `choose` chooses its hosts. `None` if the step is no fault.
    ///
    /// # Errors
    /// Returns the error of `choose`.
    pub(crate) fn fault(
        &self,
        mut choose: impl FnMut(&HostSelector) -> Result<Vec<HostIndex>, String>,
    ) -> Result<Option<WorldFault>, String> {
        let fault = if let Some(hosts) = &self.crash {
            WorldFault::Crash(choose(hosts)?)
        } else if let Some(hosts) = &self.kill {
            WorldFault::Kill(choose(hosts)?)
        } else if let Some(hosts) = &self.restart {
            WorldFault::Restart(choose(hosts)?, self.with.unwrap_or_default())
        } else if let Some(hosts) = &self.leave {
            WorldFault::Leave(choose(hosts)?)
        } else if let Some(hosts) = &self.drain {
            WorldFault::Drain(choose(hosts)?)
        } else if let Some(groups) = &self.split {
            WorldFault::Split(groups.iter().map(&mut choose).collect::<Result<_, _>>()?)
        } else if let Some(ways) = &self.cut {
            WorldFault::Cut(choose(&ways.from)?, choose(&ways.to)?)
        } else if let Some(way) = &self.reroute {
            WorldFault::Reroute(choose(&way.between)?, choose(&way.and)?, way.by)
        } else if let Some(share) = self.loss {
            WorldFault::Loss(share)
        } else if let Some(loss) = &self.loss_at {
            WorldFault::LossAt(choose(&loss.hosts)?, loss.share)
        } else if let Some(hosts) = &self.freeze {
            WorldFault::Freeze(choose(hosts)?)
        } else if let Some(hosts) = &self.stop {
            WorldFault::Stop(choose(hosts)?)
        } else if let Some(hosts) = &self.readdress {
            WorldFault::Readdress(choose(hosts)?)
        } else if let Some(hosts) = &self.misadvertise {
            WorldFault::Misadvertise(choose(hosts)?)
        } else if let Some(hosts) = &self.block {
            WorldFault::Block(choose(hosts)?)
        } else if let Some(hosts) = &self.isolate {
            WorldFault::Isolate(choose(hosts)?)
        } else if let Some(hosts) = &self.refuse {
            WorldFault::Refuse(choose(hosts)?)
        } else if let Some(slow) = &self.slow {
            WorldFault::Slow(choose(&slow.hosts)?, slow.by)
        } else if let Some(clock) = &self.clock_rate {
            WorldFault::ClockRate(choose(&clock.hosts)?, clock.rate)
        } else if let Some(clock) = &self.clock_step {
            WorldFault::ClockStep(choose(&clock.hosts)?, clock.by_secs)
        } else if let Some(hosts) = &self.disk_full {
            WorldFault::DiskFull(choose(hosts)?)
        } else if let Some(share) = self.busy {
            WorldFault::Busy(share)
        } else {
            return Ok(None);
        };
        Ok(Some(fault))
    }
}

/// The direction in which no traffic gets from one set of hosts to another.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"a table such as { from = "0", to = "1-4" }"#)]
pub struct CutDirection {
    /// The senders.
    pub from: HostSelector,
    /// The receivers.
    pub to: HostSelector,
}

/// A longer route between two sets of hosts.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"a table such as { between = "0", and = "1-4", by = "100ms" }"#)]
pub struct Reroute {
    /// The hosts on one side.
    pub between: HostSelector,
    /// The hosts on the other side.
    pub and: HostSelector,
    /// Additional delay in each direction.
    pub by: Span,
}

/// Packet loss at some hosts.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"a table such as { hosts = "any 1", share = "50%" }"#)]
pub struct LossAt {
    /// The affected hosts.
    pub hosts: HostSelector,
    /// The probability that a datagram is lost.
    pub share: Share,
}

/// Additional delay at some hosts.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"a table such as { hosts = "any 1", by = "100ms" }"#)]
pub struct Slow {
    /// The affected hosts.
    pub hosts: HostSelector,
    /// Additional delay of every packet, each way.
    pub by: Span,
}

/// Monotonic clocks that run at a wrong rate.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"a table such as { hosts = "any 1", rate = 1.1 }"#)]
pub struct ClockRate {
    /// The affected hosts.
    pub hosts: HostSelector,
    /// The speed of the clocks: 1.1 gains six seconds a minute.
    pub rate: f64,
}

/// A change of the time on some hosts' wall clocks.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"a table such as { hosts = "any 1", by_secs = -60 }"#)]
pub struct ClockStep {
    /// The affected hosts.
    pub hosts: HostSelector,
    /// Seconds forward, or back if negative.
    pub by_secs: i64,
}

/// Another software version for some hosts.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"a table such as { hosts = "all", wire = 5 }"#)]
pub struct Install {
    /// The hosts on which the software is installed.
    pub hosts: HostSelector,
    /// The newest wire version that the software speaks. Versions newer than the real ones are simulated, and older
    /// software refuses them. A version that is too old to join counts as the oldest one that may.
    pub wire: u8,
}

/// Random crashes at a given rate.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"a table such as { per_min = "10%", down_for = "10s" }"#)]
pub struct Churn {
    /// The share of all hosts that crashes in a minute.
    pub per_min: Share,
    /// Time after which a crashed process starts again.
    pub down_for: Span,
}

/// Two hosts that swap their addresses.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"a table such as { host = 1, of = 2 }"#)]
pub struct TakeAddress {
    /// The host that takes the address. It must be stopped.
    pub host: usize,
    /// The host that had the address. It must be stopped.
    pub of: usize,
}

/// New instances for the programs on some hosts.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"a table such as { hosts = "all", count = 2 }"#)]
pub struct Register {
    /// The hosts whose programs register the instances.
    pub hosts: HostSelector,
    /// Number of instances on each host.
    pub count: usize,
    /// Bytes of metadata in each instance.
    #[serde(default = "nothing")]
    pub bytes: Size,
}

fn nothing() -> Size {
    Size(0)
}
