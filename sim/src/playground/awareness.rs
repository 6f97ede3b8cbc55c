//! Follows how soon the members know of a command. Only the beliefs that the command has made wrong count, so the
//! pauses of other members add nothing.

use std::collections::BTreeMap;

use tidings_core::membership::MemberState;

use super::{Playground, is_unconfirmed};
use crate::world::HostIndex;

/// What a connected member should believe of another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum RightBelief {
    Reachable,
    CutOff,
    Gone,
}

/// By observer and subject.
pub(super) type RightBeliefs = BTreeMap<(HostIndex, HostIndex), RightBelief>;

impl RightBelief {
    fn is_held(self, belief: Option<MemberState>) -> bool {
        match self {
            Self::Reachable => belief == Some(MemberState::Reachable),
            Self::CutOff => belief != Some(MemberState::Reachable),
            Self::Gone => !is_unconfirmed(belief),
        }
    }
}

impl Playground {
    pub(super) fn right_beliefs(&self) -> RightBeliefs {
        let side = |host| self.cut_racks.get(&self.rack_of(host));
        let right = |observer, subject| match self.is_online(subject) {
            false => RightBelief::Gone,
            true if side(observer) == side(subject) => RightBelief::Reachable,
            true => RightBelief::CutOff,
        };
        let observers = self.hosts().filter(|host| self.is_online(*host));
        let pairs = observers.flat_map(|observer| self.hosts().map(move |subject| (observer, subject)));
        pairs.map(|(observer, subject)| ((observer, subject), right(observer, subject))).collect()
    }

    /// Notes how long the latest command took to become known, once it is.
    pub(super) fn check_awareness(&mut self) {
        if self.history.front().is_none_or(|last| last.known_after_ms.is_some()) {
            return;
        }
        let beliefs: Vec<_> = self.hosts().map(|host| self.beliefs(host)).collect();
        self.awaited.retain(|(observer, subject), right| !right.is_held(beliefs[*observer][*subject]));
        if self.awaited.is_empty() {
            self.history[0].known_after_ms = Some(self.now_ms() - self.history[0].at_ms);
        }
    }
}
