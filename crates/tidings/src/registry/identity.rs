//! Gives a member an identity, and reads the identities and rights of members.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use super::{Builder, Registry, Status};
use crate::driver::DriverCommand;
use crate::identity::{ApplyRulesError, IdentityMode, IdentityState, MemberIdentity};
use crate::registry::seam::AgentSeam;
use tidings_core::identity::{Certified, Forbidden, IdentityRight, InstancePolicy, SignedRules};
use tidings_core::membership::NodeId;
use tidings_core::records::Instance;
use tidings_core::sorted_map::SortedMap;
use tidings_core::view::StopReason;

/// How often [`AgentSeam::members_with_rules`] asks the members that may lack the rules, and the wait after each time.
const RULES_SURVEYS: usize = 10;
const RULES_SURVEY_EVERY: Duration = Duration::from_millis(40);

impl Builder {
    /// Gives the member the identity in this folder, which has `tls.crt`, `tls.key` and `ca.crt`, as `tidings ca issue`
    /// and cert-manager write them. The member then needs no cluster key, and can register only what the policy allows
    /// its identity. It takes renewed files within about a second.
    pub fn identity(mut self, dir: impl Into<PathBuf>) -> Self {
        self.identity.dir = Some(dir.into());
        self
    }

    /// What a member with an [identity](Self::identity) does about members without one; default
    /// [`IdentityMode::Refuse`]. The other modes turn identities on in a running cluster, and still need its key.
    pub fn identity_mode(mut self, mode: IdentityMode) -> Self {
        self.identity.mode = Some(mode);
        self
    }

    /// The identities that may do everything, also apply a policy and revoke; default `operator/*`. All members need
    /// the same patterns.
    pub fn identity_operators(mut self, patterns: impl IntoIterator<Item: Into<String>>) -> Self {
        self.identity.operators = Some(patterns.into_iter().map(Into::into).collect());
        self
    }

    /// Lets a member without saved rules become ready although it cannot verify those of its join target; default
    /// `false`. It then has the default policy and knows no revocation, until an operator signs the rules again.
    pub fn allow_default_policy(mut self, allow: bool) -> Self {
        self.identity.allows_default_policy = allow;
        self
    }
}

/// # Identities
impl Registry {
    /// The identity that a member has proved, such as `service/web`; also that of this member. `None` if either of the
    /// two has no [identity](Builder::identity).
    pub fn identity_of(&self, member: NodeId) -> Option<String> {
        self.seam().certificate_of(member).map(|certified| certified.identity.to_string())
    }
}

/// # Identities
///
/// Unless the member is in the mode `refuse`, each check passes.
impl<'a> AgentSeam<'a> {
    /// `None` if this member has no identity.
    pub fn identity_state(self) -> Option<Arc<IdentityState>> {
        self.identity().map(MemberIdentity::state)
    }

    /// The identity of a member, if this one takes no record from it without proof.
    pub fn proven_identity(self, member: NodeId) -> Option<String> {
        self.identity().filter(|own| own.is_strict()).and_then(|_| self.0.identity_of(member))
    }

    /// The certificate of a member. The renewal of another member shows here after about a second.
    pub fn certificate_of(self, member: NodeId) -> Option<Certified> {
        let identity = self.identity()?;
        if member == self.id() { Some(identity.state().own.clone()) } else { identity.certificate_of(member) }
    }

    /// Whether what a member does with this right takes effect here.
    pub fn has_right(self, member: NodeId, right: IdentityRight) -> bool {
        let Some(own) = self.identity().filter(|own| own.is_strict()) else { return true };
        let certified = self.certificate_of(member).filter(|certified| !own.is_revoked(certified));
        certified.is_some_and(|certified| own.check_right(&certified.identity, right).is_ok())
    }

    /// Checks that this member has a right.
    ///
    /// # Errors
    /// The error names the rule that is missing.
    pub fn check_own_right(self, right: IdentityRight) -> Result<(), Forbidden> {
        self.identity().map_or(Ok(()), |own| own.check_right(&own.state().own.identity, right))
    }

    /// Checks that this member may publish an instance. Before its join it may not know the policy, and takes all.
    ///
    /// # Errors
    /// The error names the rule that is missing.
    pub fn check_instance(self, instance: &Arc<Instance>) -> Result<(), Forbidden> {
        self.instance_policy().map_or(Ok(()), |policy| policy.check(instance))
    }

    /// The rules of [`check_instance`](Self::check_instance); `None` if it takes all instances.
    pub fn instance_policy(self) -> Option<InstancePolicy> {
        let has_joined = || self.status() == Status::Ready && !self.reader().is_alone();
        let state = self.identity().filter(|own| own.is_strict() && has_joined()).map(MemberIdentity::state);
        state.map(|state| InstancePolicy {
            identity: state.own.identity.clone(),
            rules: Arc::clone(state.rules.access()),
        })
    }

    /// Takes rules that an operator has signed, spreads them, and saves them if there is a data directory. Returns
    /// whether they were news.
    ///
    /// # Errors
    /// See [`ApplyRulesError`].
    pub async fn apply_rules(self, rules: SignedRules) -> Result<bool, ApplyRulesError> {
        self.identity().ok_or(ApplyRulesError::NoIdentity)?;
        let is_news = self.driver().request(|done| DriverCommand::ApplyRules(rules, done)).await??;
        self.driver().request(DriverCommand::ConfirmRules).await?.map_err(ApplyRulesError::NotSaved)?;
        Ok(is_news)
    }

    /// Whether each other member with an identity has the rules of this one. Asks those that may lack them.
    ///
    /// # Errors
    /// The member has stopped.
    pub async fn members_with_rules(self) -> Result<SortedMap<NodeId, bool>, StopReason> {
        let mut found = self.driver().request(DriverCommand::SurveyRules).await?;
        for _ in 0..RULES_SURVEYS {
            let members = self.members();
            if !members.iter().any(|one| one.state.is_present() && found.get(&one.peer.id) == Some(&false)) {
                break;
            }
            self.driver().sleep(RULES_SURVEY_EVERY).await?;
            found = self.driver().request(DriverCommand::SurveyRules).await?;
        }
        Ok(found)
    }

    /// Checks the identity that a stream has proved. In the mode `refuse`, every stream proves one.
    pub(crate) fn check_peer_right(self, peer: Option<&Certified>, right: IdentityRight) -> Result<(), Forbidden> {
        self.identity().zip(peer).map_or(Ok(()), |(own, peer)| own.check_right(&peer.identity, right))
    }

    fn identity(self) -> Option<&'a MemberIdentity> {
        self.0.driver().shared().identity.as_deref()
    }
}
