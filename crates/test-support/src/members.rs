//! Members on loopback that run in the process of the test.

use std::net::SocketAddr;
use std::time::Duration;

use tidings::Instance;
use tidings::registry::{Builder, Registry, Service, ServiceWatch};

use super::cluster::cluster;

/// The longest time that a test waits for anything. Far more than any test needs.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// Waits for what must come within [`PATIENCE`].
pub async fn soon<T>(what: impl Future<Output = T>) -> T {
    tokio::time::timeout(PATIENCE, what).await.expect("timed out")
}

/// A member of the test's own cluster that joins the others when it starts.
pub fn builder(name: &str, others: &[&Registry]) -> Builder {
    Registry::builder(cluster(), name).join(others.iter().map(|other| other.local_addr().to_string()))
}

/// Starts a member that joins the others.
pub async fn member(name: &str, others: &[&Registry]) -> Registry {
    soon(builder(name, others).start()).await.expect("it starts")
}

/// An instance of the service `web`.
pub fn web(port: u16) -> Instance {
    Instance::new("web", SocketAddr::from(([127, 0, 0, 1], port))).expect("a valid instance")
}

/// Waits until `is_such` accepts the watched service.
pub async fn until(watch: &mut ServiceWatch, is_such: impl Fn(&Service) -> bool) {
    while !is_such(watch.current()) {
        soon(watch.changed()).await.expect("the member runs");
    }
}
