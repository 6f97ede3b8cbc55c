//! A simulated host: its program, and the threads of the process that runs it.

use std::error::Error;
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;

use rand::Rng as _;

use super::current::{self, OnHost, ProcessEnd};
use super::network::HostIndex;
use super::panics::{HostPanics, quietly};
use super::thread::{MainFuture, SimulatedThread, main_future};
use crate::host::machine::DEFAULT_GOSSIP;
use crate::host::panics::catch_panic;
use crate::registry::{ALONE_AFTER, ClusterKey};
use crate::settling::instances_of;
use crate::{Builder, JoinPolicy, Registry};

const CLUSTER: &str = "simulation";
const CLUSTER_KEY: [u8; 32] = *b"only for simulated tidings hosts";

pub(super) type Program = Rc<dyn Fn(Builder) -> Pin<Box<dyn Future<Output = Result<(), Box<dyn Error>>>>>>;

pub(super) struct SimulatedHost {
    pub(super) index: HostIndex,
    pub(super) name: Arc<str>,
    pub(super) is_paused: bool,
    pub(super) panics: HostPanics,
    program: Program,
    /// The thread of the program, and then those of its members. Empty if no process runs.
    threads: Vec<SimulatedThread>,
}

impl SimulatedHost {
    pub(super) fn new(index: HostIndex, name: Arc<str>, program: Program) -> Self {
        Self { index, name, is_paused: false, panics: HostPanics::default(), program, threads: Vec::new() }
    }

    pub(super) fn has_process(&self) -> bool {
        !self.threads.is_empty()
    }

    /// Starts a process. Its program begins in the next tick.
    pub(super) fn start(&mut self) {
        let (program, index, name) = (Rc::clone(&self.program), self.index, Arc::clone(&self.name));
        let panics = self.panics.clone();
        self.add_thread(main_future(async move {
            // The hook may have been replaced, and does not see a panic that is passed on.
            let result = catch_panic(program(builder(index, &name))).await.map_err(|panic| panics.add(&*panic));
            move || {
                if let Ok(Err(error)) = result {
                    panic!("the program of {name:?} failed: {error}");
                }
                tracing::info!(target: super::SIMULATION_LOG, "the program has ended");
            }
        }));
    }

    /// Runs a further future on the thread of the program.
    pub(super) fn add_future(&self, future: MainFuture) {
        self.threads[0].add(future);
    }

    pub(super) fn run_tick(&mut self) {
        if self.is_paused {
            return;
        }
        let on_host = OnHost::enter(self.index, &self.panics);
        let mut next = 0;
        while let Some(thread) = self.threads.get_mut(next) {
            let end = thread.run_tick(&on_host);
            for main in current::with_world(|world| std::mem::take(&mut world.new_threads)) {
                self.add_thread(main);
            }
            match end {
                None => next += 1,
                Some(finish) if next == 0 => {
                    self.end_process(&on_host, ProcessEnd::Returned);
                    return finish();
                }
                Some(finish) => {
                    self.threads.remove(next).end();
                    finish();
                }
            }
        }
    }

    /// Ends the process. Its sockets are closed, and nothing else that its destructors do has an effect.
    pub(super) fn kill(&mut self) {
        let on_host = OnHost::enter(self.index, &HostPanics::default());
        let contents = current::with_world(|world| world.hosts[self.index.0].disk.contents());
        self.end_process(&on_host, ProcessEnd::Killed);
        current::with_world(|world| world.hosts[self.index.0].disk.restore(&contents));
    }

    fn end_process(&mut self, on_host: &OnHost, end: ProcessEnd) {
        self.is_paused = false;
        on_host.end_process(end, || {
            for thread in self.threads.drain(..) {
                match end {
                    ProcessEnd::Returned => thread.end(),
                    ProcessEnd::Killed => drop(quietly(|| catch_unwind(AssertUnwindSafe(|| thread.end())))),
                }
            }
            drop(current::with_world(|world| std::mem::take(&mut world.new_threads)));
            drop(self.take_signal_handlers());
        });
    }

    /// The zone of a member that runs here.
    pub(super) fn zone(&self) -> Option<Arc<str>> {
        self.members().into_iter().find_map(|(_, member)| member?.zone())
    }

    /// How many members run here, and how many instances they have registered.
    pub(super) fn progress(&self) -> usize {
        let running = self.members().into_iter().filter_map(|(id, member)| Some((id, member?)));
        running.map(|(id, member)| 1 + instances_of(&member, id).len()).sum()
    }

    pub(super) fn terminate(&mut self) {
        let caught = self.take_signal_handlers().into_iter().filter_map(|handler| handler.send(()).ok()).count();
        if caught == 0 {
            self.kill();
        }
    }

    /// The members that were ever started here, each with its handle if it still runs.
    pub(super) fn members(&self) -> Vec<(crate::NodeId, Option<Registry>)> {
        let all: Vec<_> = current::with_world(|world| {
            world.hosts[self.index.0].members.iter().map(|(id, member)| (*id, member.upgrade())).collect()
        });
        let runs = |member: &Registry| !member.driver().has_ended();
        all.into_iter().map(|(id, member)| (id, member.filter(runs))).collect()
    }

    fn take_signal_handlers(&self) -> Vec<tokio::sync::oneshot::Sender<()>> {
        current::with_world(|world| std::mem::take(&mut world.hosts[self.index.0].signal_handlers))
    }

    fn add_thread(&mut self, main: MainFuture) {
        let seed = current::with_world(|world| world.random.next_u64());
        self.threads.push(SimulatedThread::new(main, seed, self.panics.clone()));
    }
}

/// A member that has the name and the address of its host, and joins through all other hosts.
fn builder(own: HostIndex, name: &str) -> Builder {
    let gossip_at = |host: HostIndex| SocketAddr::new(host.ip(), DEFAULT_GOSSIP.port());
    let others = current::with_world(|world| world.network.hosts.clone()).into_iter().filter(|host| *host != own);
    Registry::builder(CLUSTER, name)
        .bind(gossip_at(own))
        .key(ClusterKey::new(CLUSTER_KEY))
        .join(others.map(|host| gossip_at(host).to_string()))
        .join_policy(JoinPolicy::Warn(ALONE_AFTER))
}
