//! What belongs to one process, and what a forked child does with it.

use std::os::fd::RawFd;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use arc_swap::ArcSwapOption;
use tidings::internal::Timers;
use tidings::internal::http_rules::{CONNECT_WITHIN, REPEATED_BODY_MAX, is_service_name};
use tidings::registry::ClusterKey;

use crate::arguments::Arguments;
use crate::log::Log;
use crate::object::{Methods, no_method};
use crate::{Error, ErrorKind, Object, Value, exchange, member, pass_through};

/// It has no lock, because in a forked child the thread that held one would be gone.
static PROCESS: ArcSwapOption<Process> = ArcSwapOption::const_empty();

static MAY_FORK: AtomicBool = AtomicBool::new(true);

/// What all members of a process share.
#[derive(Default)]
pub(crate) struct Process {
    pub(crate) log: Log,
    timers: Mutex<Option<Timers>>,
}

/// A value that only the process which made it may use or drop. In a forked child, its threads are gone, and its locks
/// may be held for ever.
pub(crate) struct OfProcess<T> {
    value: Option<T>,
    process: u32,
}

/// The functions that need no member.
struct Root;

/// The object from which a package gets all others.
pub fn root() -> Object {
    Object::new(Root)
}

/// Like [`root`], for a language that never forks without `exec`. That saves a system call at each use of an object.
pub fn root_without_forks() -> Object {
    MAY_FORK.store(false, Relaxed);
    root()
}

/// Call this in the child of a fork. Returns the descriptors that the child must replace. All objects of the parent,
/// also its [`root`], give errors there.
pub fn after_fork() -> Vec<RawFd> {
    std::mem::forget(PROCESS.swap(None));
    tidings::internal::take_inherited_descriptors()
}

/// No panic leaves the values of this crate half changed, so a poisoned lock can be used.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn process_id() -> u32 {
    if MAY_FORK.load(Relaxed) { std::process::id() } else { 0 }
}

impl Process {
    pub(crate) fn current() -> Arc<Self> {
        PROCESS.load_full().unwrap_or_else(|| {
            let new = Arc::<Self>::default();
            let earlier = PROCESS.compare_and_swap(&None::<Arc<Self>>, Some(Arc::clone(&new)));
            Option::clone(&earlier).unwrap_or(new)
        })
    }

    /// The first call starts their thread.
    pub(crate) fn timers(&self) -> Result<Timers, Error> {
        let mut timers = lock(&self.timers);
        Ok(match &*timers {
            Some(timers) => timers.clone(),
            None => timers.insert(Timers::start()?).clone(),
        })
    }
}

impl<T> OfProcess<T> {
    pub(crate) fn new(value: T) -> Self {
        Self { value: Some(value), process: process_id() }
    }

    /// Every call from a language passes here, so no panic reaches the interpreter.
    pub(crate) fn with<R>(&self, work: impl FnOnce(&T) -> Result<R, Error>) -> Result<R, Error> {
        let Some(value) = self.value.as_ref().filter(|_| self.is_own()) else {
            let advice = "start a new member in this process, after the fork";
            return Err(ErrorKind::Forked.with(format_args!("this member belongs to the parent process; {advice}")));
        };
        catch_unwind(AssertUnwindSafe(|| work(value))).unwrap_or_else(|panic| {
            let text = panic.downcast_ref::<&str>().copied().or_else(|| panic.downcast_ref().map(String::as_str));
            Err(ErrorKind::Internal.with(format_args!("bug: tidings has panicked: {}", text.unwrap_or("no message"))))
        })
    }

    fn is_own(&self) -> bool {
        self.process == process_id()
    }
}

impl<T> Drop for OfProcess<T> {
    fn drop(&mut self) {
        let value = self.value.take();
        if self.is_own() {
            // The panic has been printed, and there is no caller to tell.
            let _ = catch_unwind(AssertUnwindSafe(|| drop(value)));
        } else {
            std::mem::forget(value);
        }
    }
}

impl Methods for Root {
    fn call(&self, method: &str, arguments: &mut Arguments) -> Result<Value, Error> {
        Ok(match method {
            "start" => member::start(arguments)?.into(),
            "log" => Process::current().log.read(arguments.take("debug")?).into(),
            "end_log" => {
                Process::current().log.end();
                Value::Null
            }
            "is_service_name" => is_service_name(&arguments.take::<String>("host")?).into(),
            "is_passing_through" => pass_through::is_on(&arguments.take::<String>("the switch")?)?.into(),
            "is_repeatable" => exchange::is_repeatable(arguments)?.into(),
            "generate_key" => {
                ClusterKey::generate().map_err(|error| ErrorKind::Internal.with(error))?.secret_text().as_str().into()
            }
            "connect_timeout" => CONNECT_WITHIN.into(),
            "repeated_body_max" => (REPEATED_BODY_MAX as u64).into(),
            _ => return Err(no_method(method)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_becomes_an_error() {
        let error = OfProcess::new(7).with(|number| -> Result<(), _> { panic!("at {number}") }).unwrap_err();
        assert_eq!((error.kind, &*error.message), (ErrorKind::Internal, "bug: tidings has panicked: at 7"));
    }
}
