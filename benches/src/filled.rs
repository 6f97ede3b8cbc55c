//! A view with many services, for the benchmarks that read from it.

use std::net::SocketAddr;
use std::sync::Arc;

use tidings_core::effect::Event;
use tidings_core::membership::{Generation, Member, NodeId, Peer};
use tidings_core::records::Instance;
use tidings_core::view::View;

fn member(id: u64) -> Arc<Member> {
    let addr = SocketAddr::from(([127, 0, 0, 1], 4_000 + id as u16));
    let peer = Peer { id: NodeId(id), addr, generation: Generation::first(1), nonce: id };
    Arc::new(Member::new(peer, format!("member-{id}")))
}

/// The instance of a service that the member `owner` offers.
pub fn instance(service: usize, owner: u64, weight: u32) -> Arc<Instance> {
    let addr = SocketAddr::from(([10, 0, (owner >> 8) as u8, owner as u8], 80));
    let instance = Instance::new(format!("service-{service}"), addr).expect("a valid instance");
    Arc::new(instance.with_id(&format!("{service}@{owner}")).with_weight(weight))
}

/// A view of `services` services. Each of `instances` members has one instance of every service.
pub fn view_of(services: usize, instances: u64) -> View {
    let mut view = View::new();
    for owner in 0..instances {
        view.apply(&Event::MemberUp(member(owner)));
        for service in 0..services {
            view.apply(&Event::ServiceUp { owner: NodeId(owner), instance: instance(service, owner, 1) });
        }
    }
    view.publish();
    view.set_ready();
    view
}
