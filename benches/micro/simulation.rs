//! How fast services run in simulated time: simulated seconds in a CPU second, with random faults and ten calls a
//! second. `cargo run -p tidings-benches --example simulation --features simulation`, with or without `--release`.

use std::error::Error;
use std::time::Duration;

use axum::{Router, body::Body, http::Request};
use tidings::simulation::{Simulation, TcpListener};
use tidings::{Builder, HttpClient, Instance};

const SEEDS: u64 = 5;
const LASTS: Duration = Duration::from_secs(120);

async fn serve(builder: Builder) -> Result<(), Box<dyn Error>> {
    let registry = builder.start().await?;
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    let _instance = registry.register(Instance::on_port("web", 80)?).await?;
    let server = axum::serve(listener, Router::new().fallback(async || "ok"));
    Ok(registry.serve_until_signal(server.with_graceful_shutdown(registry.gate().closed()), LASTS).await?)
}

async fn call(builder: Builder) -> Result<(), Box<dyn Error>> {
    let registry = builder.start().await?;
    let web = HttpClient::new(registry.service("web"));
    loop {
        tokio::spawn(web.request(Request::get("/").body(Body::empty())?));
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// The CPU time of this thread, which runs the whole simulation.
fn cpu_s() -> f64 {
    let figures = std::fs::read_to_string("/proc/thread-self/schedstat").expect("this needs Linux");
    figures.split(' ').next().and_then(|nanos| nanos.parse::<f64>().ok()).expect("it begins with a number") / 1e9
}

fn speed(hosts: usize, seed: u64) -> f64 {
    let began = cpu_s();
    let mut simulation = Simulation::new(seed);
    let servers: Vec<_> = (1..hosts).map(|number| format!("web-{number}")).collect();
    servers.iter().for_each(|name| simulation.host(name, serve));
    simulation.host("caller", call);
    simulation.run_with_faults(&servers, LASTS);
    simulation.now().as_secs_f64() / (cpu_s() - began)
}

fn main() {
    for hosts in [3, 10] {
        let mut speeds: Vec<_> = (0..SEEDS).map(|seed| speed(hosts, seed)).collect();
        speeds.sort_by(f64::total_cmp);
        println!(
            "{hosts} hosts: {:.0} simulated seconds in a CPU second (median of {SEEDS})",
            speeds[speeds.len() / 2]
        );
    }
}
