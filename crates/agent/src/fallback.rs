//! What an agent answers while it knows nothing: it expects other members, and has reached none since its start.
//!
//! All interfaces follow one rule. A lookup of one service gets the agent's own instances, or else those of the saved
//! view, or else those of the fixed list, and is marked as stale. A lookup that finds none of them fails, and so does
//! every list that cannot be marked. No interface says that a service does not exist.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::panic::RefUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use tidings::internal::WeakRegistry;
use tidings::registry::{EventStream, Registry, SavedView};
use tidings_core::collect::CollectTree as _;
use tidings_core::effect::Event;
use tidings_core::membership::{Generation, Member, MemberState, NodeId, Peer};
use tidings_core::records::Instance;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{KeepReason, Service, Status, View, ViewReader};
use tokio::sync::{Notify, watch};

/// How often an agent that was ready alone checks whether it has all records. No event tells that.
const CATCH_UP_CHECK_EVERY: Duration = Duration::from_millis(10);

/// The most addresses that the reason for a wait names.
const NAMED_MAX: usize = 3;

/// The name of the member that the instances of the fixed list are shown with.
const FIXED_MEMBER: &str = "fallback";

/// How an operator ends the wait.
pub const END_OF_WAIT: &str = "if the other members are gone for good, run `tidings forget --unreachable --force`";

/// The sources of an agent that knows nothing. Once it is inactive, it stays so. The default is never active.
#[derive(Clone, Default, Debug)]
pub struct Fallback(Option<Arc<Sources>>);

#[derive(Debug)]
struct Sources {
    is_active: watch::Receiver<bool>,
    reason: String,
    /// An operator ends the wait with it.
    ended: Arc<Notify>,
    /// The saved view, if it is used, and the fixed list.
    readers: Vec<ViewReader>,
    /// The names of their services, each in lower case and as it is written.
    names: BTreeSet<(String, Arc<str>)>,
}

// Nothing in it changes but the flag. The settings of the servers contain it, and are unwind safe.
impl RefUnwindSafe for Sources {}

impl Fallback {
    /// Active until the member has the records of others, if saved members may still run, if its join targets refuse
    /// it, or if it has a `fixed` list and join targets. Must be called within a tokio runtime.
    pub fn start(registry: &Registry, fixed: &[Instance]) -> Self {
        let events = registry.events();
        let Some(reason) = reason_to_wait(registry, fixed).filter(|_| Progress::of(registry) != Progress::Known) else {
            return Self::default();
        };
        let saved = registry.saved_view().filter(|_| !registry.seam().awaited_members().is_empty());
        let removals = saved.as_ref().and_then(SavedView::removals);
        let readers: Vec<_> = saved.iter().map(SavedView::reader).chain([fixed_view(fixed)]).collect();
        let services = readers.iter().flat_map(|reader| reader.scoped(LookupScope::all()).services());
        let names =
            services.map(|service| (service.name().to_ascii_lowercase(), Arc::clone(service.name()))).collect_tree();
        let (active, is_active) = watch::channel(true);
        let known = until_known(registry.seam().downgrade(), events);
        let ended = Arc::new(Notify::new());
        let by_operator = Arc::clone(&ended);
        if registry.status() == Status::Ready {
            tracing::warn!(target: crate::services::SERVICES_LOG, "lookups at this agent are stale or fail, because \
                {reason}; {END_OF_WAIT}");
        }
        tokio::spawn(registry.seam().panics().clone().fatal("waits for other members", async move {
            tokio::select! {
                () = known => {}
                () = by_operator.notified() => {}
                () = pass_on_removals(removals, &active) => {}
            }
            active.send_replace(false);
        }));
        Self(Some(Arc::new(Sources { is_active, reason, ended, readers, names })))
    }

    /// Why the agent waits for other members; `None` if it does not.
    pub fn reason(&self) -> Option<&str> {
        self.sources().map(|sources| sources.reason.as_str())
    }

    /// Ends the wait, so that the agent answers as the first of a new cluster does. Returns whether it was waiting.
    pub async fn end(&self) -> bool {
        let Some(sources) = self.sources() else { return false };
        sources.ended.notify_one();
        // This fails only if the task has ended with its member.
        let _ = sources.is_active.clone().wait_for(|is_active| !is_active).await;
        true
    }

    /// Whether the agent knows nothing of its cluster.
    pub fn is_active(&self) -> bool {
        self.sources().is_some()
    }

    fn sources(&self) -> Option<&Sources> {
        self.0.as_deref().filter(|sources| *sources.is_active.borrow())
    }

    /// Follows its changes from now on.
    pub fn changes(&self) -> FallbackChanges {
        let mut is_active = self.0.as_ref().map(|sources| sources.is_active.clone());
        is_active.take_if(|is_active| !*is_active.borrow_and_update());
        FallbackChanges(is_active)
    }

    /// The service in the scope of `live`, from the first source that has an instance to call.
    pub fn service(&self, live: &ViewReader, name: &str) -> Option<Arc<Service>> {
        self.find(live, |reader| reader.service(name))
    }

