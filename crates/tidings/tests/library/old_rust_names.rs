//! The types of release 0.1.0 that have code of their own in `tidings::compat` do what they did. That all old names
//! compile is checked in `released_rust.rs`.

#![allow(deprecated)]

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tidings::Instance;
use tidings::select::discovery::{Discovery, InMemory, Offer, Registry};
use tidings::select::failover::{Budget, Failover};
use tidings::select::layers::{Balance, Policy};
use tidings::select::run::{CallError, Caller};
use tidings::select::{Candidate, Outcome, Picker};
use tower::{ServiceExt, service_fn};

/// A request says whether it is idempotent. Every error is a failure of the instance.
struct ErrorsFail;

impl Policy<bool, (), ()> for ErrorsFail {
    fn outcome(&self, result: &Result<(), ()>) -> Outcome {
        if result.is_ok() { Outcome::Succeeded } else { Outcome::Failed }
    }

    fn again(&self, request: &bool) -> Option<bool> {
        Some(*request)
    }

    fn may_repeat(&self, request: &bool) -> bool {
        *request
    }
}

async fn register(memory: &InMemory, port: u16) -> Offer {
    let instance = Instance::new("web", SocketAddr::from(([127, 0, 0, 1], port))).unwrap();
    memory.offer(instance).await.unwrap()
}

fn caller(memory: &InMemory) -> Caller {
    Caller::new(Picker::new(memory.reader(), "web"), Failover::default(), Budget::default()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn only_an_idempotent_request_is_repeated() {
    for (is_idempotent, expected) in [(false, 1), (true, 2)] {
        let memory = InMemory::new();
        let _instances = [register(&memory, 1).await, register(&memory, 2).await];
        let broken = |_: &Candidate| service_fn(async |_: bool| Err::<(), ()>(()));
        let failed = Balance::new(caller(&memory), ErrorsFail, broken).oneshot(is_idempotent).await;
        assert!(matches!(failed, Err(CallError::Failed { tries, .. }) if tries == expected), "{failed:?}");
    }
}

#[tokio::test]
async fn an_instance_is_connected_once_and_dropped_when_it_is_gone() {
    let (memory, connects) = (InMemory::new(), Arc::new(AtomicUsize::new(0)));
    let counted = Arc::clone(&connects);
    let balance = Balance::new(caller(&memory), ErrorsFail, move |_: &Candidate| {
        counted.fetch_add(1, Ordering::Relaxed);
        // Each service holds a reference, so the references count the services that exist.
        let held = Arc::clone(&counted);
        service_fn(move |_: bool| {
            let _ = &held;
            std::future::ready(Ok::<(), ()>(()))
        })
    });
    for port in 1..=20 {
        let _instance = register(&memory, port).await;
        balance.clone().oneshot(true).await.unwrap();
        balance.clone().oneshot(true).await.unwrap();
    }
    assert_eq!(connects.load(Ordering::Relaxed), 20);
    let services = Arc::strong_count(&connects) - 2;
    assert!((1..=2).contains(&services), "{services} services exist");
}
