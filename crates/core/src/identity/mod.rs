//! Identities: certificates, the keys of one start, signatures, the policy and revocations. `docs/design/identity.md`
//! has the design. Nothing here reads a clock or draws random bytes, so the simulator runs the same checks.

mod access;
mod certificate;
mod check;
pub(crate) mod credentials;
mod keys;
mod name;
mod oddities;
pub(crate) mod pair;
mod policy;
pub(crate) mod proof;
pub mod replay_window;
mod rule_book;
mod rules;

pub(crate) use access::Permissions;
pub use access::{AccessRules, Forbidden, InstancePolicy};
pub(crate) use certificate::RootCertificate;
pub use certificate::{Attestation, Authorities, CHAIN_BYTES_MAX, CLOCK_SKEW_MAX, CertificateError, Certified};
pub use check::{IdentityCheck, IdentityMode, IdentityNotice, RulesSignature};
pub use credentials::MEMBERS_PER_IDENTITY_MAX;
pub use keys::StartKeys;
pub(crate) use keys::{PublicKeys, Purpose, Signature};
pub use name::{IDENTITY_BYTES_MAX, IdentityName, matches_pattern};
pub use oddities::oddities_of;
pub use pair::is_private_datagram;
pub use policy::{IdentityPolicy, IdentityRight, PolicyRule};
pub use rule_book::RuleBook;
pub use rules::{ClusterRules, RULES_BYTES_MAX, RULES_KEPT_MAX, RulesError, SignedRules};
