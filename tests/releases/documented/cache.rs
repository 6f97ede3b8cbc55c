//! Three copies of a cache that invalidate each other's keys: `cargo run --example cache --features test-cluster`.
//!
//! Each copy publishes its size as a value, sends invalidations as messages, and answers a query for its keys. One copy
//! stands still for 3 s, and then gets all 30 invalidations that it has missed. Then the copy that sends them stands
//! still, and the others bypass their entries until it is back.

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tidings::Registry;
use tidings::messaging::{Answering, MessagingError, Subscriber};
use tidings::test_cluster::TestCluster;

const INVALIDATIONS: &str = "cache/invalidate";

#[derive(Clone, Default)]
struct Entries(Arc<Mutex<BTreeMap<String, String>>>);

struct Cache {
    registry: Registry,
    entries: Entries,
    _answering: Answering,
}

impl Entries {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, String>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Cache {
    fn start(registry: &Registry) -> Result<Self, MessagingError> {
        let entries = Entries::default();
        tokio::spawn(follow(registry.clone(), registry.subscribe(INVALIDATIONS)?, entries.clone()));
        let of_handler = entries.clone();
        let answering = registry.answer_json("cache/keys", move |prefix: String| {
            let keys: Vec<_> = of_handler.lock().keys().filter(|key| key.starts_with(&prefix)).cloned().collect();
            async { Ok(keys) }
        })?;
        Ok(Self { registry: registry.clone(), entries, _answering: answering })
    }

    /// While invalidations may not arrive, the cache neither serves nor takes entries.
    fn is_bypassed(&self) -> bool {
        self.registry.may_miss_messages(INVALIDATIONS)
    }

    fn get(&self, key: &str) -> Option<String> {
        self.entries.lock().get(key).filter(|_| !self.is_bypassed()).cloned()
    }

    async fn insert(&self, key: &str, value: &str) -> Result<(), MessagingError> {
        if !self.is_bypassed() {
            self.entries.lock().insert(key.to_owned(), value.to_owned());
        }
        publish_size(&self.registry, &self.entries).await
    }

    async fn invalidate(&self, key: &str) -> Result<(), MessagingError> {
        self.registry.publish(INVALIDATIONS, key).await
    }
}

/// Removes each key that a copy invalidates.
async fn follow(registry: Registry, mut invalidations: Subscriber, entries: Entries) {
    while let Some(next) = invalidations.next().await {
        match next {
            Ok(message) => drop(entries.lock().remove(&*String::from_utf8_lossy(&message.data))),
            // Any entry may be stale now.
            Err(missed) => {
                eprintln!("{}: {missed}", registry.name());
                entries.lock().clear();
            }
        }
        if let Err(error) = publish_size(&registry, &entries).await {
            eprintln!("{}: {error}", registry.name());
        }
    }
}

async fn publish_size(registry: &Registry, entries: &Entries) -> Result<(), MessagingError> {
    let size = entries.lock().len();
    registry.set_value_json("cache/size", &size).await
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut cluster = TestCluster::start(["a", "b", "c"]).await?;
    let [a, b, c] = ["a", "b", "c"].map(|name| Cache::start(cluster.member(name)));
    let copies = [a?, b?, c?];
    let stale: Vec<_> = (0..30).map(|n| format!("user:{n}")).collect();
    for copy in &copies {
        for key in stale.iter().map(String::as_str).chain(["user:admin"]) {
            copy.insert(key, "some data").await?;
        }
    }

    cluster.pause("c").await;
    for key in &stale {
        copies[0].invalidate(key).await?;
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    cluster.resume("c");

    let mut sizes = cluster.member("a").watch_values("cache/size");
    let all_have_followed = async {
        while let Some(sizes) = sizes.next().await {
            if sizes.iter().filter(|size| size.json::<usize>().is_ok_and(|size| size <= 1)).count() == copies.len() {
                break;
            }
        }
    };
    tokio::time::timeout(Duration::from_secs(20), all_have_followed).await?;
    cluster.settle().await?;

    for answer in cluster.member("a").query_json("cache/keys", "user:").await?.all().await {
        let keys: Vec<String> = answer.json()?;
        println!("{} has {keys:?}", answer.member.name);
        assert_eq!(keys, ["user:admin"], "it got 30 of 30 invalidations, and had no reason to empty itself");
    }

    cluster.pause("a").await;
    until(|| copies[1].is_bypassed()).await?;
    copies[1].insert("user:admin", "newer data").await?;
    assert_eq!(copies[1].get("user:admin"), None);
    cluster.resume("a");
    until(|| !copies[1].is_bypassed()).await
}

async fn until(condition: impl Fn() -> bool) -> Result<(), Box<dyn Error>> {
    let met = async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    Ok(tokio::time::timeout(Duration::from_secs(30), met).await?)
}

#[test]
fn the_example_does_what_it_says() {
    main().expect("no step of it fails");
}
