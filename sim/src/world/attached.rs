//! Lets a simulated program run on top of a node, as an agent does.

use tidings_core::effect::{Event, Input, InputError};
use tidings_core::node::Node;
use tidings_core::records::Key;
use tidings_core::time::ClockReading;
use tidings_core::time::Time;

use super::{HostIndex, World};
use crate::world::process::Process;

impl World {
    /// From now on, keeps the events of each input for [`take_events`](Self::take_events).
    pub(crate) fn attach_programs(&mut self) {
        self.for_programs.get_or_insert_default();
    }

    /// A host whose node has had an input that its program has not heard of.
    pub(crate) fn next_with_input(&self) -> Option<HostIndex> {
        self.for_programs.as_ref()?.front().map(|(host, _)| *host)
    }

    /// The events of the node on `host` since the last call.
    pub(crate) fn take_events(&mut self, host: HostIndex) -> Vec<Event> {
        let mut taken = Vec::new();
        if let Some(waiting) = &mut self.for_programs {
            waiting.iter_mut().filter(|(of, _)| *of == host).for_each(|(_, events)| taken.append(events));
            waiting.retain(|(of, _)| *of != host);
        }
        taken
    }

    /// The node on `host`; `None` while none runs there.
    pub(crate) fn node_mut(&mut self, host: HostIndex) -> Option<&mut Node> {
        if let Some(Process::Tidings(node)) = &mut self.hosts[host].node { Some(node) } else { None }
    }

    /// Gives the node on `host` an input of its program that registers or withdraws no instance.
    pub(crate) fn give_input(&mut self, host: HostIndex, input: Input<'_>) -> Result<(), InputError> {
        self.handle_change(host, Some(Key::member()), input)
    }

    /// What the clocks of `host` show.
    pub(crate) fn read_clocks(&self, host: HostIndex) -> ClockReading {
        let host = &self.hosts[host];
        let now = self.net.now;
        ClockReading { now: host.clock.local(now), unix_us: host.unix_ms(Time::ZERO) * 1_000 + now.as_nanos() / 1_000 }
    }
}
