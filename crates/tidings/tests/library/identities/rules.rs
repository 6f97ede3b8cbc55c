//! The policy and revocations.

use tidings::internal::Keyring;
use tidings::registry::RegisterError;
use tidings::{JoinPolicy, MemberState};
use tidings_core::identity::{IdentityRight, PolicyRule};
use tidings_test_support::PATIENCE;
use tidings_test_support::polling::eventually;

use super::fixture::{TestAuthority, assert_says, instance, key, offer, start, start_error, together};

#[tokio::test]
async fn a_foreign_service_name_fails_at_once_with_the_missing_rule() {
    let ca = TestAuthority::new();
    let web = ca.member("service/web", &[]).await;
    let refused = web.register(instance("payments")).await.unwrap_err();
    assert!(matches!(refused, RegisterError::Refused(_)));
    assert_says(refused, r#"identities = ["service/web"] and services = ["payments"]"#);
    assert!(web.seam().check_instance(&instance("payments").into()).is_err());

    let own = web.register(instance("web")).await.unwrap();
    assert_says(own.update(|own| own.service = "stock".into()).await.unwrap_err(), r#"services = ["stock"]"#);
    assert!(web.lookup("web").is_ok());
    assert_says(web.forget(web.id()).await.unwrap_err(), r#"rights = ["change"]"#);
    assert_says(web.force_forget(web.id()).await.unwrap_err(), r#"rights = ["change"]"#);
}

#[tokio::test]
async fn a_policy_of_an_operator_spreads_and_decides_what_is_shown() {
    let ca = TestAuthority::new();
    let agent = ca.member("agent/a", &[]).await;
    let web = ca.member("service/web", &[&agent]).await;
    let rule = PolicyRule {
        identities: vec!["service/web".into()],
        services: vec!["cart".into()],
        namespaces: None,
        rights: vec![IdentityRight::Change],
    };
    let allow = |signer| ca.sign(signer, &agent, |rules| rules.policy.allow.push(rule.clone()));
    assert_says(agent.seam().apply_rules(allow("agent/b")).await.unwrap_err(), "agent/b is no operator");
    assert_eq!(agent.seam().apply_rules(allow("operator/ann")).await, Ok(true));
    eventually("web knows the policy", async || web.seam().check_own_right(IdentityRight::Change).is_ok()).await;
    let _cart = web.register(instance("cart")).await.unwrap();
    agent.discover("cart", PATIENCE).await.unwrap();
    assert!(agent.seam().has_right(web.id(), IdentityRight::Change));

    agent.seam().apply_rules(ca.sign("operator/ann", &agent, |rules| drop(rules.policy.allow.pop()))).await.unwrap();
    assert!(agent.lookup("cart").is_err());
    assert!(!agent.seam().has_right(web.id(), IdentityRight::Change));
}

#[tokio::test]
async fn a_revoked_identity_is_out_until_it_gets_a_new_certificate() {
    let ca = TestAuthority::new();
    let agent = ca.member("agent/a", &[]).await;
    let payments = ca.member("service/payments", &[&agent]).await;
    let web = ca.member("service/web", &[&agent]).await;
    offer(&web, &[&agent, &payments]).await;
    together(&[&agent, &payments, &web]).await;

    ca.revoke("service/web", &agent).await;
    assert!(agent.lookup("web").is_err());
    assert!(web.seam().stats_of(agent.id(), true).await.is_err(), "its open connection is closed");
    eventually("web is gone everywhere", async || payments.lookup("web").is_err()).await;
    offer(&payments, &[&agent]).await;
    assert_says(start_error(ca.builder("service/web", &[&payments])).await, "an operator has revoked");
    assert!(web.lookup("payments").is_err(), "it reads no new gossip");
    assert_says(agent.metrics().await.unwrap(), r#"tidings_identity_refusals_total{check="revocation"}"#);

    ca.issue("service/web");
    agent.discover("web", PATIENCE).await.unwrap();
    together(&[&agent, &payments, &web]).await;
}

#[tokio::test]
async fn a_member_that_was_away_keeps_its_id_and_learns_of_a_revocation() {
    let ca = TestAuthority::new();
    let agent = ca.member("agent/a", &[]).await;
    let web = ca.member("service/web", &[&agent]).await;
    let builder = ca.builder("agent/away", &[&agent]).data_dir(ca.path("data"));
    let away = start(builder.clone()).await;
    offer(&web, &[&agent, &away]).await;
    offer(&away, &[&agent]).await;
    away.leave().await.unwrap();
    ca.revoke("service/web", &agent).await;

    let back = start(builder).await;
    assert_eq!(back.id(), away.id());
    let revoked = web.seam().certificate_of(web.id()).unwrap();
    eventually("it knows", async || back.seam().identity_state().unwrap().rules.access().is_revoked(&revoked)).await;
    eventually("web is gone", async || back.lookup("web").is_err()).await;
    together(&[&agent, &back]).await;
}

#[tokio::test]
async fn rules_outlast_a_crash_of_all_members() {
    let ca = TestAuthority::new();
    let web = ca.builder("service/web", &[]).data_dir(ca.path("copy"));
    let agent = start(ca.builder("agent/a", &[]).data_dir(ca.path("data"))).await;
    ca.revoke("service/web", &agent).await;
    std::fs::create_dir(ca.path("copy")).unwrap();
    std::fs::copy(ca.path("data/rules.jsonl"), ca.path("copy/rules.jsonl")).unwrap();
    assert_says(start_error(web).await, "an operator has revoked the certificate");
}

#[tokio::test]
async fn a_copied_data_directory_gives_a_new_id_that_lasts() {
    let ca = TestAuthority::new();
    let first = start(ca.builder("service/web", &[]).data_dir(ca.path("data"))).await;
    let saved = || std::fs::read_to_string(ca.path("data/member.jsonl")).unwrap();
    eventually("its address is saved", async || saved().contains(&first.local_addr().to_string())).await;
    std::fs::create_dir(ca.path("copy")).unwrap();
    std::fs::write(ca.path("copy/member.jsonl"), saved()).unwrap();

    let builder = ca.builder("service/web", &[]).data_dir(ca.path("copy")).join_policy(JoinPolicy::Background);
    let copy = start(builder.clone()).await;
    assert_ne!(copy.id(), first.id());
    copy.leave().await.unwrap();
    assert_eq!(start(builder).await.id(), copy.id());
}

#[tokio::test]
async fn keys_go_only_to_and_from_identities_with_that_right() {
    let ca = TestAuthority::new();
    let ann = start(ca.builder("operator/ann", &[]).key(key(1))).await;
    let bob = start(ca.builder("operator/bob", &[&ann]).key(key(1))).await;
    let web = start(ca.builder("service/web", &[&ann]).key(key(1))).await;
    together(&[&ann, &bob, &web]).await;
    assert_says(web.add_key(key(3)).await.unwrap_err(), r#"rights = ["keys"]"#);

    let status = ann.add_key(key(2)).await.unwrap();
    assert_eq!(status.lacking(key(2).id()).map(|member| member.id).collect::<Vec<_>>(), [web.id()]);
    assert!(web.keys().await.unwrap().members.iter().all(|member| member.keys.is_err()));
    assert_eq!(*web.seam().keyring().borrow(), Keyring::new(key(1)).ok());
}

#[tokio::test]
async fn an_explanation_names_the_identity_behind_a_report() {
    let ca = TestAuthority::new();
    let a = ca.member("agent/a", &[]).await;
    let b = ca.member("agent/b", &[&a]).await;
    let web = ca.member("service/web", &[&a]).await;
    together(&[&a, &b, &web]).await;
    let id = web.id();
    drop(web);
    eventually("the crash is explained", async || {
        let found = a.seam().explain_locally(id).await.unwrap().unwrap();
        found.member.state == MemberState::Unreachable && found.reason.is_some_and(|why| why.contains(" (agent/"))
    })
    .await;
}
