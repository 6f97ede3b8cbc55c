//! Decides which of two statements about a member wins, by the rules of SWIM (Das, Gupta and Motivala, DSN 2002,
//! section 4.2):
//!
//! - A newer identity replaces an older one. An identity is one generation of a member; see [`Peer::rank`].
//! - Of two statements about the same identity, the one with the higher incarnation wins. If the incarnations are
//!   equal, *suspect* wins over *alive*.
//! - *Down* is final. Only a new identity brings the member back.
//!
//! [`Peer::rank`]: crate::membership::Peer::rank

/// A statement about one identity of a member, with its incarnation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Statement {
    Alive(u16),
    Suspect(u16),
    Down(u16),
}

impl Statement {
    /// Whether this statement replaces `known`, which is about the same identity.
    pub(crate) const fn replaces(self, known: Self) -> bool {
        match (self, known) {
            (_, Self::Down(_)) => false,
            (Self::Down(_), _) => true,
            (Self::Suspect(said), Self::Alive(known)) => said >= known,
            (Self::Alive(said) | Self::Suspect(said), Self::Alive(known) | Self::Suspect(known)) => said > known,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU32;

    use foca::{AccumulatingRuntime, Config, Foca, Member, State};
    use rand::SeedableRng;
    use rand::rngs::Xoshiro256PlusPlus;

    use super::*;
    use crate::membership::{Generation, MemberState, NodeId, Peer, roster::Roster};
    use crate::time::Time;
    use crate::wire::{SwimCodec, SwimId};

    /// Only the order of two incarnations matters, so these stand for all.
    const INCARNATIONS: [u16; 5] = [0, 1, 2, u16::MAX - 1, u16::MAX];

    fn statements() -> Vec<Statement> {
        INCARNATIONS
            .iter()
            .flat_map(|at| [Statement::Alive, Statement::Suspect, Statement::Down].map(|it| it(*at)))
            .collect()
    }

    fn for_foca(generation: Generation, statement: Statement) -> Member<SwimId> {
        let id = SwimId { id: NodeId(1), epoch: generation.epoch(), renewals: generation.renewals().into() };
        match statement {
            Statement::Alive(incarnation) => Member::new(id, incarnation, State::Alive),
            Statement::Suspect(incarnation) => Member::new(id, incarnation, State::Suspect),
            Statement::Down(incarnation) => Member::new(id, incarnation, State::Down),
        }
    }

    fn foca_replaces(known: &Member<SwimId>, said: &Member<SwimId>) -> bool {
        let (me, rng) = (SwimId { id: NodeId(2), epoch: 1, renewals: 0 }, Xoshiro256PlusPlus::seed_from_u64(0));
        let mut foca = Foca::new(me, Config::new_lan(NonZeroU32::MIN), rng, SwimCodec);
        foca.apply_many([known, said].into_iter().cloned(), false, AccumulatingRuntime::new()).unwrap();
        foca.iter_membership_state().all(|winner| winner != known)
    }

    #[test]
    fn foca_decides_the_same_for_all_pairs_of_statements_about_one_identity() {
        let generation = Generation::first(7);
        for known in statements() {
            for said in statements() {
                let expected = foca_replaces(&for_foca(generation, known), &for_foca(generation, said));
                assert_eq!(said.replaces(known), expected, "{said:?} after {known:?}");
            }
        }
    }

    #[test]
    fn foca_decides_the_same_for_all_pairs_of_identities() {
        let generations = [(7, 0), (7, 1), (7, u16::MAX), (8, 0)].map(|(epoch, bump)| Generation::new(epoch, bump));
        let peer = |generation| Peer { id: NodeId(1), addr: ([10, 0, 0, 1], 7900).into(), generation, nonce: 3 };
        let states = [
            (MemberState::Reachable, Statement::Alive(0)),
            (MemberState::Unreachable, Statement::Suspect(0)),
            (MemberState::Down, Statement::Down(0)),
        ];
        for (known, (state, statement)) in generations.iter().flat_map(|known| states.map(|state| (*known, state))) {
            let mut roster = Roster::new(NodeId(2));
            roster.insert(peer(known), state, Time::ZERO);
            for said in generations {
                let expected = foca_replaces(&for_foca(known, statement), &for_foca(said, Statement::Alive(0)));
                assert_eq!(roster.is_replaced_by(&peer(said)), expected, "{said} after {known}, {state}");
            }
        }
    }
}
