//! A member that is too old is refused in both directions, with a key and with identities.

use tidings::{Builder, Registry};
use tidings_core::node::Tuning;
use tidings_core::wire::WIRE_REQUIRED;
use tidings_test_support::members::builder;

use super::fixture::{TestAuthority, key, start, start_error};

fn too_old(builder: Builder) -> Builder {
    let mut tuning = Tuning::default();
    tuning.wire_newest = WIRE_REQUIRED - 1;
    builder.core_tuning(tuning)
}

async fn assert_both_are_refused(member: impl Fn(&str, &[&Registry]) -> Builder) {
    let old_seed = start(too_old(member("agent/a", &[]))).await;
    let new_seed = start(member("agent/b", &[])).await;
    let (of_new, of_old) = tokio::join!(
        start_error(member("agent/c", &[&old_seed])),
        start_error(too_old(member("agent/d", &[&new_seed])))
    );
    assert!(of_new.contains("too old") && of_new.contains("upgrade-notes.md"), "{of_new}");
    assert!(of_old.contains("speaks wire versions (4, 4), we speak (1, 3)"), "{of_old}");
    assert_eq!((old_seed.members().len(), new_seed.members().len()), (1, 1));
}

#[tokio::test]
async fn a_start_with_a_key_fails_and_says_which_side_is_too_old() {
    assert_both_are_refused(|identity, others| builder(&identity.replace('/', "-"), others).key(key(1))).await;
}

#[tokio::test]
async fn a_start_with_identities_fails_and_says_which_side_is_too_old() {
    let ca = TestAuthority::new();
    assert_both_are_refused(|identity, others| ca.builder(identity, others)).await;
}
