//! An authority, and members with its certificates.

use std::path::PathBuf;
use std::time::Duration;

use tempfile::TempDir;
use tidings::internal::{IdentityFiles, authority, unix_ms};
use tidings::registry::ClusterKey;
use tidings::{Builder, Instance, JoinPolicy, MemberState, Registry};
use tidings_core::identity::{ClusterRules, IdentityName, SignedRules};
use tidings_test_support::members::{builder, soon};
use tidings_test_support::polling::eventually;
use tidings_test_support::{PATIENCE, cluster};

pub(super) struct TestAuthority(TempDir);

impl TestAuthority {
    pub(super) fn new() -> Self {
        let new = Self(tempfile::tempdir().unwrap());
        authority::init(cluster(), new.path("ca")).unwrap();
        new
    }

    /// The folder of an identity has that identity's name.
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(super) fn issue_for(&self, identity: &str, valid_for: Duration) -> PathBuf {
        authority::issue(identity, self.path("ca"), self.path(identity), valid_for).unwrap();
        self.path(identity)
    }

    pub(super) fn issue(&self, identity: &str) -> PathBuf {
        self.issue_for(identity, Duration::from_secs(3_600))
    }

    /// A member with the name of its identity. It gets a certificate unless it has one.
    pub(super) fn builder(&self, identity: &str, others: &[&Registry]) -> Builder {
        if !self.path(identity).exists() {
            self.issue(identity);
        }
        builder(identity.rsplit('/').next().unwrap(), others).identity(self.path(identity))
    }

    pub(super) async fn member(&self, identity: &str, others: &[&Registry]) -> Registry {
        start(self.builder(identity, others)).await
    }

    /// Changes the rules that a member knows, and signs them.
    pub(super) fn sign(&self, signer: &str, at: &Registry, change: impl FnOnce(&mut ClusterRules)) -> SignedRules {
        let files = IdentityFiles::read(self.issue(signer), cluster()).unwrap();
        let mut rules = at.seam().identity_state().unwrap().rules.access().rules().clone();
        rules.signed_at_ms = unix_ms().max(rules.signed_at_ms + 1);
        rules.policy_at_ms = rules.signed_at_ms;
        change(&mut rules);
        let json = serde_json::to_string(&rules).unwrap();
        SignedRules { attestation: files.attest(&SignedRules::message_to_attest(cluster(), &json)).unwrap(), json }
    }

    pub(super) async fn revoke(&self, identity: &str, at: &Registry) {
        let revocation = (IdentityName::new(cluster(), identity), unix_ms() / 1_000);
        let rules = self.sign("operator/ann", at, |rules| rules.revoked.extend([revocation]));
        assert_eq!(at.seam().apply_rules(rules).await, Ok(true));
    }
}

pub(super) fn key(byte: u8) -> ClusterKey {
    ClusterKey::new([byte; 32])
}

pub(super) async fn start(builder: Builder) -> Registry {
    soon(builder.start()).await.unwrap()
}

/// The error of a start that waits long enough to examine its seeds.
pub(super) async fn start_error(builder: Builder) -> String {
    builder.join_policy(JoinPolicy::Require(Duration::from_secs(4))).start().await.unwrap_err().to_string()
}

pub(super) fn instance(service: &str) -> Instance {
    Instance::new(service, "127.0.0.1:8080").unwrap().with_id(service)
}

/// Registers the service with the member's name, and waits until the others have it.
pub(super) async fn offer(member: &Registry, others: &[&Registry]) {
    member.register(instance(member.name())).await.unwrap().keep();
    for other in others {
        other.discover(member.name(), PATIENCE).await.unwrap();
    }
}

/// Waits until each member reaches all others, and has asked them over a stream.
pub(super) async fn together(members: &[&Registry]) {
    for (member, other) in members.iter().flat_map(|member| members.iter().map(move |other| (member, other))) {
        eventually(&format!("{} reaches {}", member.name(), other.name()), async || {
            member.members().iter().any(|one| one.peer == other.peer() && one.state == MemberState::Reachable)
                && (member.id() == other.id() || member.seam().stats_of(other.id(), true).await.is_ok())
        })
        .await;
    }
}

#[track_caller]
pub(super) fn assert_says(text: impl ToString, part: &str) {
    let text = text.to_string();
    assert!(text.contains(part), "{part:?} is not in: {text}");
}
