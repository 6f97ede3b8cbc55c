//! A chain of sources for one service. Usually gossip comes first. The other sources help while gossip knows no
//! instance. They can be the saved view, DNS, or a fixed list. Each pick asks the sources in order.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

use super::error::PickError;
use super::{Call, InstancePicker, Pick, Picker};

/// When a source in a [`Chain`] is used.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum When {
    /// The source is used while the first source cannot know the instances, because its member has not joined, is
    /// isolated, or has stopped. Once the first source is ready, its answer counts, even if it has no instance. This
    /// suits sources that may be out of date, such as a saved view.
    Unready,
    /// The source is used while no earlier source has an instance, for whatever reason. This suits instances that a
    /// person has configured.
    NoInstance,
}

/// A switch of a [`Chain`] from one source to another.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct SourceSwitch {
    /// The name of the service.
    pub service: Arc<str>,
    /// The name of the source that was used before.
    pub from: Arc<str>,
    /// The name of the source that is used now.
    pub to: Arc<str>,
    /// Whether the source that is used now is the first one.
    pub is_return: bool,
    /// Why the first source has no instance; `None` if it has one again.
    pub why: Option<PickError>,
}

type Listener = Box<dyn Fn(&SourceSwitch) + Send + Sync>;

/// Picks instances from the first source that has one. Each pick begins with the first source, so that source is used
/// again as soon as it has an instance.
///
/// ```
/// # use std::net::SocketAddr;
/// use tidings::Instance;
/// use tidings::select::Picker;
/// use tidings::select::chain::{Chain, When};
/// use tidings::select::discovery::{Discovery, InMemory, Static};
///
/// let gossip = InMemory::new(); // in a program: its registry
/// let address: SocketAddr = "10.0.0.7:8080".parse()?;
/// let fallback = Static::new([Instance::new("payments", address)?])?;
/// let payments = Chain::new("gossip", Picker::new(gossip.reader(), "payments"))
///     .then("static", When::NoInstance, Picker::new(fallback.reader(), "payments"))
///     .on_switch(|switch| eprintln!("payments: from {} to {}", switch.from, switch.to));
/// assert_eq!(payments.pick()?.address().to_string(), "10.0.0.7:8080");
/// assert_eq!(&*payments.source(), "static");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Chain {
    sources: Vec<ChainSource>,
    /// The index of the source that the last pick came from.
    current: AtomicUsize,
    switches: AtomicU64,
    listener: Option<Listener>,
}

#[derive(Debug)]
struct ChainSource {
    name: Arc<str>,
    when: When,
    picker: Picker,
}

impl fmt::Debug for Chain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Chain").field("sources", &self.sources).field("current", &self.current).finish_non_exhaustive()
    }
}

impl Chain {
    /// A chain with a single source.
    pub fn new(name: &str, first: Picker) -> Self {
        let first = ChainSource { name: Arc::from(name), when: When::NoInstance, picker: first };
        Self { sources: vec![first], current: AtomicUsize::new(0), switches: AtomicU64::new(0), listener: None }
    }

    /// Adds a source, which is asked after the earlier ones.
    #[must_use]
    pub fn then(mut self, name: &str, when: When, picker: Picker) -> Self {
        self.sources.push(ChainSource { name: Arc::from(name), when, picker });
        self
    }

    /// Calls `listener` at each switch between sources. The call blocks the thread that picks, so it should be quick.
    #[must_use]
    pub fn on_switch(mut self, listener: impl Fn(&SourceSwitch) + Send + Sync + 'static) -> Self {
        self.listener = Some(Box::new(listener));
        self
    }

    /// The name of the source that the last pick came from. Before the first pick, this is the first source.
    pub fn source(&self) -> Arc<str> {
        Arc::clone(&self.sources[self.current.load(Relaxed)].name)
    }

    /// How often picks switched from one source to another, including switches back.
    pub fn switches(&self) -> u64 {
        self.switches.load(Relaxed)
    }

    /// The picker of the first source.
    pub fn first(&self) -> &Picker {
        &self.sources[0].picker
    }

    /// Picks an instance for a call without a key.
    ///
    /// # Errors
    /// As for [`pick_for`](Self::pick_for).
    pub fn pick(&self) -> Result<Pick, PickError> {
        self.pick_for(&Call::new())
    }

    /// Picks an instance for this call, from the first source that has one.
    ///
    /// # Errors
    /// The error of the first source, if no source has an instance. After [`PickError::Exhausted`], no further source
    /// is asked, because the call has tried all instances of one source, and the other sources most likely have the
    /// same instances. Nor is one asked for a key that has no [owner](Call::to_owner) in a source.
    pub fn pick_for(&self, call: &Call) -> Result<Pick, PickError> {
        self.try_pick(call).inspect_err(|error| self.count_miss(error))
    }

    fn record_source(&self, now: usize, why: Option<&PickError>) {
        if self.current.load(Relaxed) == now {
            return;
        }
        let before = self.current.swap(now, Relaxed);
        if before == now {
            // Another thread has reported this switch.
            return;
        }
        self.switches.fetch_add(1, Relaxed);
        if let Some(listener) = &self.listener {
            listener(&SourceSwitch {
                service: Arc::clone(self.sources[0].picker.service()),
                from: Arc::clone(&self.sources[before].name),
                to: Arc::clone(&self.sources[now].name),
                is_return: now == 0,
                why: why.cloned(),
            });
        }
    }
}

