//! Random histories of calls over HTTP and gRPC: what the manual promises about drains and retries.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{Path, Request};
use tidings::select::grpc::Channel;
use tidings::select::key_hash;
use tidings::simulation::{Simulation, TcpListener};
use tidings::{Builder, Call, HttpClient, Instance};
use tokio::time::sleep;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use super::{Ended, ms, secs, seeds};

const SERVERS: [&str; 3] = ["pay-1", "pay-2", "pay-3"];

/// Longer than keepalive needs to end a connection whose cut no member reports.
const DEADLINE: Duration = secs(30);

#[derive(Clone, Copy, PartialEq, Debug)]
enum Kind {
    Get,
    Post,
    Grpc,
}

/// What has happened to the calls of one history.
#[derive(Clone, Default)]
struct Ledger(Arc<Mutex<Calls>>);

#[derive(Default, Debug)]
struct Calls {
    answered: u64,
    failed: Vec<(Kind, String)>,
    /// How often the servers have begun each POST.
    posts: BTreeMap<u64, u32>,
}

async fn serve(builder: Builder, ledger: Ledger) -> Ended {
    let registry = builder.data_dir("member").start().await?;
    let (http, grpc) = (TcpListener::bind("0.0.0.0:80").await?, TcpListener::bind("0.0.0.0:81").await?);
    let _http = registry.register(Instance::new("http", http.local_addr()?)?).await?;
    let _grpc = registry.register(Instance::new("grpc", grpc.local_addr()?)?).await?;
    let pay = async move |Path(number): Path<u64>, request: Request| {
        if request.method() == "POST" {
            *ledger.0.lock().unwrap().posts.entry(number).or_default() += 1;
        }
        sleep(ms(key_hash(&number.to_le_bytes()) % 400)).await;
    };
    let http = axum::serve(http, Router::new().route("/{number}", axum::routing::any(pay)));
    let health = tonic::transport::Server::builder().add_service(tonic_health::server::health_reporter().1);
    let servers = async {
        let http = http.with_graceful_shutdown(registry.gate().closed());
        let (http, grpc) = tokio::join!(http, health.serve_with_incoming_shutdown(grpc, registry.gate().closed()));
        http.map_err(|error| error.to_string()).and(grpc.map_err(|error| error.to_string()))
    };
    Ok(registry.serve_until_signal(servers, secs(20)).await?)
}

/// Begins ten calls a second, of each kind in turn.
async fn call(builder: Builder, ledger: Ledger, is_grpc_idempotent: bool, retries: usize) -> Ended {
    let registry = builder.start().await?;
    let [http, grpc] =
        ["http", "grpc"].map(|name| registry.service(name).with_deadline(DEADLINE).with_retries(retries));
    tokio::try_join!(http.wait_ready(DEADLINE), grpc.wait_ready(DEADLINE))?;
    let (http, grpc) = (HttpClient::new(http), HealthClient::new(Channel::new(grpc)));
    for (number, kind) in [Kind::Get, Kind::Post, Kind::Grpc].into_iter().cycle().enumerate() {
        let (http, mut grpc, ledger) = (http.clone(), grpc.clone(), ledger.clone());
        tokio::spawn(async move {
            let result = if kind == Kind::Grpc {
                let mut request = tonic::Request::new(HealthCheckRequest::default());
                request.extensions_mut().insert(if is_grpc_idempotent {
                    Call::new().idempotent()
                } else {
                    Call::new()
                });
                grpc.check(request).await.map(drop).map_err(|error| error.to_string())
            } else {
                let request = Request::builder().method(if kind == Kind::Post { "POST" } else { "GET" });
                let answer = http.request(request.uri(format!("/{number}")).body(Body::empty()).unwrap()).await;
                answer.map(|answer| assert_eq!(answer.status(), 200)).map_err(|error| format!("{error:?}"))
            };
            let mut calls = ledger.0.lock().unwrap();
            match result {
                Ok(()) => calls.answered += 1,
                Err(error) => {
                    tracing::warn!("{kind:?} {number} failed: {error}");
                    calls.failed.push((kind, error));
                }
            }
        });
        sleep(ms(100)).await;
    }
    Ok(())
}

