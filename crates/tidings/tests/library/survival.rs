//! What lookups and pickers return after all other members have crashed: real members on loopback.

use std::sync::{Arc, Mutex};

use tidings::registry::{JoinPolicy, Registration, Registry};
use tidings::select::Picker;
use tidings::select::chain::{Chain, When};
use tidings_core::view::{KeepReason, Service, Status};
use tidings_test_support::members::{self, builder, member, soon};

async fn web(member: &Registry, port: u16) -> Registration {
    soon(member.register(members::web(port))).await.expect("it is registered")
}

/// Waits until `is_such` accepts the service `web` as `member` sees it.
async fn until(member: &Registry, is_such: impl Fn(&Service) -> bool) {
    members::until(&mut member.watch("web"), is_such).await;
}

/// The number of healthy instances, and of stale ones.
fn sizes(web: &Service) -> (usize, usize) {
    (web.healthy().len(), web.stale().count())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_isolated_member_keeps_its_last_view_even_after_a_restart() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let b = member("b", &[]).await;
    let c = member("c", &[&b]).await;
    let restart = builder("a", &[&b, &c]).data_dir(dir.path());
    let a = soon(restart.clone().start()).await.expect("it starts");
    let (of_b, of_c) = (web(&b, 80).await, web(&c, 81).await);
    until(&a, |web| web.healthy().len() == 2).await;

    // All other members crash.
    let addr = b.local_addr();
    of_b.keep();
    of_c.keep();
    drop((b, c));
    let picker = Picker::new(a.reader(), "web");
    until(&a, |web| sizes(web) == (0, 2)).await;
    assert!(picker.pick().expect("the last known good").is_stale());
    let known = a.last_known("web").expect("it is kept");
    assert!(matches!(known.kept(), Some(KeepReason::Isolated | KeepReason::MassDrop)), "{:?}", known.kept());
    assert!(a.lookup("web").is_err(), "no instance is healthy");

    // The member starts again while no other member runs.
    soon(a.leave()).await.expect("it leaves");
    let alone = soon(restart.join_policy(JoinPolicy::Background).start()).await.expect("it starts");
    let saved = alone.saved_view().expect("it was saved");
    let told = Arc::new(Mutex::new(Vec::new()));
    let hear = Arc::clone(&told);
    let chain = Chain::new("gossip", Picker::new(alone.reader(), "web"))
        .then("saved", When::Unready, Picker::new(saved.reader(), "web"))
        .on_switch(move |switch| {
            let (from, to) = (switch.from.to_string(), switch.to.to_string());
            hear.lock().expect("no thread panics with the lock").push((from, to, switch.is_return));
        });
    assert!(chain.pick().expect("the saved view has it").is_stale());
    assert_eq!(alone.status(), Status::Joining);
    assert!(chain.pick().is_ok(), "the saved view stays in use");

    // A new process of member b starts at its old address.
    let back = soon(builder("b", &[&alone]).bind(addr).start()).await.expect("it starts");
    let _web = web(&back, 82).await;
    until(&alone, |web| web.healthy().len() == 1).await;
    let pick = chain.pick().expect("it is healthy");
    assert_eq!((pick.is_stale(), pick.instance().address.port), (false, 82));
    let told = told.lock().expect("no thread panicked with the lock");
    let switch = |from: &str, to: &str, is_return| (from.to_owned(), to.to_owned(), is_return);
    assert_eq!(*told, [switch("gossip", "saved", false), switch("saved", "gossip", true)]);
}
