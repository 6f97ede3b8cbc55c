//! Waits until members have the same records.

use std::pin::pin;
use std::time::Duration;

use crate::driver::{DriverCommand, DriverHandle};
use tidings_core::node::Agreement;
use tidings_core::view::StopReason;

/// Longest time until the other members are asked again whether they have the same records as this one.
const SURVEY_EVERY: Duration = Duration::from_millis(100);

/// After an answer, this time passes until the members that agree are counted again. Other answers tend to arrive
/// within this time.
const SURVEY_AFTER_ANSWER: Duration = Duration::from_millis(10);

/// How long [`Registry::agreement`](super::Registry::agreement) waits for the answers of other members.
pub(super) const SURVEY_WAIT: Duration = Duration::from_millis(250);

/// See [`Registry::wait_for_agreement`](super::Registry::wait_for_agreement).
pub(super) async fn wait_for_agreement(
    driver: &DriverHandle,
    min: f64,
    within: Duration,
) -> Result<Agreement, StopReason> {
    let mut is_over = pin!(driver.sleep(within));
    loop {
        let mut surveyed = pin!(driver.shared().survey_answered.notified());
        // The listener is registered before the members are asked, so that no answer is missed.
        surveyed.as_mut().enable();
        let agreement = driver.request(DriverCommand::Survey).await?;
        if agreement.share() >= min {
            return Ok(agreement);
        }
        let answered = async {
            surveyed.await;
            driver.sleep(SURVEY_AFTER_ANSWER).await
        };
        tokio::select! {
            biased;
            over = &mut is_over => return over.map(|()| agreement),
            next = answered => next?,
            next = driver.sleep(SURVEY_EVERY) => next?,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::fixture::{PATIENCE, member, soon, web};

    #[tokio::test]
    async fn members_that_know_the_same_agree_and_one_that_is_alone_agrees_with_itself() {
        let a = member("a", &[]).await;
        assert_eq!(soon(a.agreement()).await, Ok(Agreement { members: 1, agreeing: 1 }));
        let b = member("b", &[&a]).await;
        let _c = member("c", &[&a]).await;
        let _web = soon(b.register(web(80))).await.unwrap();
        let agreement = soon(b.wait_for_agreement(1.0, PATIENCE)).await.unwrap();
        assert_eq!((agreement.members, agreement.share()), (3, 1.0));
        let waiting = b.clone();
        let stopped = tokio::spawn(async move { waiting.wait_for_agreement(1.1, PATIENCE).await });
        soon(b.leave()).await.unwrap();
        assert_eq!(soon(stopped).await.unwrap(), Err(StopReason::Left));
    }
}
