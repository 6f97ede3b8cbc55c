//! A member of the crate chitchat. Its value is a key of its node state.

use std::time::Duration;

use chitchat::transport::UdpTransport;
use chitchat::{ChitchatConfig, ChitchatId, ProtocolVersion, spawn_chitchat};
use peers::{ADDRESS, Command, Commands, NAME, SEED, View, time_lookups, visit};

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let config = ChitchatConfig {
        chitchat_id: ChitchatId::new(NAME.as_str(), 0, *ADDRESS),
        cluster_id: "peers".into(),
        gossip_interval: Duration::from_secs(1),
        listen_addr: *ADDRESS,
        seed_nodes: vec![SEED.to_string()],
        failure_detector_config: Default::default(),
        marked_for_deletion_grace_period: Duration::from_secs(15 * 60),
        catchup_callback: None,
        extra_liveness_predicate: None,
        protocol_version: ProtocolVersion::V1,
    };
    let handle = spawn_chitchat(config, vec![("v".into(), "0".into())], &UdpTransport).await?;
    let state = handle.chitchat();
    let mut live = state.lock().await.live_nodes_watcher();
    // The watcher wakes once per gossip round. A listener hears of a new value at once.
    let (sink, mut changes) = tokio::sync::mpsc::unbounded_channel();
    let _listener = state.lock().await.subscribe_event("v", move |event| {
        let _ = sink.send((event.node.node_id.clone(), event.value.to_owned()));
    });
    let (mut view, mut commands) = (View::default(), Commands::open());
    loop {
        tokio::select! {
            biased;
            Ok(()) = live.changed() => {
                view.replace(live.borrow().iter().map(|(id, node)| (&id.node_id, node.get("v").unwrap_or("0"))));
            }
            Some((name, value)) = changes.recv() => view.change(&name, &value),
            command = commands.next() => match command? {
                Command::Set(value) => state.lock().await.self_node_state().set("v", value),
                Command::Lookup => time_lookups(async || Ok(visit(live.borrow().iter()))).await?,
                Command::Leave => anyhow::bail!("chitchat has no leave message"),
            },
        }
    }
}
