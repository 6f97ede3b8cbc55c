//! Finds out whether the callers of an instance reach the program of `tidings run`. A check can pass although they do
//! not: another program may answer it, or it may ask at another address.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tidings::registry::Registry;
use tidings_agent_runtime::checks::{Check, CheckKind, CheckOutcome, Level};
use tidings_agent_runtime::listeners::{self, Listener, LocalAddress, in_words};
use tidings_agent_runtime::services::ServiceDefinition;
use tidings_core::collect::CollectTree as _;
use tidings_core::records::Instance;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use super::health_report::tell;
use super::tree::ProcessTree;
use crate::LogFormat;

const EXAMINE_EVERY: Duration = Duration::from_secs(1);

/// Reading `/proc` costs milliseconds on a large machine, so a program that is reached is examined less often.
const REACHED_FOR: Duration = Duration::from_secs(10);

/// A program may open another port before that of its service, so a warning needs this many equal results in a row.
const WARN_AFTER_RESULTS: u32 = 3;

/// The inodes of the TCP listeners that exist now.
pub(super) fn present_listeners() -> BTreeSet<u64> {
    inodes(&listeners::tcp())
}

/// Compares one instance with the listeners of the program.
pub(super) struct Reachability {
    instance: Instance,
    registry: Registry,
    tree: ProcessTree,
    /// The listeners from before the start of the command. Empty if the user's own check decides about them.
    older: BTreeSet<u64>,
    last: Mutex<Option<Examination>>,
}

struct Examination {
    at: Instant,
    address: LocalAddress,
    listeners: BTreeSet<u64>,
    listening: ProgramListening,
}

/// Where the program listens, compared with the published address.
#[derive(Clone, PartialEq, Eq, Debug)]
enum ProgramListening {
    There,
    Elsewhere(Vec<Listener>),
    /// It listens nowhere, and an older listener has the port.
    BehindOlderListener,
    /// It is starting, has only other kinds of sockets, or hides them as `docker run` does.
    Unknown,
}

impl Reachability {
    pub(super) fn new(instance: Instance, registry: Registry, tree: ProcessTree, older: BTreeSet<u64>) -> Arc<Self> {
        Arc::new(Self { instance, registry, tree, older, last: Mutex::default() })
    }

    /// Lets the checks of a service fail while callers do not reach the program. Returns a further check for that if
    /// the member runs none of them, as with a `ttl` check.
    pub(super) fn veto_checks(self: &Arc<Self>, service: &mut ServiceDefinition) -> Option<Check> {
        let this = Arc::clone(self);
        let CheckKind::Function(veto) = Check::function(move || Arc::clone(&this).verdict()).kind else { return None };
        if let Some(check) = service.checks.iter_mut().find(|check| check.kind.runs_at_interval()) {
            check.veto = Some(veto);
            return None;
        }
        let mut check = Check::function(|| async { CheckOutcome::passing("") }).every(EXAMINE_EVERY);
        check.initial = Level::Passing;
        check.veto = Some(veto);
        Some(check.with_name("published address"))
    }

    /// Warns once if the program listens elsewhere than it is published.
    pub(super) async fn warn(self: Arc<Self>, format: LogFormat) {
        let mut results = 0;
        while !self.registry.gate().is_closed() {
            let verdict = Arc::clone(&self).verdict().await;
            results = if verdict.level == Level::Warning { results + 1 } else { 0 };
            if results == WARN_AFTER_RESULTS {
                let published = format!("{} is published at {}", self.instance.service, self.published());
                let next = "unless a proxy is in front, correct one of them";
                return tell(format, &format!("warning: {published}, but {}; {next}", verdict.output));
            }
            sleep(EXAMINE_EVERY).await;
        }
    }

    fn published(&self) -> String {
        self.instance.address.published_at(self.registry.peer().addr.ip()).to_string()
    }

    async fn verdict(self: Arc<Self>) -> CheckOutcome {
        let fine = CheckOutcome::passing("");
        let mut last = self.last.lock().await;
        if last
            .as_ref()
            .is_some_and(|last| last.listening == ProgramListening::There && last.at.elapsed() < REACHED_FOR)
        {
            return fine;
        }
        let published = self.published();
        let Some(address) = LocalAddress::resolve(&published).await else { return fine };
        let all = listeners::tcp();
        let listening = match last.take() {
            Some(last) if last.still_holds(&address, &all) => last.listening,
            _ => self.find_listening(&address, &all).await,
        };
        let last = last.insert(Examination { at: Instant::now(), address, listeners: inodes(&all), listening });
        match &last.listening {
            ProgramListening::There | ProgramListening::Unknown => fine,
            ProgramListening::BehindOlderListener => CheckOutcome::critical(
                "another program had the port first, and yours does not listen yet; \
                 choose a free port, or add --check if that program is a proxy",
            ),
            ProgramListening::Elsewhere(own) => match last.address.why_restricted(&published, own, &all).await {
                Some(why) => CheckOutcome::critical(format!("your program {why}")),
                None => {
                    let other =
                        if last.address.reached(&all).is_empty() { "" } else { ", and another one gets the calls" };
                    CheckOutcome::warning(format!("your program listens on {}{other}", in_words(own)))
                }
            },
        }
    }

    async fn find_listening(&self, address: &LocalAddress, all: &[Listener]) -> ProgramListening {
        let tree = self.tree.clone();
        // A busy server has many descriptors, and the member must not stall while they are read.
        let Ok(Some(held)) = tokio::task::spawn_blocking(move || tree.sockets()).await else {
            return ProgramListening::Unknown;
        };
        let own: Vec<Listener> = all.iter().filter(|one| held.contains(&one.inode)).copied().collect();
        let reached = inodes(&address.reached(all));
        let is_older = !reached.is_empty() && reached.is_subset(&self.older);
        if !reached.is_disjoint(&held) || !inodes(&address.reached(&listeners::udp())).is_disjoint(&held) {
            ProgramListening::There
        } else if !own.is_empty() {
            ProgramListening::Elsewhere(own)
        } else if is_older && listeners::unix().is_disjoint(&held) {
            ProgramListening::BehindOlderListener
        } else {
            ProgramListening::Unknown
        }
    }
}

impl Examination {
    /// A program behind an older listener may take that one over, or open a Unix socket. Neither shows in `all`.
    fn still_holds(&self, address: &LocalAddress, all: &[Listener]) -> bool {
        let is_unchanged = self.address == *address && self.listeners == inodes(all);
        is_unchanged && self.listening != ProgramListening::BehindOlderListener
    }
}

fn inodes(listeners: &[Listener]) -> BTreeSet<u64> {
    listeners.iter().map(|one| one.inode).collect_tree()
}
