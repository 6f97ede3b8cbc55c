//! What is wrong with the members that do not answer, for the column `WHY`.
//!
//! Only the member that reported a silence knows whether the host answered. So a screen asks, and only while it is
//! open.

use std::collections::BTreeMap;
use std::time::Duration;

use tidings_core::membership::MemberState;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::table::{Cell, DIM, YELLOW};

/// The most members whose fault a screen asks for. A longer list does not fit on it.
const FAULTS_ASKED_MAX: usize = 32;

/// A paused process may be killed, and a question may have failed. So a screen asks again after this time.
const ASK_AGAIN_AFTER: Duration = Duration::from_secs(5);

/// The faults of members by their ids, as the words of `MemberFault`.
#[derive(Default, Debug)]
pub struct MemberFaults {
    known: BTreeMap<String, AskedFault>,
    asks: JoinSet<(String, Option<String>)>,
}

#[derive(Debug)]
struct AskedFault {
    asked_at: Instant,
    /// The last answer; `None` before the first, and if it names no fault.
    fault: Option<String>,
}

impl MemberFaults {
    /// Takes the answers that have come, forgets members that are back, and asks about the reported ones that are
    /// due. `members` has the id and the state of each. Does not wait.
    pub fn update<F: Future<Output = Option<String>> + Send + 'static>(
        &mut self,
        members: impl Iterator<Item = (String, MemberState)>,
        ask: impl Fn(&str) -> F,
    ) {
        while let Some(answer) = self.asks.try_join_next() {
            answer.into_iter().for_each(|answer| self.take(answer));
        }
        let mut before = std::mem::take(&mut self.known);
        let reported = members.filter(|(_, state)| matches!(state, MemberState::Unreachable | MemberState::Down));
        for (id, _) in reported.take(FAULTS_ASKED_MAX) {
            let asked = match before.remove(&id) {
                Some(asked) if asked.asked_at.elapsed() < ASK_AGAIN_AFTER => asked,
                earlier => {
                    let (id, answer) = (id.clone(), ask(&id));
                    self.asks.spawn(async move { (id, answer.await) });
                    AskedFault { asked_at: Instant::now(), fault: earlier.and_then(|asked| asked.fault) }
                }
            };
            self.known.insert(id, asked);
        }
    }

    /// Waits for all answers.
    pub async fn wait(&mut self) {
        while let Some(answer) = self.asks.join_next().await {
            answer.into_iter().for_each(|answer| self.take(answer));
        }
    }

    pub fn of(&self, member_id: &str) -> Option<String> {
        self.known.get(member_id)?.fault.clone()
    }

    fn take(&mut self, (id, fault): (String, Option<String>)) {
        self.known.entry(id).and_modify(|asked| asked.fault = fault);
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
