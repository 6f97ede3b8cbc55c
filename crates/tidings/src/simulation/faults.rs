//! The faults that a test names.

use std::time::Duration;

use super::current::with_world;
use super::disk::Contents;
use super::{Simulation, WAIT_MAX};

/// # Faults
impl Simulation {
    /// Cuts these hosts off from all others, in both directions. They still reach each other. Earlier cuts stay, so two
    /// calls can make three sides.
    ///
    /// Datagrams are lost. Connections hang, and go on after [`heal`](Self::heal); as in production, those of
    /// `HttpClient` and the tonic channel end after 20 s.
    #[track_caller]
    pub fn partition(&mut self, side: impl IntoIterator<Item: AsRef<str>>) {
        let inside = self.indexes(side);
        self.log.mark(&format!("partition of {:?}", self.names(&inside)));
        with_world(|world| world.network.partition(inside, self.now()));
    }

    /// Lets no packet get from one host to another. The other direction stays open.
    #[track_caller]
    pub fn cut(&mut self, from: &str, to: &str) {
        let link = (self.index(from), self.index(to));
        with_world(|world| *world.network.faults.cuts.entry(link).or_insert(self.now()));
        self.log.mark(&format!("cut from {from} to {to}"));
    }

    /// Delays each packet from and to a host. Without this, a packet arrives at the next [`TICK`](super::TICK).
    #[track_caller]
    pub fn set_latency(&mut self, name: &str, latency: Duration) {
        assert!(latency <= WAIT_MAX, "a latency is at most {WAIT_MAX:?}, not {latency:?}: use partition for more");
        let host = self.index(name);
        with_world(|world| world.network.faults.latencies.insert(host, latency));
        self.log.mark(&format!("latency of {latency:?} at {name}"));
    }

    /// Loses this share of the packets from and to a host, 0.0 to 1.0. TCP sends each again after 200 ms.
    #[track_caller]
    pub fn set_loss(&mut self, name: &str, share: f64) {
        assert!((0.0..=1.0).contains(&share), "a loss is a share from 0.0 to 1.0, such as 0.05 for 5 %, not {share}");
        let host = self.index(name);
        with_world(|world| world.network.faults.losses.insert(host, share));
        self.log.mark(&format!("loss of {:.0} % at {name}", share * 100.0));
    }

    /// Ends all partitions, cuts, latency and loss.
    pub fn heal(&mut self) {
        with_world(|world| world.network.heal());
        self.log.mark("heal");
    }

    /// Ends the latency, the loss and the cuts of these hosts, and each partition whose side names one of them.
    #[track_caller]
    pub fn heal_at(&mut self, names: impl IntoIterator<Item: AsRef<str>>) {
        let hosts = self.indexes(names);
        with_world(|world| world.network.heal_at(&hosts));
        self.log.mark(&format!("heal at {:?}", self.names(&hosts)));
    }

    /// Ends a program like `kill -9`. Its host goes on, closes its connections, and refuses new ones. For a host that
    /// falls silent, call [`partition`](Self::partition) first.
    ///
    /// The destructors of the program run, but what they send, log, or write to its [`disk`](Self::disk) is lost.
    #[track_caller]
    pub fn kill(&mut self, name: &str) {
        self.fault_at("kill", name).kill();
    }

    /// Sends SIGTERM. [`Registry::serve_until_signal`](crate::Registry::serve_until_signal) then drains, and
    /// [`terminated`](super::terminated) completes. A program that waits for neither is killed, as it is by a second
    /// signal.
    #[track_caller]
    pub fn terminate(&mut self, name: &str) {
        self.fault_at("SIGTERM", name).terminate();
    }

    /// Stops a program and its member like SIGSTOP. Its host still accepts connections, and its clocks go on.
    #[track_caller]
    pub fn pause(&mut self, name: &str) {
        let host = self.fault_at("pause", name);
        host.is_paused = host.has_process();
    }

    /// Lets a paused program go on, like SIGCONT.
    #[track_caller]
    pub fn resume(&mut self, name: &str) {
        self.fault_at("resume", name).is_paused = false;
    }

    /// Starts the program of a host again, and kills it first if it still runs. The disk stays.
    #[track_caller]
    pub fn restart(&mut self, name: &str) {
        let host = self.fault_at("restart", name);
        host.kill();
        host.start();
    }

    /// Empties the disk of a host, and kills its program first if it still runs.
    #[track_caller]
    pub fn wipe_disk(&mut self, name: &str) {
        let host = self.fault_at("wipe of the disk", name);
        host.kill();
        with_world(|world| world.hosts[host.index.0].disk.restore(&Contents::default()));
    }

    #[track_caller]
    fn fault_at(&mut self, what: &str, name: &str) -> &mut super::host::SimulatedHost {
        let host = self.index(name);
        self.log.mark(&format!("{what} of {name}"));
        &mut self.hosts[host.0]
    }
}
