//! A shop and its payments in simulated time: `cargo test --example simulated --features http,simulation`.
#![cfg_attr(not(test), allow(dead_code, unused_imports, reason = "the tests are the example"))]

use std::error::Error;
use std::time::Duration;

use axum::{Router, body::Body, http::Request, serve::Listener};
use tidings::simulation::{Simulation, TcpListener};
use tidings::{Builder, HttpClient, Instance};

type Ended = Result<(), Box<dyn Error>>;

/// In production, `main` calls this with `Builder::from_env()?` and tokio's listener.
async fn payments(builder: Builder, listener: impl Listener<Addr = std::net::SocketAddr>) -> Ended {
    let registry = builder.start().await?;
    let _instance = registry.register(Instance::new("payments", listener.local_addr()?)?).await?;
    let app = Router::new().fallback(async || "paid");
    let server = axum::serve(listener, app).with_graceful_shutdown(registry.gate().closed());
    Ok(registry.serve_until_signal(server, Duration::from_secs(20)).await?)
}

/// Orders ten times a second, and fails if an order does.
async fn shop(builder: Builder) -> Ended {
    let registry = builder.start().await?;
    let payments = HttpClient::new(registry.service("payments").with_deadline(Duration::from_secs(30)));
    payments.service().wait_ready(Duration::from_secs(10)).await?;
    loop {
        payments.request(Request::get("/").body(Body::empty())?).await?;
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

fn add_hosts(simulation: &mut Simulation) {
    for name in ["pay-1", "pay-2"] {
        simulation.host(name, async |builder| payments(builder, TcpListener::bind("0.0.0.0:80").await?).await);
    }
    simulation.host("shop", shop);
    simulation.settle();
}

#[test]
fn the_shop_survives_a_partition_and_a_frozen_instance() {
    let mut simulation = Simulation::new(7);
    add_hosts(&mut simulation);
    simulation.partition(["pay-2"]);
    simulation.run_for(Duration::from_secs(60));
    assert_eq!(simulation.member("shop").lookup("payments").unwrap().healthy().len(), 1);
    simulation.heal();
    simulation.settle();
    simulation.pause("pay-1");
    simulation.run_for(Duration::from_secs(30));
}

#[test]
fn the_shop_survives_random_faults() {
    Simulation::for_seeds(0..5, |simulation| {
        add_hosts(simulation);
        simulation.run_with_faults(["pay-1", "pay-2"], Duration::from_secs(60));
    });
}

fn main() {
    println!("this example is a test: cargo test --example simulated --features http,simulation");
}
