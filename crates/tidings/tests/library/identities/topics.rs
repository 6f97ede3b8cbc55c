//! The policy for topics, and the identities of senders.

use tidings::internal::unix_ms;
use tidings::messaging::{MessagingError, MissedReason};
use tidings_test_support::PATIENCE;
use tidings_test_support::polling::eventually;
use tokio::time::timeout;

use super::fixture::{TestAuthority, assert_says, offer, together};
use crate::messaging::next_text;

#[tokio::test]
async fn a_service_has_its_own_topics_until_a_rule_names_others_and_receivers_know_its_identity() {
    let ca = TestAuthority::new();
    let agent = ca.member("agent/a", &[]).await;
    let web = ca.member("service/web", &[&agent]).await;
    together(&[&agent, &web]).await;
    let (mut own, mut cache) = (agent.subscribe("web/events").unwrap(), agent.subscribe("cache").unwrap());
    agent.answer("web", |query| async move { Ok(query.asker.identity.as_deref().unwrap().to_owned()) }).unwrap().keep();

    web.publish("web/events", "a").await.unwrap();
    let message = timeout(PATIENCE, own.next()).await.unwrap().unwrap().unwrap();
    assert_eq!(message.sender.identity.as_deref(), Some("service/web"));
    let answer = web.query("web", "").to_member("a").await.unwrap().next().await.unwrap();
    assert_eq!((answer.identity.as_deref(), answer.result), (Some("agent/a"), Ok("service/web".into())));
    assert_says(web.publish("cache", "").await.unwrap_err(), r#"identities = ["service/web"] and topics = ["cache"]"#);
    assert!(matches!(web.query("cache", "").await, Err(MessagingError::Forbidden(_))));
    agent.publish("cache", "of the agent").await.unwrap();
    assert_eq!(next_text(&mut cache).await.unwrap(), "of the agent");

    let rules = ca.sign("operator/ann", &agent, |rules| rules.policy.allow[0].add_topics(&["cache".to_owned()]));
    assert_eq!(agent.seam().apply_rules(rules).await, Ok(true));
    eventually("the service has the policy", async || web.publish("cache", "of web").await.is_ok()).await;
    assert_eq!(next_text(&mut cache).await.unwrap(), "of web");
    assert!(web.publish("web/events", "").await.is_err());

    // Its end concerns only the subscribers of its topics.
    drop(web);
    let notice = timeout(3 * PATIENCE, cache.next()).await.unwrap().unwrap().unwrap_err();
    assert_eq!((notice.reason, own.try_next()), (MissedReason::SenderLost, None));
}

#[tokio::test]
async fn a_revoked_sender_is_heard_again_with_a_new_certificate() {
    let ca = TestAuthority::new();
    let agent = ca.member("agent/a", &[]).await;
    let web = ca.member("service/web", &[&agent]).await;
    offer(&web, &[&agent]).await;
    let mut events = agent.subscribe("web").unwrap();
    web.publish("web", "before").await.unwrap();
    assert_eq!(next_text(&mut events).await.unwrap(), "before");

    ca.revoke("service/web", &agent).await;
    // A revocation covers the certificates of its own second.
    let revoked_at = unix_ms() / 1_000;
    eventually("the next second begins", async || unix_ms() / 1_000 > revoked_at).await;
    ca.issue("service/web");
    agent.discover("web", PATIENCE).await.unwrap();
    web.publish("web", "after").await.unwrap();
    let next_message = async {
        loop {
            if let Ok(text) = next_text(&mut events).await {
                return text;
            }
        }
    };
    assert_eq!(timeout(PATIENCE, next_message).await.unwrap(), "after");
}
