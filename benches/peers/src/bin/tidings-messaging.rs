//! A tidings member for `messaging.py`, with a cluster key. That script describes the commands and the reports.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use peers::{ADDRESS, NAME, SEED, View, report};
use tidings::registry::ClusterKey;
use tidings::{Instance, Registry};
use tokio::io::{AsyncBufReadExt, BufReader};

const MESSAGE_BYTES: usize = 200;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let seed = (*SEED != *ADDRESS).then(|| SEED.to_string());
    let builder = Registry::builder("peers", &NAME).bind(*ADDRESS).key(ClusterKey::new([7; 32]));
    let registry = builder.join(seed).start().await?;
    let _own = registry.register(Instance::new("web", *ADDRESS)?).await?;
    let _answering = registry.answer("query", |_| async { Ok("here") })?;
    let (mut messages, mut load) = (registry.subscribe("message")?, registry.subscribe("load")?);
    let (mut members, mut values) = (registry.watch("web"), registry.watch_values("v"));
    let (mut view, mut commands) = (View::default(), BufReader::new(tokio::io::stdin()).lines());
    let (mut delivered, mut notices) = (0, 0);
    loop {
        let shown = registry.values();
        let value_of = |id| shown.of_member(id, "v").map_or("0".into(), |value| String::from_utf8_lossy(&value.data));
        view.replace(members.current().healthy().iter().map(|one| (&one.member.name, value_of(one.member.peer.id))));
        loop {
            tokio::select! {
                change = members.changed() => break drop(change?),
                _ = values.next() => break,
                Some(Ok(message)) = messages.next() => report(String::from_utf8_lossy(&message.data).trim_end(), 1),
                Some(next) = load.next() => *if next.is_ok() { &mut delivered } else { &mut notices } += 1,
                line = commands.next_line() => match line?.context("no more commands")?.as_str() {
                    "count" => [("delivered", delivered), ("notices", notices)].into_iter().for_each(|(of, n)| report(of, n)),
                    line => obey(&registry, line).await?,
                },
            }
        }
    }
}

async fn obey(registry: &Registry, line: &str) -> Result<()> {
    match line.split_once(' ') {
        Some(("set", value)) => registry.set_value("v", value).await?,
        Some(("publish", name)) => registry.publish("message", format!("{name:MESSAGE_BYTES$}")).await?,
        Some(("query", name)) => {
            let answers = registry.query("query", "").await?.all().await;
            report(name, answers.iter().filter(|answer| answer.result.is_ok()).count());
        }
        Some(("load", per_second)) => drop(tokio::spawn(publish_steadily(registry.clone(), per_second.parse()?))),
        _ => bail!("expected a command, not {line:?}"),
    }
    Ok(())
}

async fn publish_steadily(registry: Registry, per_second: f64) -> Result<()> {
    let mut ticks = tokio::time::interval(Duration::from_secs_f64(1.0 / per_second));
    loop {
        ticks.tick().await;
        registry.publish("load", [0; MESSAGE_BYTES]).await?;
    }
}
