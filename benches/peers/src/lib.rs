//! The line protocol between `measure.py` and a member.
//!
//! Each system has its own program in `bin/`, so that its memory holds no code of another system. The arguments are
//! `NAME ADDRESS SEED`. A member publishes one number, at first 0. It reads a [`Command`] from each line of its input,
//! and writes `NANOSECONDS NAME OTHER VALUE` when its view of another member changes. The value `-` means "gone".

use std::collections::BTreeMap;
use std::fmt::Display;
use std::hint::black_box;
use std::io::Write;
use std::net::SocketAddr;
use std::sync::LazyLock;
use std::time::{Duration, Instant, UNIX_EPOCH};

use anyhow::{Result, bail};
use tokio::io::{AsyncBufReadExt, BufReader, Lines, Stdin};

/// The name of this member, which is also the last byte of its IP address.
pub static NAME: LazyLock<String> = LazyLock::new(|| argument(1));
/// The address of this member.
pub static ADDRESS: LazyLock<SocketAddr> = LazyLock::new(|| argument(2).parse().expect("the driver sends an address"));
/// The address of the first member, or of the server.
pub static SEED: LazyLock<SocketAddr> = LazyLock::new(|| argument(3).parse().expect("the driver sends an address"));

/// The default session timeout of zookeeper-client. etcd has no default for leases, and gets the same.
pub const SESSION: Duration = Duration::from_secs(6);

/// What the driver asks for.
pub enum Command {
    /// `set NUMBER`: publish this value.
    Set(String),
    /// `lookup`: call [`time_lookups`].
    Lookup,
    /// `leave`: leave the cluster in the orderly way.
    Leave,
}

/// The commands on standard input.
pub struct Commands(Lines<BufReader<Stdin>>);

impl Commands {
    /// Opens standard input.
    pub fn open() -> Self {
        Self(BufReader::new(tokio::io::stdin()).lines())
    }

    /// The next command. The end of the input is an error, which ends the member. Safe to cancel.
    pub async fn next(&mut self) -> Result<Command> {
        match self.0.next_line().await?.as_deref() {
            Some("lookup") => Ok(Command::Lookup),
            Some("leave") => Ok(Command::Leave),
            Some(line) if line.starts_with("set ") => Ok(Command::Set(line[4..].into())),
            other => bail!("expected a command, not {other:?}"),
        }
    }
}

/// The live members and their values, as last reported.
#[derive(Default)]
pub struct View(BTreeMap<String, String>);

impl View {
    /// Reports that a member is live with this value.
    pub fn put(&mut self, name: &str, value: &str) {
        if self.0.insert(name.into(), value.into()).as_deref() != Some(value) {
            report(name, value);
        }
    }

    /// Reports the new value of a member, if the member is live.
    pub fn change(&mut self, name: &str, value: &str) {
        if self.0.contains_key(name) {
            self.put(name, value);
        }
    }

    /// Reports that a member is gone.
    pub fn remove(&mut self, name: &str) {
        self.0.remove(name);
        report(name, "-");
    }

    /// Reports the differences to a complete list.
    pub fn replace(&mut self, live: impl IntoIterator<Item = (impl Display, impl Display)>) {
        let live: BTreeMap<_, _> = live.into_iter().map(|(name, to)| (name.to_string(), to.to_string())).collect();
        self.0.keys().filter(|name| !live.contains_key(*name)).for_each(|name| report(name, "-"));
        live.iter().filter(|(name, to)| self.0.get(*name) != Some(to)).for_each(|(name, to)| report(name, to));
        self.0 = live;
    }
}

/// Reports the mean seconds per lookup, as the value of `lookup`. The batch doubles until it takes 30 ms.
pub async fn time_lookups(mut lookup: impl AsyncFnMut() -> Result<usize>) -> Result<()> {
    for calls in (0..31).map(|power| 1u32 << power) {
        let start = Instant::now();
        for _ in 0..calls {
            anyhow::ensure!(black_box(&mut lookup)().await? > 1, "the lookup found no other member");
        }
        if start.elapsed() > Duration::from_millis(30) {
            report("lookup", start.elapsed().as_secs_f64() / f64::from(calls));
            break;
        }
    }
    Ok(())
}

/// Counts the results of a lookup one by one, so that a lazy iterator does its work too.
pub fn visit(found: impl IntoIterator) -> usize {
    found.into_iter().map(black_box).fold(0, |count, _| count + 1)
}

/// Writes one line. All members append to one file, so the line must be a single write.
pub fn report(subject: &str, value: impl Display) {
    let line = format!("{} {} {subject} {value}\n", UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos(), *NAME);
    std::io::stdout().write_all(line.as_bytes()).expect("the driver gives a writable file");
}

fn argument(index: usize) -> String {
    std::env::args().nth(index).expect("the arguments are NAME ADDRESS SEED")
}