const fn is_final(error: &PickError) -> bool {
    use PickError::{Exhausted, NoMajority, OwnerAway, OwnerExcluded};
    matches!(error, Exhausted { .. } | OwnerAway { .. } | NoMajority { .. } | OwnerExcluded { .. })
}

impl InstancePicker for Chain {
    fn try_pick(&self, call: &Call) -> Result<Pick, PickError> {
        let first = match self.sources[0].picker.try_pick(call) {
            Ok(pick) => {
                self.record_source(0, None);
                return Ok(pick);
            }
            Err(error) if is_final(&error) => return Err(error),
            Err(error) => error,
        };
        let is_unready =
            matches!(first, PickError::NotReady | PickError::Alone | PickError::Isolated | PickError::Stopped(_));
        for (index, source) in self.sources.iter().enumerate().skip(1) {
            if source.when == When::Unready && !is_unready {
                continue;
            }
            match source.picker.try_pick(call) {
                Ok(pick) => {
                    self.record_source(index, Some(&first));
                    return Ok(pick);
                }
                Err(error) if is_final(&error) => break,
                Err(_) => {}
            }
        }
        Err(first)
    }

    fn count_miss(&self, error: &PickError) {
        self.first().count_miss(error);
    }

    fn pick_for(&self, call: &Call) -> Result<Pick, PickError> {
        Self::pick_for(self, call)
    }

    fn draw(&self) -> u64 {
        self.first().draw()
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;
    use std::sync::Mutex;

    use super::*;
    use crate::select::discovery::{Discovery, Static};
    use crate::select::fixture::{Fleet, instance};
    use tidings_core::membership::MemberState;
    use tidings_core::records::Instance;
    use tidings_core::view::View;

    fn list(id: &str) -> Static {
        let address = SocketAddr::from(([10, 0, 0, 1], 80));
        Static::new([Instance::new("web", address).expect("valid").with_id(id)]).expect("valid")
    }

    fn picker(found: &impl Discovery) -> Picker {
        Picker::new(found.reader(), "web")
    }

    type Told = Arc<Mutex<Vec<(String, String, bool)>>>;

    fn chain(first: Picker) -> (Chain, Told) {
        let told = Told::default();
        let hear = Arc::clone(&told);
        let chain = Chain::new("gossip", first)
            .then("saved", When::Unready, picker(&list("saved")))
            .then("static", When::NoInstance, picker(&list("static")))
            .on_switch(move |switch| {
                assert_eq!(switch.why.is_none(), switch.is_return);
                hear.lock().unwrap().push((switch.from.to_string(), switch.to.to_string(), switch.is_return));
            });
        (chain, told)
    }

    fn id(chain: &Chain) -> String {
        chain.pick().map_or_else(|error| error.to_string(), |pick| pick.instance().id.to_string())
    }

    #[test]
    fn a_saved_view_is_used_only_until_the_first_source_is_ready() {
        let mut view = View::new();
        let (joining, told) = chain(Picker::new(view.reader(), "web"));
        assert_eq!((id(&joining), &*joining.source()), ("saved".into(), "saved"));
        // The member has joined, and knows that the service has no instance. Only the configured list counts then.
        view.set_ready();
        assert_eq!(id(&joining), "static");
        assert_eq!(joining.switches(), 2);
        let expected = [("gossip", "saved", false), ("saved", "static", false)];
        assert_eq!(*told.lock().unwrap(), expected.map(|(from, to, back)| (from.into(), to.into(), back)));
    }

    #[test]
    fn the_first_source_is_used_again_as_soon_as_it_has_an_instance() {
        let mut fleet = Fleet::default();
        let (chain, told) = chain(Picker::new(fleet.reader(), "web"));
        assert_eq!(id(&chain), "static");
        fleet.up(1, instance("live"));
        assert_eq!((id(&chain), id(&chain)), ("live".into(), "live".into()));
        fleet.member(1, MemberState::Unreachable);
        assert_eq!(id(&chain), "static", "one that crashed is believed to have crashed");
        fleet.view().stop(tidings_core::view::StopReason::Left);
        assert_eq!(id(&chain), "saved");
        let returns: Vec<_> = told.lock().unwrap().iter().map(|(_, to, is_return)| (to.clone(), *is_return)).collect();
        let expected = [("static", false), ("gossip", true), ("static", false), ("saved", false)];
        assert_eq!(returns, expected.map(|(to, is_return)| (to.to_owned(), is_return)));
    }

    #[test]
    fn a_call_that_was_tried_everywhere_is_not_made_again_from_another_source() {
        let fleet = Fleet::of_weights(&[1]);
        let (chain, _) = chain(Picker::new(fleet.reader(), "web"));
        let mut call = Call::new();
        call.note_tried(chain.pick().unwrap().token());
        assert!(matches!(chain.pick_for(&call), Err(PickError::Exhausted { .. })));
    }

    #[test]
    fn without_any_instance_the_error_is_that_of_the_first_source() {
        let mut view = View::new();
        let chain = Chain::new("gossip", Picker::new(view.reader(), "db")).then(
            "static",
            When::NoInstance,
            Picker::new(list("static").reader(), "db"),
        );
        assert_eq!(chain.pick().unwrap_err(), PickError::NotReady);
        view.set_ready();
        assert!(matches!(chain.pick().unwrap_err(), PickError::UnknownService { .. }));
        assert_eq!((chain.switches(), &*chain.source()), (0, "gossip"));
    }
}
