//! A client of etcd. It keeps its value in a key with a lease, and watches the keys of all members.

use anyhow::{Context, Result};
use etcd_client::{Client, EventType, GetOptions, PutOptions, WatchOptions};
use peers::{Command, Commands, NAME, SEED, SESSION, View, time_lookups, visit};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let client = Client::connect([SEED.to_string()], None).await?;
    tokio::select! {
        result = watch(client.clone()) => result,
        result = publish(client) => result,
    }
}

async fn watch(mut client: Client) -> Result<()> {
    // A watch from a past revision waits up to 100 ms in the server, so the watch begins before the first read.
    let mut stream = client.watch("", Some(WatchOptions::new().with_all_keys())).await?;
    let mut view = View::default();
    for pair in client.get("", Some(GetOptions::new().with_all_keys())).await?.kvs() {
        view.put(pair.key_str()?, pair.value_str()?);
    }
    loop {
        for event in stream.message().await?.context("the watch ended")?.events() {
            let pair = event.kv().context("the event has no key")?;
            match event.event_type() {
                EventType::Put => view.put(pair.key_str()?, pair.value_str()?),
                EventType::Delete => view.remove(pair.key_str()?),
            }
        }
    }
}

/// Each round of the outer loop is one lease. If the lease expires, the member registers again.
async fn publish(mut client: Client) -> Result<()> {
    let (mut value, mut commands) = ("0".to_owned(), Commands::open());
    loop {
        let lease = client.lease_grant(SESSION.as_secs().try_into()?, None).await?.id();
        let leased = Some(PutOptions::new().with_lease(lease));
        let Ok(_) = client.put(NAME.as_str(), value.as_str(), leased.clone()).await else { continue };
        let Ok((mut keeper, mut answers)) = client.lease_keep_alive(lease).await else { continue };
        // As in etcd's own client.
        let mut renewal = tokio::time::interval(SESSION / 3);
        loop {
            tokio::select! {
                _ = renewal.tick() => keeper.keep_alive().await?,
                answer = answers.message() => if answer?.is_none_or(|answer| answer.ttl() <= 0) { break },
                command = commands.next() => match command? {
                    Command::Set(to) => {
                        value = to;
                        client.put(NAME.as_str(), value.as_str(), leased.clone()).await?;
                    }
                    Command::Lookup => {
                        let all = Some(GetOptions::new().with_all_keys().with_serializable());
                        time_lookups(async || Ok(visit(client.get("", all.clone()).await?.kvs()))).await?;
                    }
                    Command::Leave => return Ok(client.lease_revoke(lease).await.map(drop)?),
                },
            }
        }
    }
}
