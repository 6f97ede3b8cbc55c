//! Uses the crate `etcd-client`, with keys and values as go-zero writes them.
//! test_registries.py describes the arguments.

use std::time::Duration;

use etcd_client::{Client, ConnectOptions, Error, GetOptions, PutOptions, WatchOptions};
use tokio::time::interval;

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    // This library leaves it to the program to try again, also with a real etcd.
    let mut attempts = interval(Duration::from_millis(100));
    for _ in 0..1_000 {
        attempts.tick().await;
        if let Err(error) = run(&arguments).await {
            println!("{error}");
        }
    }
}

async fn run(arguments: &[String]) -> Result<(), Error> {
    let [mode, agent, token, service, port @ ..] = arguments else { panic!("too few arguments") };
    let mut client = Client::connect([agent], Some(ConnectOptions::new().with_user("any", token))).await?;
    let prefix = format!("{service}/");
    match mode.as_str() {
        "register" => {
            let lease = client.lease_grant(6, None).await?.id();
            let options = PutOptions::new().with_lease(lease);
            client.put(format!("{prefix}{lease}"), format!("127.0.0.1:{}", port[0]), Some(options)).await?;
            let (mut keeper, mut responses) = client.lease_keep_alive(lease).await?;
            let mut renewals = interval(Duration::from_secs(2));
            loop {
                renewals.tick().await;
                keeper.keep_alive().await?;
                if responses.message().await?.is_none_or(|response| response.ttl() == 0) {
                    return Ok(());
                }
            }
        }
        "watch" => {
            let mut changes = client.watch(&*prefix, Some(WatchOptions::new().with_prefix())).await?;
            loop {
                let all = client.get(&*prefix, Some(GetOptions::new().with_prefix())).await?;
                println!("sees {:?}", all.kvs().iter().flat_map(|kv| kv.value_str()).collect::<Vec<_>>());
                if changes.message().await?.is_none() {
                    return Ok(());
                }
            }
        }
        _ => client.lock("a", None).await.map(drop),
    }
}
