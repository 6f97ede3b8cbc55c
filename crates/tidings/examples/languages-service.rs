//! The service in Rust for `tests/system/languages`, whose `cluster.py` describes the commands and the reports.

use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::time::Duration;

use axum::body::Body;
use axum::extract::Path;
use axum::http::{Method, Request};
use axum::{Router, routing::any};
use http_body_util::BodyExt as _;
use tidings::select::shard::owner_of;
use tidings::{HttpClient, Registry};
use tokio::task::JoinSet;

const SERVICES: [&str; 3] = ["rust", "python", "node"];
const TIMEOUT: Duration = Duration::from_secs(30);

static IS_CALLING: AtomicBool = AtomicBool::new(false);
static SEEN: AtomicU32 = AtomicU32::new(0);

async fn call(client: HttpClient, id: String, method: Method) {
    let body = if method == Method::POST { Body::from("data") } else { Body::empty() };
    let request = Request::builder().method(&method).uri(format!("/calls/{id}")).body(body).expect("it is valid");
    let result = match client.request(request).await {
        Ok(answer) if answer.status() == 200 => answer.into_body().collect().await.map(drop).map_err(|e| e.to_string()),
        Ok(answer) => Err(answer.status().to_string()),
        Err(error) => Err(error.to_string()),
    };
    result.map_or_else(|error| println!("lost {method} {id} {error}"), |()| println!("answered {method} {id}"));
}

async fn call_all(registry: Registry, per_second: u32) {
    let clients = SERVICES.map(|service| HttpClient::new(registry.service(service).with_deadline(TIMEOUT)));
    let (mut ticks, mut calls) = (tokio::time::interval(Duration::from_secs(1) / per_second), JoinSet::new());
    for number in (0..).take_while(|_| IS_CALLING.load(Relaxed)) {
        ticks.tick().await;
        let method = if number % 2 == 0 { Method::GET } else { Method::POST };
        calls.spawn(call(clients[number % 3].clone(), format!("rust-{number}"), method));
    }
    calls.join_all().await;
    println!("stopped");
}

async fn follow(registry: Registry, service: &'static str) {
    let mut watch = registry.watch(service);
    loop {
        println!("sees {service} {}", watch.current().healthy().len());
        if watch.changed().await.is_err() {
            return;
        }
    }
}

async fn obey(registry: &Registry, words: &[&str]) -> Result<(), Box<dyn Error>> {
    match words {
        ["call", per_second] => {
            IS_CALLING.store(true, Relaxed);
            tokio::spawn(call_all(registry.clone(), per_second.parse()?));
        }
        ["stop"] => IS_CALLING.store(false, Relaxed),
        #[expect(clippy::disallowed_methods, reason = "this is the fault under test")]
        ["block", seconds] => std::thread::sleep(Duration::from_secs(seconds.parse()?)),
        ["invalidate", count] => {
            for number in 0..count.parse::<u32>()? {
                registry.publish("cache/invalidate", format!("key-{number}")).await?;
            }
        }
        ["loads"] => println!("loads {}", registry.values().get("load").count()),
        ["ask"] => {
            let answers = registry.query("cache/seen", "").await?.all().await;
            let texts = answers.iter().map(|one| one.json::<u32>().map(|seen| seen.to_string()));
            println!("seen {}", texts.collect::<Result<Vec<_>, _>>()?.join(" "));
        }
        ["owners", service, count] => {
            let service = registry.lookup(service).ok();
            let owner = |number| owner_of(service.as_ref()?, format!("schlüssel {number}").as_bytes());
            let names = (0..count.parse::<u32>()?).filter_map(owner).map(|owner| Arc::clone(&owner.member.name));
            println!("owners {}", names.collect::<Vec<_>>().join(" "));
        }
        _ => return Err(format!("unknown command {words:?}").into()),
    }
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let registry = tidings::Builder::from_env()?.start().await?;
    let mut invalidations = registry.subscribe("cache/invalidate")?;
    tokio::spawn(async move {
        while let Some(next) = invalidations.next().await {
            SEEN.fetch_add(next.is_ok().into(), Relaxed);
        }
    });
    registry.answer("cache/seen", |_| async { Ok(SEEN.load(Relaxed).to_string()) })?.keep();
    registry.set_value("load", "0.7").await?;
    for service in SERVICES {
        tokio::spawn(follow(registry.clone(), service));
    }

    let (send, mut commands) = tokio::sync::mpsc::unbounded_channel();
    std::thread::spawn(move || std::io::stdin().lines().map_while(Result::ok).try_for_each(|line| send.send(line)));
    let obeying = async {
        while let Some(line) = commands.recv().await {
            obey(&registry, &line.split(' ').collect::<Vec<_>>()).await?;
        }
        Ok(())
    };

    let work = async |Path(id): Path<String>, _: String| println!("got {id}");
    let listener = tokio::net::TcpListener::bind((registry.local_addr().ip(), 0)).await?;
    registry.register_listener("rust", &listener).await?.keep();
    let app = Router::new().route("/calls/{id}", any(work));
    let server = axum::serve(listener, app).with_graceful_shutdown(registry.gate().closed());
    tokio::select! {
        served = registry.serve_until_signal(server, TIMEOUT) => Ok(served?),
        obeyed = obeying => obeyed,
    }
}
