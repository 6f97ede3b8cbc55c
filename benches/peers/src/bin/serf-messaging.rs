//! Starts a serf agent for `messaging.py`, and sends and follows its user events and queries by RPC.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::{Command, Stdio};
use std::sync::Mutex;

use anyhow::{Context, Result, bail};
use peers::{ADDRESS, NAME, SEED, report};
use serde_json::{Value, json};

const MESSAGE_BYTES: usize = 200;

/// The sequence numbers of requests. That of the query `qN` is `FIRST_QUERY + N`.
const PLAIN: u64 = 1;
const STREAM: u64 = 2;
const FIRST_QUERY: u64 = 1_000;

/// The fields of headers and records that matter here. Others have bytes, which a JSON value cannot hold.
#[derive(serde::Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Record {
    seq: Option<u64>,
    event: Option<String>,
    r#type: Option<String>,
    name: Option<String>,
    #[serde(rename = "ID")]
    id: Option<u64>,
}

fn main() -> Result<()> {
    let rpc_address = format!("{}:7373", ADDRESS.ip());
    let mut agent = Command::new("serf")
        .args(["agent", "-node", &NAME, "-bind", &ADDRESS.to_string(), "-rpc-addr", &rpc_address])
        .args((*SEED != *ADDRESS).then(|| format!("-join={}", *SEED)))
        .stdout(Stdio::piped())
        .spawn()?;
    let mut log = BufReader::new(agent.stdout.take().context("serf has no output")?).lines();
    while !log.next().context("serf ended")??.contains("agent running") {}
    let stream = TcpStream::connect(rpc_address)?;
    stream.set_nodelay(true)?;
    let rpc = Rpc(Mutex::new(stream.try_clone()?));
    rpc.send("handshake", PLAIN, &json!({"Version": 1}))?;
    rpc.send("stream", STREAM, &json!({"Type": "user,query"}))?;
    std::thread::scope(|scope| {
        scope.spawn(|| log.for_each(drop));
        scope.spawn(|| follow(&rpc, BufReader::new(stream)).expect("serf runs"));
        std::io::stdin().lines().try_for_each(|line| obey(&rpc, &line?))
    })
}

fn obey(rpc: &Rpc, line: &str) -> Result<()> {
    match line.split_once(' ') {
        Some(("publish", name)) => {
            rpc.send("event", PLAIN, &json!({"Name": name, "Payload": "x".repeat(MESSAGE_BYTES), "Coalesce": false}))
        }
        Some(("query", name)) => rpc.send("query", FIRST_QUERY + name[1..].parse::<u64>()?, &json!({"Name": name})),
        _ => bail!("expected a command, not {line:?}"),
    }
}

/// Each record follows a header with the sequence number of its request.
fn follow(rpc: &Rpc, mut stream: BufReader<TcpStream>) -> Result<()> {
    let (mut sequence, mut answers) = (0, BTreeMap::<u64, usize>::new());
    loop {
        let record: Record = rmp_serde::from_read(&mut stream)?;
        sequence = record.seq.unwrap_or(sequence);
        match record.event.or(record.r#type).as_deref() {
            Some("user") => report(&record.name.context("an event has a name")?, 1),
            Some("query") => rpc.send("respond", PLAIN, &json!({"ID": record.id, "Payload": "here"}))?,
            Some("response") => {
                let count = answers.entry(sequence).and_modify(|count| *count += 1).or_insert(1);
                report(&format!("q{}", sequence - FIRST_QUERY), count);
            }
            _ => {}
        }
    }
}

struct Rpc(Mutex<TcpStream>);

impl Rpc {
    fn send(&self, command: &str, sequence: u64, body: &Value) -> Result<()> {
        let mut request = rmp_serde::to_vec(&json!({"Command": command, "Seq": sequence}))?;
        rmp_serde::encode::write(&mut request, body)?;
        Ok(self.0.lock().expect("no thread panics").write_all(&request)?)
    }
}
