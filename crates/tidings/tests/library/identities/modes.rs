//! Which members work together, and what the others are told.

use std::time::Duration;

use tidings::identity::IdentityMode::{Refuse, Report, Sign};
use tidings::registry::{JoinPolicy, StartError};
use tidings::{Builder, Registry};
use tidings_test_support::PATIENCE;
use tidings_test_support::members::builder;
use tidings_test_support::polling::eventually;

use super::fixture::{TestAuthority, assert_says, instance, key, offer, start, start_error, together};

#[tokio::test]
async fn members_join_without_a_key_and_know_each_others_identities() {
    let ca = TestAuthority::new();
    let payments = ca.member("service/payments", &[]).await;
    offer(&payments, &[]).await;
    let web = ca.member("service/web", &[&payments]).await;
    assert!(web.lookup("payments").is_ok());
    assert_eq!(web.identity_of(payments.id()).as_deref(), Some("service/payments"));
    assert_eq!(web.identity_of(web.id()).as_deref(), Some("service/web"));
    offer(&web, &[&payments]).await;
    web.leave().await.unwrap();
    eventually("web has left", async || payments.lookup("web").is_err()).await;
}

/// The steps from only a key to only an identity.
fn at_step(step: usize, ca: &TestAuthority, name: &str, others: &[&Registry]) -> Builder {
    let with_identity = ca.builder(&format!("service/{name}"), others);
    match step {
        0 => builder(name, others).key(key(1)),
        1..=3 => with_identity.key(key(1)).identity_mode([Sign, Report, Refuse][step - 1]),
        _ => with_identity,
    }
}

#[tokio::test]
async fn a_cluster_turns_identities_on_and_drops_its_key_one_member_at_a_time() {
    let ca = TestAuthority::new();
    let mut members: Vec<Registry> = Vec::new();
    for (step, name) in (0..=4).flat_map(|step| ["a", "b", "c"].map(|name| (step, name))) {
        let mut builder = at_step(step, &ca, name, &Vec::from_iter(members.last())).data_dir(ca.path(name));
        if step > 0 {
            let old = members.remove(0);
            old.leave().await.unwrap();
            builder = builder.bind(old.local_addr());
        }
        let new = start(builder).await;
        for other in &members {
            assert!(new.lookup(other.name()).is_ok(), "{name} lacks {} at step {step}", other.name());
        }
        offer(&new, &Vec::from_iter(&members)).await;
        members.push(new);
        together(&Vec::from_iter(&members)).await;
    }
}

#[tokio::test]
async fn a_member_joins_one_of_the_next_step_and_connects_to_it() {
    let pair = async |step| {
        let ca = TestAuthority::new();
        let ahead = start(at_step(step + 1, &ca, "a", &[])).await;
        let behind = start(at_step(step, &ca, "b", &[&ahead])).await;
        offer(&behind, &[&ahead]).await;
        for member in [&ahead, &behind] {
            eventually("connected", async || {
                member.seam().member_stats().await.unwrap().driver.neighbours_connected == 1
            })
            .await;
        }
        (ahead, behind)
    };
    tokio::join!(pair(0), pair(1), pair(2), pair(3));
}

#[tokio::test]
async fn a_wrong_authority_and_a_foreign_name_are_only_reported_before_the_mode_refuse() {
    let (ca, wrong) = (TestAuthority::new(), TestAuthority::new());
    let agent = start(ca.builder("agent/a", &[]).key(key(1)).identity_mode(Report)).await;
    let web = start(wrong.builder("service/web", &[&agent]).key(key(1)).identity_mode(Sign)).await;
    let _payments = web.register(instance("payments")).await.unwrap();
    agent.discover("payments", PATIENCE).await.unwrap();
    together(&[&agent, &web]).await;
    let is_counted = async || agent.metrics().await.unwrap().contains("tidings_identity_offending_members 1");
    eventually("web is counted", is_counted).await;
}

#[tokio::test]
async fn a_refused_member_says_why() {
    let (ca, other) = (TestAuthority::new(), TestAuthority::new());
    let strict = ca.member("agent/a", &[]).await;
    let with_key = start(ca.builder("agent/b", &[]).key(key(1))).await;
    let only_key = start(builder("c", &[]).key(key(1))).await;
    let both = [&ca, &other].map(|one| std::fs::read(one.path("ca/ca.crt")).unwrap()).concat();
    std::fs::write(other.issue("service/trusting").join("ca.crt"), both).unwrap();
    let says = async |builder, part| assert_says(start_error(builder).await, part);
    tokio::join!(
        says(builder("d", &[&strict]), "takes only members with an identity"),
        says(builder("e", &[&strict]).key(key(1)), "takes only members with an identity"),
        says(builder("f", &[&with_key]).key(key(1)), "takes only members with an identity"),
        says(ca.builder("service/web", &[&only_key]), "has no identity"),
        says(other.builder("service/web", &[&strict]), "an authority that this member does not trust"),
        says(other.builder("service/trusting", &[&strict]), "does not trust the authority of this member"),
    );
    assert_eq!((strict.members().len(), with_key.members().len()), (1, 1));
}

/// Over several seconds, refused handshakes bring as many bytes as a slow transfer of records does.
#[tokio::test]
async fn a_refused_start_ends_at_its_timeout() {
    let ca = TestAuthority::new();
    let strict = ca.member("agent/a", &[]).await;
    let other = TestAuthority::new();
    let both = [&ca, &other].map(|one| std::fs::read(one.path("ca/ca.crt")).unwrap()).concat();
    std::fs::write(other.issue("service/trusting").join("ca.crt"), both).unwrap();
    let wait = Duration::from_secs(9);
    let start = other.builder("service/trusting", &[&strict]).join_policy(JoinPolicy::Require(wait)).start();
    let error = tokio::time::timeout(wait * 3, start).await.expect("the start ends").unwrap_err().to_string();
    assert!(!error.contains("of records had arrived"), "{error}");
    assert_says(error, "does not trust the authority of this member");
}

#[test]
fn settings_that_do_not_fit_an_identity_fail_the_start() {
    let ca = TestAuthority::new();
    let web = || ca.builder("service/web", &[]);
    let outside = || web().bind("192.0.2.1:7900".parse().unwrap());
    outside().check().unwrap();
    assert!(matches!(outside().identity_mode(Report).check(), Err(StartError::NotLoopback { .. })));
    assert_says(web().record(ca.path("recording"), 1 << 20).check().unwrap_err(), "leave out --record");
    assert_says(builder("a", &[]).identity_mode(Refuse).check().unwrap_err(), "need an identity");
}
