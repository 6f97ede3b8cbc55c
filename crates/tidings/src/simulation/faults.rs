//! The faults of a simulation: those that a test names, and random ones.

use std::time::Duration;

use rand::RngExt as _;
use rand::seq::IndexedRandom as _;

use super::current::with_world;
use super::{SIMULATION_LOG, Simulation, WAIT_MAX};

/// A random fault lasts between these times, in milliseconds. Each doubling is equally likely, so that some faults end
/// before a member notices them, and some outlast every timeout of a call.
const FAULT_MS: [f64; 2] = [100.0, 30_000.0];

/// How long a program may take to end after a random SIGTERM. Then it is killed, as Kubernetes does.
const KILLED_AFTER: Duration = Duration::from_secs(30);

/// How long a program may take after a random fault until it has its instances again.
const BACK_WITHIN: Duration = Duration::from_secs(60);

/// The time between two random faults in which calls end that the first has held up.
const CALM: Duration = Duration::from_secs(1);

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
        self.note_fault(format!("partition of {:?}", self.names(&inside)));
        with_world(|world| world.network.partition(inside, self.now()));
    }

    /// Lets no packet get from one host to another. The other direction stays open.
    #[track_caller]
    pub fn cut(&mut self, from: &str, to: &str) {
        let link = (self.index(from), self.index(to));
        with_world(|world| *world.network.faults.cuts.entry(link).or_insert(self.now()));
        self.note_fault(format!("cut from {from} to {to}"));
    }

    /// Delays each packet from and to a host. Without this, a packet arrives at the next [`TICK`](super::TICK).
    #[track_caller]
    pub fn set_latency(&mut self, name: &str, latency: Duration) {
        assert!(latency <= WAIT_MAX, "a latency is at most {WAIT_MAX:?}, not {latency:?}: use partition for more");
        let host = self.index(name);
        with_world(|world| world.network.faults.latencies.insert(host, latency));
        self.note_fault(format!("latency of {latency:?} at {name}"));
    }

    /// Loses this share of the packets from and to a host, 0.0 to 1.0. TCP sends each again after 200 ms.
    #[track_caller]
    pub fn set_loss(&mut self, name: &str, share: f64) {
        assert!((0.0..=1.0).contains(&share), "a loss is a share from 0.0 to 1.0, such as 0.05 for 5 %, not {share}");
        let host = self.index(name);
        with_world(|world| world.network.faults.losses.insert(host, share));
        self.note_fault(format!("loss of {:.0} % at {name}", share * 100.0));
    }

    /// Ends all partitions, cuts, latency and loss.
    pub fn heal(&mut self) {
        with_world(|world| world.network.heal());
        self.note_fault("heal".to_owned());
    }

    /// Ends a program like `kill -9`. Its host goes on, closes its connections, and refuses new ones. For a host that
    /// falls silent, call [`partition`](Self::partition) first.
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

    /// Starts the program of a host again, and kills it first if it still runs. The new member has saved nothing.
    #[track_caller]
    pub fn restart(&mut self, name: &str) {
        let host = self.fault_at("restart", name);
        host.kill();
        host.start();
    }

    /// Runs for at least `time`, with one random fault after another at these hosts: a partition, a one-way cut,
    /// latency, loss, a kill, SIGTERM or a pause. The seed chooses them.
    ///
    /// A fault lasts 0.1 to 30 s, and ends with [`heal`](Self::heal), [`restart`](Self::restart) or
    /// [`resume`](Self::resume). The next begins a second after the program has its instances again, which
    /// may take a minute, and the cluster has [settled](Self::settle). So one host is affected at a time, and a service
    /// with two instances should lose no call that can be repeated.
    #[track_caller]
    pub fn run_with_faults(&mut self, names: impl IntoIterator<Item: AsRef<str>>, time: Duration) {
        let victims = self.names(&self.indexes(names));
        assert!(!victims.is_empty(), "random faults need the name of at least one host");
        let ends = self.now().saturating_add(time);
        self.settle();
        while self.now() < ends {
            let victim = victims.choose(&mut self.fault_random).expect("there is one");
            let host = self.index(victim).0;
            let before = self.hosts[host].progress();
            self.run_random_fault(victim);
            self.run_at_most(BACK_WITHIN, |simulation| simulation.hosts[host].progress() >= before);
            self.settle();
            self.run_for(CALM);
        }
    }

    fn run_random_fault(&mut self, victim: &str) {
        let [shortest, longest] = FAULT_MS.map(f64::ln);
        let lasts = Duration::from_millis(self.fault_random.random_range(shortest..longest).exp() as u64);
        let others: Vec<_> = self.hosts.iter().map(|host| host.name.clone()).filter(|name| **name != *victim).collect();
        let other = others.choose(&mut self.fault_random).map_or(victim, |name| name);
        let strength = self.fault_random.random_range(1..=30u32);
        match self.fault_random.random_range(0..8) {
            0 => self.partition([victim]),
            1 => self.cut(victim, other),
            2 => self.cut(other, victim),
            3 => self.set_latency(victim, Duration::from_millis(10) * strength),
            4 => self.set_loss(victim, f64::from(strength) / 100.0),
            5 => self.pause(victim),
            6 => self.kill(victim),
            _ => {
                self.terminate(victim);
                self.run_at_most(KILLED_AFTER, |simulation| !simulation.is_running(victim));
                if self.is_running(victim) {
                    self.kill(victim);
                }
            }
        }
        self.run_for(lasts);
        match &self.hosts[self.index(victim).0] {
            host if host.is_paused => self.resume(victim),
            host if host.has_process() => self.heal(),
            _ => self.restart(victim),
        }
    }

    #[track_caller]
    fn fault_at(&mut self, what: &str, name: &str) -> &mut super::host::SimulatedHost {
        let host = self.index(name);
        self.note_fault(format!("{what} of {name}"));
        &mut self.hosts[host.0]
    }

    fn note_fault(&mut self, what: String) {
        tracing::info!(target: SIMULATION_LOG, "{what}");
        self.faults.push((self.now(), what));
    }
}
