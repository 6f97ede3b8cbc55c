//! Measures the time to answer a DNS query, without a socket, among 1,000 services of 10 instances.

use std::hint::black_box;
use std::net::{Ipv4Addr, SocketAddr};

use criterion::{Criterion, criterion_group, criterion_main};
use tidings_agent::dns::{DnsCountersHandle, DnsHandler, DnsServerConfig, QuerySource};
use tidings_benches::filled;
use tidings_core::membership::NodeId;

const SERVICES: usize = 1_000;
const INSTANCES: u8 = 10;

const A: u16 = 1;
const SRV: u16 = 33;

const NOERROR: u8 = 0;
const NXDOMAIN: u8 = 3;

fn handler() -> DnsHandler {
    let view = filled::view_of(SERVICES, INSTANCES.into());
    let plan = DnsServerConfig::new(SocketAddr::from(([127, 0, 0, 1], 8_600)));
    DnsHandler::new(plan, view.reader(), NodeId(1), 1, DnsCountersHandle::default())
}

/// A query as resolvers send it, with an EDNS buffer size of 1,232 bytes.
fn question(name: &str, kind: u16) -> Vec<u8> {
    let mut bytes = vec![0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1];
    for label in name.split('.') {
        bytes.push(u8::try_from(label.len()).expect("a label"));
        bytes.extend(label.as_bytes());
    }
    bytes.push(0);
    bytes.extend(kind.to_be_bytes());
    bytes.extend([0, 1, 0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0]);
    bytes
}

fn answers(criterion: &mut Criterion) {
    let mut handler = handler();
    let from = QuerySource { ip: Ipv4Addr::LOCALHOST.into(), is_tcp: false, now: 1 };
    let mut group = criterion.benchmark_group("dns");
    for (what, ends, kind, code, count) in [
        ("A of ten", ".service.tidings", A, NOERROR, INSTANCES),
        ("SRV of ten, with addresses", ".service.tidings", SRV, NOERROR, INSTANCES),
        ("A of one member", "", A, NOERROR, 1),
        ("NXDOMAIN", ".other.service.tidings", A, NXDOMAIN, 0),
    ] {
        let name = |service: usize| match ends {
            "" => format!("member-{}.node.tidings", service % usize::from(INSTANCES)),
            ends => format!("service-{service}{ends}"),
        };
        let questions: Vec<Vec<u8>> = (0..SERVICES).map(|service| question(&name(service), kind)).collect();
        let mut out = Vec::new();
        assert!(handler.answer(from, &questions[0], &mut out), "{what} is answered");
        assert_eq!((out[3] & 0xf, out[7]), (code, count), "{what} is answered so");
        // 389 has no common factor with the number of services. So these steps reach every service, but not in the
        // order of memory.
        let mut walk = (0..).map(|n: usize| &questions[n * 389 % SERVICES]);
        let mut next = || walk.next().expect("it never ends");
        group.bench_function(what, |b| {
            b.iter(|| {
                out.clear();
                handler.answer(from, black_box(next()), &mut out)
            });
        });
    }
    group.finish();
}

criterion_group!(benches, answers);
criterion_main!(benches);
