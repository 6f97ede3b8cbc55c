//! What lies between a node and its program: the member's own instances on the way down, and the ledger on the way up.

use std::any::Any;
use std::fmt::Debug;

use crate::effect::{Event, Input, InputError, Report};
use crate::identity::RuleBook;
use crate::ledger::{Ledger, LedgerRole, MemberPhase};
use crate::membership::{MemberState, Peer};
use crate::node::Node;
use crate::own::OwnInstances;
use crate::records::Key;
use crate::records::shared::HEADER_PAGE;
use crate::time::{ClockReading, Time};
use crate::view::ViewReader;

/// The writes of a member, as a state machine. [`ProgramWrites`] is that of the library; an agent brings its own.
///
/// The driver calls [`set_time`](Self::set_time) before anything else. After each input of the node, and at least once
/// a second, it calls [`follow`](Self::follow) and publishes the view. At [`next_wake`](Self::next_wake) it then gives
/// the node the [inputs](Self::take_inputs), follows and publishes again, and reports the
/// [results](Self::note_results).
pub trait MemberWrites: Any + Send + Debug {
    /// Sets the time of the next calls.
    fn set_time(&mut self, reading: ClockReading);

    /// The member's own instances.
    fn own(&mut self) -> &mut OwnInstances;

    /// Takes in what the node has learned. `reports` are its reports since the last call; afterwards they are what the
    /// view and the program must be told.
    fn follow(&mut self, node: &mut Node, reports: &mut Vec<Report>);

    /// Does a bounded part of the work that is due, and returns the inputs for the node.
    fn take_inputs(&mut self) -> Vec<Input<'static>>;

    /// Takes the results of those inputs, which end after a refusal for the rate limit. Returns the other refusals.
    fn note_results(&mut self, results: Vec<Result<(), InputError>>) -> Vec<(Key, InputError)>;

    /// When there is work next. The time may be in the past.
    fn next_wake(&self) -> Option<Time>;

    /// The parts that every member has, for a successor.
    fn into_program(self: Box<Self>) -> ProgramWrites;
}

/// The writes of a member that is no agent. It only reads the ledger.
#[derive(Debug)]
pub struct ProgramWrites {
    /// The member's own instances.
    pub own: OwnInstances,
    /// What it knows of shared instances.
    pub ledger: Ledger,
}

impl ProgramWrites {
    /// The writes of a member that has just started.
    pub fn new(me: &Peer, view: ViewReader) -> Self {
        Self { own: OwnInstances::new(me, view), ledger: Ledger::new(me.id) }
    }
}

impl MemberWrites for ProgramWrites {
    fn set_time(&mut self, reading: ClockReading) {
        self.own.set_time(reading);
        self.ledger.set_time(reading);
    }

    fn own(&mut self) -> &mut OwnInstances {
        &mut self.own
    }

    fn follow(&mut self, node: &mut Node, reports: &mut Vec<Report>) {
        follow_node(node, reports, &mut self.own, &mut self.ledger);
    }

    fn take_inputs(&mut self) -> Vec<Input<'static>> {
        self.own.end_due_maintenance();
        self.own.take_inputs()
    }

    fn note_results(&mut self, results: Vec<Result<(), InputError>>) -> Vec<(Key, InputError)> {
        self.own.note_results(&mut results.into_iter())
    }

    fn next_wake(&self) -> Option<Time> {
        self.own.next_wake().into_iter().chain(self.ledger.next_wake()).min()
    }

    fn into_program(self: Box<Self>) -> ProgramWrites {
        *self
    }
}

/// The part of [`MemberWrites::follow`] that is the same for every member.
pub fn follow_node(node: &mut Node, reports: &mut Vec<Report>, own: &mut OwnInstances, role: &mut dyn LedgerRole) {
    own.set_peer(&node.peer());
    role.ledger().me = node.peer().id;
    // An agent that was silent may still act on statements that this member has dropped meanwhile.
    for report in reports.iter() {
        if let Report::Event(Event::MemberUp(member) | Event::MemberChanged(member)) = report
            && member.state == MemberState::Reachable
            && role.ledger().others.is_silent_agent(member.peer.id)
        {
            node.repeat_pages(member.peer.id);
        }
    }
    // Statements come first, so that a copy which arrives together with its removal is never shown.
    for (owner, mut page) in node.take_changed_pages() {
        if page.number == HEADER_PAGE {
            own.read_agent_notice(owner, page.notice.take());
        }
        role.read_page(owner, page);
    }
    role.ledger().phase = match () {
        () if node.has_left() => MemberPhase::Left,
        () if node.is_draining() => MemberPhase::Draining,
        () if node.is_ready() => MemberPhase::Ready,
        () => MemberPhase::Joining,
    };
    role.ledger().note_rules(node.rules().map_or(0, RuleBook::hash));
    role.follow(reports);
}
