//! The core's checks of rules and certificates, with the simulator's authority.

use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::SliceRandom;
use tidings_core::identity::{CertificateError, RULES_KEPT_MAX, RuleBook, RulesError, SignedRules};

use super::*;

const NOW: u64 = 10_000;

fn name(identity: &str) -> IdentityName {
    IdentityName::new(CLUSTER, identity)
}

fn revoking(identity: &str, at: u64) -> ClusterRules {
    ClusterRules { revoked: [(name(identity), at)].into(), signed_at_ms: at * 1_000, ..ClusterRules::default() }
}

fn book_of(all: &[SignedRules]) -> Result<RuleBook, RulesError> {
    let mut book = RuleBook::new(CLUSTER, &[RuleBook::DEFAULT_OPERATORS]);
    let trusted = certificate("agent/any").authorities();
    all.iter().try_for_each(|rules| book.add(rules.clone(), &trusted, NOW).map(drop))?;
    Ok(book)
}

#[test]
fn rules_merge_alike_in_any_order() {
    let (ann, mut rng) = (certificate("operator/ann"), Xoshiro256PlusPlus::seed_from_u64(1));
    for _ in 0..20 {
        let mut draw = |number: usize| {
            let mut rules = revoking(&format!("service/{}", number % 3), rng.random_range(1..5));
            rules.policy_at_ms = rng.random_range(1..4);
            rules.policy.allow[0].services = vec![number.to_string()];
            ann.sign_rules(&rules)
        };
        let mut all: Vec<_> = (0..RULES_KEPT_MAX).map(&mut draw).collect();
        let one = book_of(&all).unwrap();
        all.shuffle(&mut rng);
        let other = book_of(&all).unwrap();
        assert_eq!((one.hash(), one.access().rules()), (other.hash(), other.access().rules()));
        assert_eq!(one.access().rules().revoked.len(), 3);
    }
}

#[test]
fn only_a_trusted_operator_that_is_not_revoked_signs_rules() {
    let (ann, bob, rules) = (certificate("operator/ann"), certificate("operator/bob"), revoking("service/db", NOW));
    let error = |all: &[SignedRules]| book_of(all).unwrap_err();
    assert_eq!(error(&[certificate("agent/a").sign_rules(&rules)]), RulesError::NoOperator(name("agent/a")));
    let stranger = SimulatedAuthority::named("other", CLUSTER).issue("operator/ann", ALWAYS);
    assert_eq!(error(&[stranger.sign_rules(&rules)]), CertificateError::UnknownAuthority.into());
    let real = ann.sign_rules(&rules);
    let changed = SignedRules { json: real.json.replace("db", "web"), ..real };
    assert_eq!(error(&[changed]), CertificateError::WrongSignature.into());
    let against_bob = ann.sign_rules(&revoking("operator/bob", 1));
    assert_eq!(error(&[against_bob, bob.sign_rules(&rules)]), RulesError::Revoked(name("operator/bob")));
}

#[test]
fn rules_outlast_their_certificate_but_cannot_be_dated_after_it_or_in_the_future() {
    let brief = SimulatedAuthority::of(CLUSTER).issue("operator/ann", 1_000..2_000);
    let error = |at| book_of(&[brief.sign_rules(&revoking("service/web", at))]).err();
    assert_eq!(error(2_000), None);
    assert_eq!(error(2_001), Some(CertificateError::Expired(1).into()));
    assert_eq!(error(NOW + 301), Some(RulesError::InFuture));
}

#[test]
fn a_certificate_is_valid_from_five_minutes_before_its_beginning_until_its_end() {
    let web = SimulatedAuthority::of(CLUSTER).issue("service/web", 1_000..2_000);
    let errors = [699, 700, 2_000, 2_001].map(|at| web.authorities().verify(&web.attest(b"").chain, at).err());
    assert_eq!(errors, [Some(CertificateError::NotYetValid(301)), None, None, Some(CertificateError::Expired(1))]);
}
