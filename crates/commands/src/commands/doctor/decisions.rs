//! Compares what the agents have decided about shared instances. Agents with equal records can differ in that.

use std::time::Duration;

use tidings_core::membership::MemberState;

use crate::commands::every_member::ask_each;
use crate::commands::http::AgentClient;
use tidings_agent_runtime::v2::{MemberJson, MembersJson, StatsJson};

/// A write reaches all agents in much less than this.
const ASK_AGAIN_AFTER: Duration = Duration::from_secs(1);

/// How the decisions of the other agents compare with those of the agent that is asked.
#[derive(PartialEq, Eq, Default, Debug)]
pub(super) enum DecisionComparison {
    /// No agent that tells its decisions has other ones. Programs with the library tell none.
    #[default]
    Equal,
    /// These agents differed twice, while the own decisions stayed the same.
    Different(Vec<String>),
    /// These agents differed twice, but writes went on, so they may only be behind.
    Changing(Vec<String>),
}

/// The result of asking some members once.
struct DecisionRound<'m> {
    /// The own hash before and after the others were asked.
    own: [u64; 2],
    differing: Vec<&'m MemberJson>,
}

pub(super) async fn compare_decisions(api: &AgentClient, members: &MembersJson) -> DecisionComparison {
    let others = members.members.iter().filter(|member| member.state == MemberState::Reachable && !member.is_self);
    let first = DecisionRound::ask(api, others.collect()).await;
    let Some(first) = first.filter(|first| !first.differing.is_empty()) else { return DecisionComparison::Equal };
    tokio::time::sleep(ASK_AGAIN_AFTER).await;
    let second = DecisionRound::ask(api, first.differing).await;
    second.map(|second| second.conclude(first.own[1])).unwrap_or_default()
}

impl<'m> DecisionRound<'m> {
    /// `None` if the agent does not tell its own decisions.
    async fn ask(api: &AgentClient, members: Vec<&'m MemberJson>) -> Option<Self> {
        let before = decisions(api.read("/v2/stats").await.ok()?)?;
        let told = ask_each(api, members, "/v2/stats", decisions).await;
        let after = decisions(api.read("/v2/stats").await.ok()?)?;
        Some(Self::of([before, after], told))
    }

    fn of(own: [u64; 2], told: Vec<(&'m MemberJson, Option<u64>)>) -> Self {
        let differing = told.into_iter().filter(|(_, hash)| hash.is_some_and(|hash| !own.contains(&hash)));
        Self { own, differing: differing.map(|(member, _)| member).collect() }
    }

    /// `earlier` is the own hash at the end of the round before this one.
    fn conclude(self, earlier: u64) -> DecisionComparison {
        let names: Vec<_> = self.differing.iter().map(|member| member.member.to_string()).collect();
        match (names.is_empty(), self.own == [earlier; 2]) {
            (true, _) => DecisionComparison::Equal,
            (false, true) => DecisionComparison::Different(names),
            (false, false) => DecisionComparison::Changing(names),
        }
    }
}

fn decisions(mut stats: StatsJson) -> Option<u64> {
    stats.stats.remove("agent_decisions")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::commands::fixture::{member, typed};

    #[test]
    fn an_agent_differs_only_if_it_tells_another_hash_while_the_own_one_rests() {
        let [b, library]: [MemberJson; 2] = ["b", "library"].map(|name| typed(member(json!({ "member": name }))));
        let second = |own, of_b| DecisionRound::of(own, vec![(&b, Some(of_b)), (&library, None)]).conclude(1);
        assert_eq!(second([1, 1], 1), DecisionComparison::Equal);
        assert_eq!(second([1, 2], 2), DecisionComparison::Equal, "a write has arrived between the questions");
        assert_eq!(second([1, 1], 2), DecisionComparison::Different(vec!["b".to_owned()]));
        assert_eq!(second([3, 3], 2), DecisionComparison::Changing(vec!["b".to_owned()]));
    }
}
