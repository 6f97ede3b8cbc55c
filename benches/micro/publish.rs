//! Measures the time to publish a snapshot after one member changed its state, with 1,000, 10,000 and 100,000
//! instances. Each member has ten instances. In one case there are 100 services, in the other each service has 20
//! instances.

use std::net::SocketAddr;
use std::sync::Arc;

use criterion::{BenchmarkId, Criterion, criterion_group, criterion_main};
use tidings::Instance;
use tidings_core::effect::Event;
use tidings_core::membership::{Generation, Member, MemberState, NodeId, Peer};
use tidings_core::view::View;

const EACH: u64 = 10;

fn member(id: u64, state: MemberState) -> Arc<Member> {
    let addr = SocketAddr::from(([10, (id >> 16) as u8, (id >> 8) as u8, id as u8], 7_900));
    let peer = Peer { id: NodeId(id), addr, generation: Generation::first(1), nonce: id };
    Arc::new(Member::new(peer, format!("member-{id}")).with_state(state))
}

fn view_of(members: u64, services: u64) -> View {
    let mut view = View::new();
    for id in 0..members {
        view.apply(&Event::MemberUp(member(id, MemberState::Reachable)));
        for number in 0..EACH {
            let service = format!("service-{}", (id + number) % services);
            let instance = Instance::new(&*service, SocketAddr::from(([10, 0, 0, 1], 80))).expect("it is valid");
            let instance = Arc::new(instance.with_id(&format!("{number}@member-{id}")));
            view.apply(&Event::ServiceUp { owner: NodeId(id), instance });
        }
    }
    view.publish();
    view
}

fn publish(criterion: &mut Criterion) {
    for (name, services_of) in
        [("of_100_services", (|_| 100) as fn(u64) -> u64), ("of_services_of_20", |instances| instances / 20)]
    {
        let mut group = criterion.benchmark_group(format!("a_member_changes/{name}"));
        for instances in [1_000, 10_000, 100_000] {
            let members = instances / EACH;
            let mut view = view_of(members, services_of(instances));
            // 3,889 has no common factor with the number of members. So these steps reach every member, but not in the
            // order of memory.
            let mut changes = (0..).map(|count: u64| (count / 2 * 3_889 % members, count.is_multiple_of(2)));
            group.bench_function(BenchmarkId::from_parameter(instances), |bencher| {
                bencher.iter(|| {
                    let (id, is_lost) = changes.next().expect("it never ends");
                    let state = if is_lost { MemberState::Unreachable } else { MemberState::Reachable };
                    view.apply(&Event::MemberChanged(member(id, state)));
                    view.publish()
                });
            });
        }
        group.finish();
    }
}

criterion_group!(benches, publish);
criterion_main!(benches);
