//! Members for the unit tests of this crate. Those of `tidings_test_support` have the types of another build of it.

use std::future::Future;
use std::net::SocketAddr;
use std::time::Duration;

use super::{Registry, ServiceWatch};
use tidings_core::records::Instance;
use tidings_core::view::Service;

pub(crate) use tidings_test_support::cluster;
pub(crate) use tidings_test_support::polling::{eventually, poll};
pub(crate) use tidings_test_support::port::reserve;

/// The limit for every wait in these tests. It is so long that a test that reaches it is stuck, even on a slow machine.
pub(crate) const PATIENCE: Duration = Duration::from_secs(20);

pub(crate) async fn soon<T>(what: impl Future<Output = T>) -> T {
    tokio::time::timeout(PATIENCE, what).await.expect("it should have happened long ago")
}

pub(crate) async fn member(name: &str, join: &[&Registry]) -> Registry {
    let join = join.iter().map(|seed| seed.local_addr().to_string());
    soon(Registry::builder(cluster(), name).join(join).start()).await.expect("it starts")
}

pub(crate) fn web(port: u16) -> Instance {
    Instance::new("web", SocketAddr::from(([127, 0, 0, 1], port))).expect("a valid instance")
}

/// Waits until the watched service meets the condition.
pub(crate) async fn until(watch: &mut ServiceWatch, is_such: impl Fn(&Service) -> bool) {
    while !is_such(watch.current()) {
        soon(watch.changed()).await.expect("the member runs");
    }
}

/// Returns an address at which no member answers, and a socket that reserves the port until it is dropped.
pub(crate) fn silent() -> (std::net::UdpSocket, SocketAddr) {
    let socket = std::net::UdpSocket::bind("127.0.0.1:0").expect("a free port");
    let addr = socket.local_addr().expect("it is bound");
    (socket, addr)
}

pub(crate) fn is_free(addr: SocketAddr) -> bool {
    std::net::UdpSocket::bind(addr).is_ok()
}
