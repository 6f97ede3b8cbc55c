//! A member of the crate memberlist. Its value is its node metadata.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use memberlist::Options;
use memberlist::delegate::{CompositeDelegate, EventKind, NodeDelegate, SubscribleEventDelegate};
use memberlist::net::NetTransportOptions;
use memberlist::proto::{MaybeResolvedAddress, Meta};
use memberlist::tokio::{TokioSocketAddrResolver, TokioTcpMemberlist};
use peers::{ADDRESS, Command, Commands, NAME, SEED, View, time_lookups, visit};
use tokio::sync::watch;

/// As in serf.
const BROADCAST_TIMEOUT: Duration = Duration::from_secs(5);

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let (sink, events) = SubscribleEventDelegate::<Arc<str>, SocketAddr>::unbounded();
    let (value, meta) = watch::channel(Meta::try_from("0")?);
    let delegate = CompositeDelegate::new().with_event_delegate(sink).with_node_delegate(OwnMeta(meta));
    let mut transport = NetTransportOptions::<Arc<str>, TokioSocketAddrResolver, _>::new(NAME.as_str().into());
    transport.add_bind_address(*ADDRESS);
    let list = TokioTcpMemberlist::with_delegate(delegate, transport, Options::lan()).await?;
    if *SEED != *ADDRESS {
        list.join(MaybeResolvedAddress::Resolved(*SEED)).await?;
    }
    tokio::spawn(async move {
        let mut view = View::default();
        while let Ok(event) = events.recv().await {
            let node = event.node_state();
            match event.kind() {
                EventKind::Leave => view.remove(node.id()),
                _ => view.put(node.id(), &String::from_utf8_lossy(node.meta())),
            }
        }
    });
    let mut commands = Commands::open();
    loop {
        match commands.next().await? {
            Command::Set(to) => {
                value.send(to.try_into()?)?;
                list.update_node(BROADCAST_TIMEOUT).await?;
            }
            Command::Lookup => time_lookups(async || Ok(visit(list.online_members().await.iter()))).await?,
            Command::Leave => {
                list.leave(BROADCAST_TIMEOUT).await?;
                return Ok(list.shutdown().await?);
            }
        }
    }
}

struct OwnMeta(watch::Receiver<Meta>);

impl NodeDelegate for OwnMeta {
    async fn node_meta(&self, _limit: usize) -> Meta {
        self.0.borrow().clone()
    }
}
