//! Notes each panic on a simulated host. Otherwise the panic of a spawned task would show only in its `JoinHandle`.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::Location;
use std::path::Path;
use std::sync::{Arc, Mutex, Once, PoisonError};

use crate::host::panics::panic_text;

/// How tokio begins its panic at a socket or a signal, for which the runtime of a host has no driver.
const WITHOUT_DRIVER: [&str; 2] = ["IO is disabled", "there is no signal driver"];

const WAY_OUT: &str = "tokio's sockets and signals cannot be simulated: use tidings::HttpClient, or TcpStream, \
    TcpListener and terminated of tidings::simulation";

thread_local! {
    static OF_RUNNING_HOST: RefCell<Option<HostPanics>> = const { RefCell::new(None) };
    /// The file and the line of the last panic, but for those with which the simulation reports something.
    static LAST_PLACE: Cell<Option<String>> = const { Cell::new(None) };
    static IS_QUIET: Cell<bool> = const { Cell::new(false) };
}

/// The messages of the panics on one host. Its threads for blocking work have clones.
#[derive(Clone, Default)]
pub(super) struct HostPanics(Arc<Mutex<Vec<Arc<str>>>>);

impl HostPanics {
    /// The panics of this thread count for this host from now on.
    pub(super) fn collect(&self) {
        OF_RUNNING_HOST.set(Some(self.clone()));
    }

    pub(super) fn add(&self, panic: &(dyn Any + Send)) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(panic_text(panic));
    }

    pub(super) fn take(&self) -> Vec<Arc<str>> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

pub(super) fn stop_collecting() {
    OF_RUNNING_HOST.set(None);
}

/// Adds to the panic hook of the process, once.
pub(super) fn install_hook() {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        let earlier = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if let Ok(Some(host)) = OF_RUNNING_HOST.try_with(|host| host.borrow().clone()) {
                host.add(panic.payload());
            }
            let is_of_test = |place: &&Location<'_>| Path::new(place.file()).parent() != Path::new(file!()).parent();
            if let Some(place) = panic.location().filter(is_of_test) {
                let _ = LAST_PLACE.try_with(|last| last.set(Some(place.to_string())));
            }
            if !IS_QUIET.get() {
                earlier(panic);
            }
        }));
    });
}

/// Calls `run`, which must catch its panics, and prints none of them.
pub(super) fn quietly<T>(run: impl FnOnce() -> T) -> T {
    let was_quiet = IS_QUIET.replace(true);
    let result = run();
    IS_QUIET.set(was_quiet);
    result
}

pub(super) fn take_last_place() -> Option<String> {
    LAST_PLACE.take()
}

/// The text with which a panic on a host fails the test.
pub(super) fn failure_text(host: &str, message: &str) -> String {
    let is_of_driver = WITHOUT_DRIVER.iter().any(|words| message.contains(words));
    let advice = if is_of_driver { WAY_OUT } else { "if the test expects it, call Simulation::allow_panics" };
    format!("a panic on {host:?}: {message}\n{advice}")
}
