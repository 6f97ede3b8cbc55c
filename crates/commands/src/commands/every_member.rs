//! Asks many members the same question through one agent.

use std::time::Duration;

use serde::de::DeserializeOwned;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use super::http::{AgentClient, member_query};
use tidings_agent_runtime::v2::MemberJson;

/// How many members are asked at a time.
const ASKED_AT_ONCE: usize = 8;

/// How long all members together are asked.
const ASK_ALL_WITHIN: Duration = Duration::from_secs(10);

/// Reads `path` of each member, and keeps what `pick` takes from the answer; `None` for a member without an answer.
pub(super) async fn ask_each<'m, A: DeserializeOwned + Send + 'static, T: Send + 'static>(
    api: &AgentClient,
    members: Vec<&'m MemberJson>,
    path: &str,
    pick: fn(A) -> Option<T>,
) -> Vec<(&'m MemberJson, Option<T>)> {
    let deadline = Instant::now() + ASK_ALL_WITHIN;
    let (mut asks, mut answers) = (JoinSet::new(), Vec::new());
    for (index, member) in members.iter().enumerate() {
        if asks.len() == ASKED_AT_ONCE {
            answers.extend(asks.join_next().await.and_then(Result::ok));
        }
        if Instant::now() >= deadline {
            break;
        }
        let (api, path) = (api.clone(), format!("{path}{}", member_query(Some(&member.member_id))));
        asks.spawn(async move {
            (index, timeout_at(deadline, api.read::<A>(&path)).await.ok().and_then(Result::ok).and_then(pick))
        });
    }
    answers.extend(asks.join_all().await);
    let mut told: Vec<_> = members.into_iter().map(|member| (member, None)).collect();
    answers.into_iter().for_each(|(index, answer)| told[index].1 = answer);
    told
}
