//! A member of the crate foca, after the crate's example of a UDP agent. Its value is a custom broadcast.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};

use foca::{AccumulatingRuntime, BroadcastHandler, Config, Foca, OwnedNotification, PostcardCodec};
use peers::{ADDRESS, Command, Commands, NAME, SEED, report, time_lookups, visit};

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let config = Config::new_lan(std::env::var("MEMBERS")?.parse()?);
    let mut buffer = vec![0; config.max_packet_size.get()];
    let rng: rand::rngs::StdRng = rand::make_rng();
    let mut foca = Foca::with_custom_broadcast(Id::first(*ADDRESS), config, rng, PostcardCodec, Values::default());
    let socket = tokio::net::UdpSocket::bind(*ADDRESS).await?;
    let (mut runtime, mut timers) = (AccumulatingRuntime::new(), tokio::task::JoinSet::new());
    let mut commands = Commands::open();
    if *SEED != *ADDRESS {
        foca.announce(Id::first(*SEED), &mut runtime)?;
    }
    loop {
        while let Some((to, data)) = runtime.to_send() {
            let _ = socket.send_to(&data, to.addr).await;
        }
        while let Some((delay, timer)) = runtime.to_schedule() {
            let due = tokio::time::sleep(delay);
            timers.spawn(async move {
                due.await;
                timer
            });
        }
        while let Some(notification) = runtime.to_notify() {
            match notification {
                OwnedNotification::MemberUp(id) => report(&id.name()?, 0),
                OwnedNotification::MemberDown(id) => report(&id.name()?, "-"),
                OwnedNotification::Defunct => return Ok(()),
                _ => {}
            }
        }
        // As in the example, an error about one timer or packet does not end the member.
        tokio::select! {
            Some(timer) = timers.join_next() => drop(foca.handle_timer(timer?, &mut runtime)),
            Ok(length) = socket.recv(&mut buffer) => drop(foca.handle_data(&buffer[..length], &mut runtime)),
            command = commands.next() => match command? {
                Command::Set(value) => {
                    foca.add_broadcast(&[NAME.parse()?, value.parse()?])?;
                    foca.broadcast(&mut runtime)?;
                }
                Command::Lookup => time_lookups(async || Ok(visit(foca.iter_members()))).await?,
                Command::Leave => foca.leave_cluster(&mut runtime)?,
            },
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, serde::Deserialize, serde::Serialize)]
struct Id {
    addr: SocketAddr,
    generation: u64,
}

impl Id {
    fn first(addr: SocketAddr) -> Self {
        Self { addr, generation: 0 }
    }

    fn name(&self) -> anyhow::Result<String> {
        Ok(self.addr.ip().to_string().parse::<Ipv4Addr>()?.octets()[3].to_string())
    }
}

impl foca::Identity for Id {
    type Addr = SocketAddr;

    fn renew(&self) -> Option<Self> {
        Some(Self { generation: self.generation + 1, ..*self })
    }

    fn addr(&self) -> SocketAddr {
        self.addr
    }

    fn win_addr_conflict(&self, other: &Self) -> bool {
        self.generation > other.generation
    }
}

/// The newest value of each member. Values only grow.
#[derive(Default)]
struct Values(BTreeMap<u8, u8>);

impl BroadcastHandler<Id> for Values {
    type Key = Owner;
    type Error = std::array::TryFromSliceError;

    fn receive_item(&mut self, data: &[u8], _sender: Option<&Id>) -> Result<Option<Owner>, Self::Error> {
        let [name, value] = <[u8; 2]>::try_from(data)?;
        if self.0.get(&name) >= Some(&value) {
            return Ok(None);
        }
        self.0.insert(name, value);
        report(&name.to_string(), value);
        Ok(Some(Owner(name)))
    }
}

struct Owner(u8);

impl foca::Invalidates for Owner {
    fn invalidates(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}
