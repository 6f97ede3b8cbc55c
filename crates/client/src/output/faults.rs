//! What is wrong with the members that do not answer, for the column `WHY`.
//!
//! Only the member that reported a silence knows whether the host answered. So a screen asks while it is open, once for
//! each failure.

use std::collections::BTreeMap;
use std::sync::Arc;

use tidings_core::membership::{Member, MemberState};
use tokio::task::JoinSet;

use super::table::{Cell, DIM, YELLOW};

/// The most members whose fault a screen asks for. A longer list does not fit on it.
const FAULTS_ASKED_MAX: usize = 32;

/// The faults of members by their ids, as the words of `MemberFault`.
#[derive(Default, Debug)]
pub struct MemberFaults {
    /// `None` while the answer is on its way, and if it names no fault.
    known: BTreeMap<String, Option<String>>,
    asks: JoinSet<(String, Option<String>)>,
}

impl MemberFaults {
    /// Takes the answers that have come, forgets members that are back, and asks about those that are new among the
    /// reported ones. `members` has the id and the state of each. Does not wait.
    pub fn update<F: Future<Output = Option<String>> + Send + 'static>(
        &mut self,
        members: impl Iterator<Item = (String, MemberState)>,
        ask: impl Fn(&str) -> F,
    ) {
        while let Some(answer) = self.asks.try_join_next() {
            self.known.extend(answer.ok());
        }
        let mut before = std::mem::take(&mut self.known);
        let reported = members.filter(|(_, state)| matches!(state, MemberState::Unreachable | MemberState::Down));
        for (id, _) in reported.take(FAULTS_ASKED_MAX) {
            let fault = before.remove(&id).unwrap_or_else(|| {
                let (id, answer) = (id.clone(), ask(&id));
                self.asks.spawn(async move { (id, answer.await) });
                None
            });
            self.known.insert(id, fault);
        }
    }

    /// Waits for all answers.
    pub async fn wait(&mut self) {
        while let Some(answer) = self.asks.join_next().await {
            self.known.extend(answer.ok());
        }
    }

    pub fn of(&self, member_id: &str) -> Option<String> {
        self.known.get(member_id).cloned().flatten()
    }
}

/// The cell of a member in the column `WHY`.
pub fn fault_cell(fault: Option<&str>, is_replaced: bool) -> Cell {
    let words = match fault.unwrap_or_default() {
        _ if is_replaced => return ("replaced".to_owned(), DIM),
        "paused" => "process paused",
        "silent" => "host silent or cut off",
        "ended" => "process ended",
        "lossy" => "loses packets",
        other => other,
    };
    (words.to_owned(), YELLOW)
}

/// Whether a member does not answer, and a reachable one among `all` has its name.
pub fn is_replaced<'a>(member: &Member, all: impl IntoIterator<Item = &'a Arc<Member>>) -> bool {
    let is_successor = |other: &Arc<Member>| {
        other.state == MemberState::Reachable && other.name == member.name && other.peer.id != member.peer.id
    };
    member.state != MemberState::Reachable && !member.name.is_empty() && all.into_iter().any(is_successor)
}
