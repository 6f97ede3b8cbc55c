//! Starts a serf agent and controls it by RPC. Its value is a tag.
//!
//! serf holds events back for a second to merge them. Its log tells at once, so this program follows the log.

use std::collections::BTreeMap;
use std::io::{BufReader, Write};
use std::net::TcpStream;
use std::process::Stdio;

use anyhow::{Context, Result};
use peers::{ADDRESS, Command, Commands, NAME, SEED, View, report, time_lookups, visit};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::io::AsyncBufReadExt;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    // The driver neither counts nor drops packets of this port.
    let rpc_address = format!("{}:7373", ADDRESS.ip());
    let mut agent = tokio::process::Command::new("serf")
        .args(["agent", "-tag", "v=0", "-node", &NAME, "-bind", &ADDRESS.to_string(), "-rpc-addr", &rpc_address])
        .args((*SEED != *ADDRESS).then(|| format!("-join={}", *SEED)))
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    report("pid", agent.id().context("serf ended")?);
    let mut log = tokio::io::BufReader::new(agent.stdout.take().context("serf has no output")?).lines();
    while !log.next_line().await?.context("serf ended")?.contains("agent running") {}
    let mut rpc = Rpc(BufReader::new(TcpStream::connect(rpc_address)?));
    rpc.call("handshake", Some(json!({"Version": 1})))?;
    let (mut view, mut commands) = (View::default(), Commands::open());
    loop {
        tokio::select! {
            line = log.next_line() => if line?.context("serf ended")?.contains("serf: EventMember") {
                view.replace(rpc.live()?.iter().map(|member| (&member.name, &member.tags["v"])));
            },
            command = commands.next() => match command? {
                Command::Set(value) => rpc.call("tags", Some(json!({"Tags": {"v": value}})))?,
                Command::Lookup => time_lookups(async || Ok(visit(rpc.live()?))).await?,
                Command::Leave => return rpc.call("leave", None),
            },
        }
    }
}

struct Rpc(BufReader<TcpStream>);

impl Rpc {
    fn call(&mut self, command: &str, body: Option<Value>) -> Result<()> {
        let mut request = rmp_serde::to_vec(&json!({"Command": command, "Seq": 1}))?;
        if let Some(body) = body {
            rmp_serde::encode::write(&mut request, &body)?;
        }
        self.0.get_mut().write_all(&request)?;
        let header: Value = rmp_serde::from_read(&mut self.0)?;
        anyhow::ensure!(header["Error"] == "", "serf refused {command}: {header}");
        Ok(())
    }

    fn live(&mut self) -> Result<Vec<Member>> {
        self.call("members", None)?;
        let answer: BTreeMap<String, Vec<Member>> = rmp_serde::from_read(&mut self.0)?;
        Ok(answer.into_values().flatten().filter(|member| member.status == "alive").collect())
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Member {
    name: String,
    status: String,
    tags: BTreeMap<String, String>,
}
