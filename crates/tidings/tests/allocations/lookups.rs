//! Lookups, picks and their outcomes allocate no memory.

use std::net::SocketAddr;
use std::sync::Arc;

use tidings::select::balance::BalancerName;
use tidings::select::{Call, Outcome, Picker, SlowStart};
use tidings_core::effect::Event;
use tidings_core::membership::{Generation, Member, NodeId, Peer};
use tidings_core::records::Instance;
use tidings_core::view::View;
use tidings_core::view::scope::LookupScope;

fn member(addr: SocketAddr) -> Member {
    Member::new(Peer { id: NodeId(1), addr, generation: Generation::first(1), nonce: 1 }, "a")
}

#[test]
fn only_the_first_lookup_of_a_service_allocates() {
    let addr = SocketAddr::from(([127, 0, 0, 1], 80));
    let mut view = View::new();
    view.apply(&Event::MemberUp(Arc::new(member(addr))));
    for service in 0..1_000 {
        let instance = Instance::new(format!("service-{service}"), addr).expect("a valid instance");
        let instance = instance.with_id(&format!("instance-{service}"));
        view.apply(&Event::ServiceUp { owner: NodeId(1), instance: Arc::new(instance) });
    }
    let of_test = Instance::new("service-500", addr).expect("a valid instance").with_id("test").with_namespace("test");
    view.apply(&Event::ServiceUp { owner: NodeId(1), instance: Arc::new(of_test) });
    view.publish();
    view.set_ready();
    let reader = view.reader();
    let test = reader.scoped(LookupScope::new().namespace("test"));
    assert!(reader.lookup("service-500").is_ok() && reader.lookup("service-501").is_ok());
    view.apply(&Event::MemberChanged(Arc::new(member(addr))));
    view.publish();
    let mut found = 0;
    let counted = allocation_counter::measure(|| {
        for _ in 0..1_000 {
            found += reader.lookup("service-500").map_or(0, |service| service.healthy().len());
            found += reader.read("service-501", |service| service.healthy().len()).unwrap_or(0);
            found += test.lookup("service-500").map_or(0, |service| service.healthy().len());
        }
    });
    assert_eq!((found, counted.count_total), (3_000, 0));
    // Proves that the counter works: this error allocates, because it contains the name.
    assert!(allocation_counter::measure(|| drop(reader.lookup("none"))).count_total > 0);
}

#[test]
fn a_pick_and_its_outcome_allocate_nothing() {
    let addr = SocketAddr::from(([127, 0, 0, 1], 80));
    let mut view = View::new();
    view.apply(&Event::MemberUp(Arc::new(member(addr))));
    for id in 0..50 {
        let instance = Instance::new("web", addr).expect("a valid instance");
        let instance = Arc::new(instance.with_id(&format!("{id}")).with_weight(1 + id % 3));
        view.apply(&Event::ServiceUp { owner: NodeId(1), instance });
    }
    view.publish();
    view.set_ready();
    for name in BalancerName::all() {
        let picker = Picker::new(view.reader(), "web").with_balancer(name.balancer());
        let picker = picker.with_slow_start(SlowStart::over(std::time::Duration::from_secs(60)));
        // The first pick builds the list of candidates.
        assert!(picker.pick().is_ok());
        let mut failed = 0;
        let counted = allocation_counter::measure(|| {
            for call in 0..1_000_u64 {
                // The measured calls include keys, sessions, failures and ejections.
                let mut wish = Call::by_key(&call.to_le_bytes()).to(call);
                let pick = picker.pick_for(&wish).expect("it is healthy");
                wish.note_tried(pick.token());
                pick.finish(if call % 10 == 0 { Outcome::Refused } else { Outcome::Succeeded });
                failed += usize::from(call % 10 == 0);
                drop(picker.pick_for(&wish).expect("there are others"));
            }
        });
        assert_eq!((failed, counted.count_total), (100, 0), "{name:?}");
        assert!(picker.stats().for_refused > 0);
    }
}

#[tokio::test]
async fn waiting_for_a_service_that_is_there_allocates_nothing() {
    use std::pin::pin;
    use std::task::{Context, Waker};

    let registry = tidings::Registry::builder(tidings_test_support::cluster(), "a").start().await.expect("it starts");
    let web = Instance::new("web", SocketAddr::from(([127, 0, 0, 1], 80))).expect("a valid instance");
    let _web = registry.register(web).await.expect("it is registered");
    assert!(registry.lookup("web").is_ok());
    let counted = allocation_counter::measure(|| {
        let found = pin!(registry.discover("web", std::time::Duration::from_secs(60)));
        assert!(found.poll(&mut Context::from_waker(Waker::noop())).is_ready());
    });
    assert_eq!(counted.count_total, 0);
}