fn add_hosts(simulation: &mut Simulation, servers: &[&str], is_grpc_idempotent: bool, retries: usize) -> Ledger {
    let ledger = Ledger::default();
    for name in servers {
        let ledger = ledger.clone();
        simulation.host(name, async move |builder| serve(builder, ledger.clone()).await);
    }
    let of_caller = ledger.clone();
    simulation.host("shop", async move |builder| call(builder, of_caller.clone(), is_grpc_idempotent, retries).await);
    simulation.settle();
    ledger
}

#[test]
fn a_drain_loses_no_call() {
    for seed in seeds() {
        let mut simulation = Simulation::new(seed);
        let servers = &SERVERS[..2 + seed as usize % 2];
        let ledger = add_hosts(&mut simulation, servers, false, 2);
        for round in 0..6 {
            let draw = |what: &str, below: u64| key_hash(format!("{seed} {round} {what}").as_bytes()) % below;
            let server = servers[draw("server", servers.len() as u64) as usize];
            simulation.set_latency("shop", ms(draw("latency", 4) * 40));
            simulation.set_loss("shop", draw("loss", 3) as f64 / 50.0);
            simulation.run_for(ms(draw("wait", 2_000)));
            simulation.terminate(server);
            simulation.run_until(|it| !it.is_running(server));
            simulation.run_for(ms(draw("down", 2_000)));
            simulation.restart(server);
            simulation.settle();
        }
        simulation.run_for(secs(2));
        let calls = ledger.0.lock().unwrap();
        assert!(calls.failed.is_empty() && calls.answered > 20, "{:?}", calls.failed);
    }
}

fn calls_under_random_faults(simulation: &mut Simulation) {
    let ledger = add_hosts(simulation, &SERVERS[..2], true, 2);
    simulation.run_with_faults(&SERVERS[..2], secs(40));
    expect_no_loss(simulation, &ledger);
}

fn calls_under_overlapping_faults(simulation: &mut Simulation) {
    // A restarted instance counts as another one, so three attempts can all meet a faulty host.
    let ledger = add_hosts(simulation, &SERVERS, true, 4);
    simulation.run_with_overlapping_faults(SERVERS, secs(40), 2);
    expect_no_loss(simulation, &ledger);
}

fn expect_no_loss(simulation: &mut Simulation, ledger: &Ledger) {
    simulation.run_for(secs(3));
    let calls = ledger.0.lock().unwrap();
    let lost: Vec<_> = calls.failed.iter().filter(|(kind, _)| *kind != Kind::Post).collect();
    assert!(lost.is_empty() && calls.answered > 200, "{lost:?} after {} answers", calls.answered);
    assert!(calls.posts.values().all(|runs| *runs == 1), "a POST was repeated");
}

#[test]
fn one_faulty_instance_loses_no_call_that_can_be_repeated_and_no_other_runs_twice() {
    Simulation::for_seeds_in_parallel(seeds(), calls_under_random_faults);
}

#[test]
fn two_faulty_instances_of_three_lose_no_such_call_either() {
    Simulation::for_seeds_in_parallel(seeds(), calls_under_overlapping_faults);
}

#[test]
fn a_cut_connection_of_the_client_ends_after_20_seconds() {
    let mut simulation = Simulation::new(1);
    let ledger = add_hosts(&mut simulation, &SERVERS[..1], false, 2);
    simulation.run_for(secs(3));
    simulation.partition(["shop"]);
    let has_reset = || ledger.0.lock().unwrap().failed.iter().any(|(_, error)| error.contains("onnectionReset"));
    simulation.run_for(secs(19));
    assert!(!has_reset());
    simulation.run_for(secs(2));
    assert!(has_reset(), "{:?}", ledger.0.lock().unwrap().failed);
}

/// It prints each hash, so that `.ci/full` can compare two processes.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "tokio takes a seed only with --cfg tokio_unstable")]
fn a_seed_repeats_its_history() {
    for seed in seeds() {
        let [first, second] = [(); 2].map(|()| {
            let mut simulation = Simulation::new(seed);
            calls_under_overlapping_faults(&mut simulation);
            (simulation.trace_hash(), simulation.log())
        });
        assert_eq!(first, second, "seed {seed}");
        println!("history {seed} {:x} {:x}", first.0, key_hash(first.1.as_bytes()));
    }
}