    fn find(&self, live: &ViewReader, get: impl Fn(&ViewReader) -> Option<Arc<Service>>) -> Option<Arc<Service>> {
        let own = get(live);
        let Some(sources) = self.sources().filter(|_| own.as_ref().is_none_or(|own| own.healthy_len() == 0)) else {
            return own;
        };
        sources.readers.iter().find_map(|reader| get(&reader.scoped(live.scope().clone()))).or(own)
    }

    /// All services in the scope of `live`, by name, each as [`service`](Self::service) returns it.
    pub fn services(&self, live: &ViewReader) -> Vec<Arc<Service>> {
        let own = live.services();
        let Some(sources) = self.sources() else { return own };
        let names = own.iter().map(|service| service.name()).chain(sources.names.iter().map(|(_, name)| name));
        let names: BTreeSet<_> = names.collect_tree();
        names.into_iter().filter_map(|name| self.find(live, |reader| reader.peek(name))).collect()
    }

    /// The services whose name is `lower` in lower case. `None` unless the saved view or the fixed list has one.
    pub fn services_named(&self, live: &ViewReader, lower: &str) -> Option<Vec<Arc<Service>>> {
        let from_here = self.sources()?.names.range((lower.to_owned(), Arc::<str>::from(""))..);
        let named = from_here.take_while(|(other, _)| other == lower);
        let services: Vec<_> = named.filter_map(|(_, name)| self.service(live, name)).collect();
        (!services.is_empty()).then_some(services)
    }
}

/// Tells when a fallback loses instances, and when it ends.
#[derive(Debug)]
pub struct FallbackChanges(Option<watch::Receiver<bool>>);

impl FallbackChanges {
    pub const fn is_active(&self) -> bool {
        self.0.is_some()
    }

    /// Waits for the next change. After the end, there is none.
    pub async fn next(&mut self) {
        let Some(is_active) = &mut self.0 else { return std::future::pending().await };
        if is_active.changed().await.is_err() || !*is_active.borrow_and_update() {
            self.0 = None;
        }
    }
}

/// How far a member has come in finding its cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    Joining,
    /// It is ready, but without the members that it expects.
    Alone,
    /// It was ready alone, and fetches the records of the members that it has found.
    CatchingUp,
    /// It has the records of other members, or is the first of a new cluster.
    Known,
}

impl Progress {
    fn of(registry: &Registry) -> Self {
        if registry.status() == Status::Joining {
            return Self::Joining;
        }
        let is_other = |member: &Arc<Member>| member.peer.id != registry.id() && member.state.is_present();
        let expects_others = !registry.seam().awaited_members().is_empty() || registry.reader().is_alone();
        match registry.members().iter().any(is_other) {
            false if expects_others => Self::Alone,
            true if registry.reader().lacks_records() => Self::CatchingUp,
            _ => Self::Known,
        }
    }
}

fn reason_to_wait(registry: &Registry, fixed: &[Instance]) -> Option<String> {
    if let Some(refusal) = registry.seam().join_refusal() {
        return Some(format!("its join is refused ({refusal})"));
    }
    let awaited = registry.seam().awaited_members();
    if awaited.is_empty() {
        return (!fixed.is_empty()).then(|| "none of its join targets has answered".to_owned());
    }
    let named: Vec<_> = awaited.iter().take(NAMED_MAX).map(ToString::to_string).collect();
    let more =
        if awaited.len() > NAMED_MAX { format!(" and {} more", awaited.len() - NAMED_MAX) } else { String::new() };
    Some(format!("it waits for the members of its last run, at {}{more}", named.join(", ")))
}

/// Wakes the readers when the rules take instances out of the saved view. Never ends.
async fn pass_on_removals(removals: Option<watch::Receiver<()>>, active: &watch::Sender<bool>) {
    if let Some(mut removals) = removals {
        while removals.changed().await.is_ok() {
            active.send_replace(true);
        }
    }
    std::future::pending::<()>().await;
}

/// Waits until the member knows its cluster, or has stopped.
async fn until_known(member: WeakRegistry, mut events: EventStream) {
    while let Some(progress) =
        member.upgrade().map(|registry| Progress::of(&registry)).filter(|now| *now != Progress::Known)
    {
        tokio::select! {
            report = events.next_report() => if report.is_none() {
                return;
            },
            () = tokio::time::sleep(CATCH_UP_CHECK_EVERY), if progress == Progress::CatchingUp => {}
        }
    }
}

/// A view in which the instances are the last known good ones of a member that does not answer, as in the saved view.
fn fixed_view(instances: &[Instance]) -> ViewReader {
    let (id, addr) = (NodeId(0), SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0)));
    let peer = Peer { id, addr, generation: Generation::first(0), nonce: 0 };
    let mut view = View::new();
    view.keep_all(KeepReason::Saved);
    view.apply(&Event::MemberUp(Arc::new(Member::new(peer, FIXED_MEMBER).with_state(MemberState::Unreachable))));
    for instance in instances {
        view.apply(&Event::ServiceUp { owner: id, instance: Arc::new(instance.clone()) });
    }
    view.publish();
    view.set_ready();
    view.reader()
}
