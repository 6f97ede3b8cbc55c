//! A tidings member with a cluster key. Its value is the version of its one instance. The variable `PROBE_INTERVAL_S`
//! changes its heartbeat interval.

use std::time::Duration;

use peers::{ADDRESS, Command, Commands, NAME, SEED, View, time_lookups, visit};
use tidings::registry::ClusterKey;
use tidings::{Instance, Registry};

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let seed = (*SEED != *ADDRESS).then(|| SEED.to_string());
    let mut builder = Registry::builder("peers", &NAME).bind(*ADDRESS).key(ClusterKey::new([7; 32]));
    if let Ok(seconds) = std::env::var("PROBE_INTERVAL_S") {
        builder = builder.probe_interval(Duration::from_secs(seconds.parse()?));
    }
    let registry = builder.join(seed).start().await?;
    let own = registry.register(Instance::new("web", *ADDRESS)?.with_version("0")).await?;
    let (mut watch, mut view, mut commands) = (registry.watch("web"), View::default(), Commands::open());
    loop {
        let healthy = watch.current().healthy().iter();
        view.replace(healthy.map(|found| (&found.member.name, found.instance.version.as_deref().unwrap_or("0"))));
        tokio::select! {
            change = watch.changed() => drop(change?),
            command = commands.next() => match command? {
                Command::Set(value) => own.update(|instance| instance.version = Some(value.into())).await?,
                Command::Lookup => time_lookups(async || Ok(visit(watch.current().healthy().iter()))).await?,
                Command::Leave => return Ok(registry.leave().await.map(drop)?),
            },
        }
    }
}
