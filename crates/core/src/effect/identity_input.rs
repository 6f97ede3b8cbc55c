//! The inputs that only a node with an identity acts on.

use std::hash::{Hash, Hasher};

use crate::identity::{Attestation, Authorities, SignedRules};

/// Something that happens to the identity of a node, or to its rules.
#[derive(Clone, Debug)]
pub enum IdentityInput {
    /// The wall clock shows this many seconds since 1970. Give this now and then, because that clock may be set.
    WallClock(u64),
    /// The member has a new certificate, or new authorities. The result is in
    /// [`IdentityOutput::renewal`](crate::node::IdentityOutput::renewal).
    Renew(Attestation, Authorities),
    /// An operator has signed these rules. The result is in
    /// [`IdentityOutput::rules`](crate::node::IdentityOutput::rules).
    ApplyRules(SignedRules),
    /// Ask the members that are not known to have this member's rules. The question announces the rules too.
    SurveyRules,
}

/// Signatures are left out, because they need not be the same in two runs with the same seed.
impl Hash for IdentityInput {
    fn hash<H: Hasher>(&self, state: &mut H) {
        std::mem::discriminant(self).hash(state);
        match self {
            Self::WallClock(unix_s) => unix_s.hash(state),
            Self::ApplyRules(rules) => rules.json.hash(state),
            Self::Renew(..) | Self::SurveyRules => {}
        }
    }
}
