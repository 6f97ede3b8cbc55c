//! A client of ZooKeeper. It keeps its value in an ephemeral node, and watches the nodes of all members.

use anyhow::{Result, bail};
use peers::{Command, Commands, NAME, SEED, SESSION, View, time_lookups, visit};
use zookeeper_client::{Acls, AddWatchMode, Client, CreateMode, Error, EventType, MultiReadResult};

const ATTEMPTS_MAX: usize = 1000;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let mut member = Member { value: "0".into(), view: View::default(), commands: Commands::open() };
    let mut session: Option<Client> = None;
    for _ in 0..ATTEMPTS_MAX {
        // A session outlives a lost connection. Only an expired session is replaced.
        let Some(client) = session.as_ref().filter(|client| !client.state().is_terminated()) else {
            session = Client::connector().with_session_timeout(SESSION).connect(&SEED.to_string()).await.ok();
            continue;
        };
        match member.serve(client).await {
            Err(error) if error.is::<Error>() => {}
            result => return result,
        }
    }
    bail!("ZooKeeper failed {ATTEMPTS_MAX} times")
}

struct Member {
    value: String,
    view: View,
    commands: Commands,
}

impl Member {
    /// Registers and watches, until the member leaves or loses its connection or its node.
    async fn serve(&mut self, client: &Client) -> Result<()> {
        let own = format!("/{}", *NAME);
        let mut watcher = client.watch("/", AddWatchMode::PersistentRecursive).await?;
        match client.create(&own, self.value.as_bytes(), &CreateMode::Ephemeral.with_acls(Acls::anyone_all())).await {
            Ok(_) | Err(Error::NodeExists) => self.read_all(client).await?,
            Err(error) => bail!(error),
        }
        loop {
            tokio::select! {
                event = watcher.changed() => match event.event_type {
                    EventType::Session => bail!(Error::ConnectionLoss),
                    EventType::NodeDeleted if event.path == own => bail!(Error::NoNode),
                    EventType::NodeDeleted => self.view.remove(&event.path[1..]),
                    _ => self.view.put(&event.path[1..], str::from_utf8(&client.get_data(&event.path).await?.0)?),
                },
                command = self.commands.next() => match command? {
                    Command::Set(to) => {
                        self.value = to;
                        client.set_data(&own, self.value.as_bytes(), None).await?;
                    }
                    Command::Lookup => time_lookups(async || Ok(visit(client.list_children("/").await?))).await?,
                    Command::Leave => return Ok(client.delete(&own, None).await?),
                },
            }
        }
    }

    async fn read_all(&mut self, client: &Client) -> Result<()> {
        let mut names = client.list_children("/").await?;
        names.retain(|name| name != "zookeeper");
        let mut reader = client.new_multi_reader();
        names.iter().try_for_each(|name| reader.add_get_data(&format!("/{name}")))?;
        self.view.replace(names.iter().zip(reader.commit().await?).filter_map(|(name, result)| match result {
            MultiReadResult::Data { data, .. } => Some((name, String::from_utf8(data).ok()?)),
            _ => None,
        }));
        Ok(())
    }
}
