//! Decides what an identity may do under the present rules.

use std::sync::Arc;

use super::{Certified, ClusterRules, IdentityName, IdentityRight, PolicyRule};
use crate::messaging::TopicRights;
use crate::records::{Instance, PackedInstance};

/// Metadata with this prefix gives an instance its key, path, node or alias in other registries, and can make it
/// replace another instance. So it can change the answers for any service.
const RESERVED_PREFIX: &str = "tidings-";

/// What may follow [`RESERVED_PREFIX`] in any instance, because it concerns only that instance.
const HARMLESS_KEYS: [&str; 7] = ["weight-set", "drained", "stalled", "flapping", "lease-expired", "consul", "machine"];

/// Instances of this group say which applications provide an interface of Dubbo.
const MAPPING_GROUP: &str = "dubbo-mapping";

/// The rules in force, and who the operators are.
#[derive(Clone, Debug)]
pub struct AccessRules {
    pub(super) rules: ClusterRules,
    pub(super) operators: Arc<[String]>,
    /// The rules that were set aside. This member enforces their revocations, and ignores the rest.
    pub(super) aside: ClusterRules,
}

/// The policy does not allow an action. The message names the rule that is missing.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "the policy does not allow {identity} to {action}; it needs an [[allow]] with identities = [\"{identity}\"] and \
     {missing}"
)]
pub struct Forbidden {
    identity: IdentityName,
    action: String,
    missing: String,
}

/// What one identity may do.
#[derive(PartialEq, Debug)]
pub(crate) struct Permissions {
    identity: IdentityName,
    is_operator: bool,
    rules: Vec<PolicyRule>,
}

/// The rules that decide which instances one identity may publish.
#[derive(Clone, Debug)]
pub struct InstancePolicy {
    /// The identity.
    pub identity: IdentityName,
    /// The rules of its cluster.
    pub rules: Arc<AccessRules>,
}

impl InstancePolicy {
    /// Checks that the identity may publish an instance.
    ///
    /// # Errors
    /// The error names the rule that is missing.
    pub fn check(&self, instance: &Arc<Instance>) -> Result<(), Forbidden> {
        self.rules.check_instance(&self.identity, instance)
    }
}

impl AccessRules {
    /// The policy and the revocations.
    pub const fn rules(&self) -> &ClusterRules {
        &self.rules
    }

    /// Whether an identity may do everything, and sign rules.
    pub fn is_operator(&self, identity: &IdentityName) -> bool {
        self.operators.iter().any(|pattern| identity.matches(pattern))
    }

    /// Whether an operator has revoked this certificate.
    pub fn is_revoked(&self, certified: &Certified) -> bool {
        self.rules.revokes(certified) || self.aside.revokes(certified)
    }

    /// Checks that an identity has a right.
    ///
    /// # Errors
    /// It has not.
    pub fn check_right(&self, identity: &IdentityName, right: IdentityRight) -> Result<(), Forbidden> {
        self.permissions(identity).check_right(right)
    }

    /// Checks that an identity may publish an instance.
    ///
    /// # Errors
    /// It may not.
    pub fn check_instance(&self, identity: &IdentityName, instance: &Arc<Instance>) -> Result<(), Forbidden> {
        match instance.origin {
            Some(_) => self.check_right(identity, IdentityRight::Import),
            None => self.permissions(identity).check_instance(&Arc::clone(instance).into()),
        }
    }

    /// The topics that an identity may use. If none of its rules names topics, an agent has all, and any other identity
    /// has its own name.
    pub fn topics_of(&self, identity: &IdentityName) -> TopicRights {
        let Permissions { is_operator, rules, .. } = self.permissions(identity);
        let named: Vec<_> = rules.iter().filter_map(PolicyRule::topics).collect();
        match () {
            () if is_operator || (named.is_empty() && identity.matches("agent/*")) => TopicRights::All,
            () if named.is_empty() => TopicRights::Only([identity.own_name().to_owned()].into()),
            () => TopicRights::Only(named.concat().into()),
        }
    }

    /// Checks that an identity may publish and ask under a topic.
    ///
    /// # Errors
    /// It may not.
    pub fn check_topic(&self, identity: &IdentityName, topic: &str) -> Result<(), Forbidden> {
        if self.topics_of(identity).allows(topic) {
            return Ok(());
        }
        let action = format!("use the topic {topic:?}");
        let missing = format!("topics = [{topic:?}]");
        Err(Forbidden { identity: identity.clone(), action, missing })
    }

    pub(crate) fn permissions(&self, identity: &IdentityName) -> Permissions {
        let rules = self.rules.policy.allow.iter().filter(|rule| rule.is_for(identity));
        let rules = rules.map(|rule| rule.with_name_of(identity)).collect();
        Permissions { identity: identity.clone(), is_operator: self.is_operator(identity), rules }
    }
}

impl Permissions {
    pub(crate) fn check_right(&self, right: IdentityRight) -> Result<(), Forbidden> {
        let action = match right {
            _ if self.has_right(right) => return Ok(()),
            IdentityRight::Import => "import instances",
            IdentityRight::Change => "change the instances of others",
            IdentityRight::Keys => "change cluster keys",
        };
        Err(self.lacks_right(action.to_owned(), right))
    }

    pub(crate) fn check_instance(&self, instance: &PackedInstance) -> Result<(), Forbidden> {
        let names = instance.names();
        if !self.is_operator && !self.rules.iter().any(|rule| rule.allows_service(names.service, names.namespace)) {
            return Err(self.lacks_service(names.service, names.namespace));
        }
        if !self.has_right(IdentityRight::Import) && instance.origin().is_some() {
            return self.check_right(IdentityRight::Import);
        }
        if !self.has_right(IdentityRight::Change)
            && let Some(part) = part_that_affects_others(instance)
        {
            return Err(self.lacks_right(format!("register an instance with {part}"), IdentityRight::Change));
        }
        Ok(())
    }

    fn has_right(&self, right: IdentityRight) -> bool {
        self.is_operator || self.rules.iter().any(|rule| rule.rights.contains(&right))
    }

    fn lacks_right(&self, action: String, right: IdentityRight) -> Forbidden {
        Forbidden { identity: self.identity.clone(), action, missing: format!("rights = [\"{right}\"]") }
    }

    fn lacks_service(&self, service: &str, namespace: Option<&str>) -> Forbidden {
        let place = namespace.map(|name| format!(" in the namespace {name:?}")).unwrap_or_default();
        let action = format!("register the service {service:?}{place}");
        Forbidden { identity: self.identity.clone(), action, missing: format!("services = [{service:?}]") }
    }
}

/// Names what in an instance can change the answers for other services, if anything.
fn part_that_affects_others(instance: &PackedInstance) -> Option<String> {
    if instance.group() == Some(MAPPING_GROUP) {
        return Some(format!("the group {MAPPING_GROUP:?}"));
    }
    let instance = instance.may_contain(RESERVED_PREFIX).then(|| instance.unpack())?;
    let is_reserved = |key: &str| key.strip_prefix(RESERVED_PREFIX).is_some_and(|rest| !HARMLESS_KEYS.contains(&rest));
    instance.meta.keys().find(|key| is_reserved(key)).map(|key| format!("the metadata {key:?}"))
}
