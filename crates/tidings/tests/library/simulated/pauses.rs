//! A paused process gets a grace while its host answers.

use axum::{Router, body::Body, http::Request};
use tidings::simulation::TcpListener;
use tidings::{Builder, Call, HttpClient, Instance, ServiceClient};
use tokio::time::timeout;

use super::{Ended, cluster_of, ms, secs};

async fn serve(builder: Builder) -> Ended {
    let member = builder.process_pause(secs(10)).start().await?;
    let _web = member.register(Instance::on_port("web", 80)?).await?;
    Ok(axum::serve(TcpListener::bind("0.0.0.0:80").await?, Router::new().fallback(async || "ok")).await?)
}

fn avoids_paused(service: &ServiceClient) -> bool {
    (0..50).all(|_| &*service.pick().unwrap().offered().member.name != "paused")
}

#[test]
fn a_short_pause_changes_no_view_but_callers_avoid_the_instance() {
    let mut simulation = cluster_of(&["a", "b", "c", "paused"], serve);
    let (a, paused) = (simulation.member("a"), simulation.member("paused"));
    simulation.pause("paused");
    simulation.run_on("a", async move {
        let (service, mut watch) = (a.service("web"), a.watch("web"));
        assert!(!avoids_paused(&service));
        let client = HttpClient::new(service.clone());
        let calls = async {
            while !avoids_paused(&service) {
                let request = Request::get("/").extension(Call::new().within(ms(200)));
                // The calls that fail are the caller's evidence.
                let _ = client.request(request.body(Body::empty()).unwrap()).await;
            }
        };
        let (avoided, changed) = tokio::join!(timeout(secs(8), calls), timeout(secs(8), watch.changed()));
        assert!(avoided.is_ok() && changed.is_err(), "{avoided:?} {changed:?}");
    });
    for name in ["a", "b", "c", "paused"] {
        assert_eq!(simulation.member(name).lookup("web").unwrap().healthy().len(), 4, "at {name}");
    }
    simulation.resume("paused");
    simulation.settle();
    let stats = simulation.run_on("paused", async move { paused.stats().await.unwrap() });
    assert_eq!(stats.get("neighbours_refused"), Some(0));
}
