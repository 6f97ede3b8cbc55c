//! The policy: which identities may register which services and use which topics, and which have further rights.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{IdentityName, matches_pattern};

/// In the services of a rule, this stands for the identity's own name.
const OWN_NAME: &str = "{name}";

/// Begins a pattern for topics among the services of a rule. Signed rules have this form on disk and on the wire.
/// No name of a service has this character.
const TOPIC_MARK: char = '\u{1}';

/// Who may do what. Whatever no rule allows is forbidden, except to operators.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IdentityPolicy {
    /// The rules. An identity may do what any of them allows it.
    pub allow: Vec<PolicyRule>,
}

/// What some identities may do. All texts are [patterns](matches_pattern).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PolicyRule {
    /// The identities that the rule is for, in the form of [`IdentityName`].
    pub identities: Vec<String>,
    /// The services that they may register. `{name}` is an identity's [own name](IdentityName::own_name). The
    /// [topics](Self::topics) are stored here too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub services: Vec<String>,
    /// The namespaces in which they may do so; without this, all. The empty text stands for no namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespaces: Option<Vec<String>>,
    /// Their further rights.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rights: Vec<IdentityRight>,
}

/// A right that reaches beyond the services of an identity.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum IdentityRight {
    /// Import instances of any service from other regions and registries.
    Import,
    /// Change and remove the instances of others, and serve the clients of other registries.
    Change,
    /// Change the cluster keys.
    Keys,
}

/// Each identity may register its own name. Agents may do everything but change keys.
impl Default for IdentityPolicy {
    fn default() -> Self {
        let rule = |identity: &str, service: &str, rights| PolicyRule {
            identities: vec![identity.to_owned()],
            services: vec![service.to_owned()],
            namespaces: None,
            rights,
        };
        let of_agents = vec![IdentityRight::Import, IdentityRight::Change];
        Self { allow: vec![rule("*", OWN_NAME, Vec::new()), rule("agent/*", "*", of_agents)] }
    }
}

impl PolicyRule {
    /// The patterns of the services, without those of the topics.
    pub fn service_patterns(&self) -> impl Iterator<Item = &String> {
        self.services.iter().filter(|pattern| !pattern.starts_with(TOPIC_MARK))
    }

    /// The topics that the identities may use; `None` if the rule says nothing about topics.
    pub fn topics(&self) -> Option<Vec<String>> {
        let mut patterns = self.services.iter().filter_map(|pattern| pattern.strip_prefix(TOPIC_MARK)).peekable();
        patterns.peek()?;
        Some(patterns.filter(|pattern| !pattern.is_empty()).map(str::to_owned).collect())
    }

    /// Lets the identities use these topics. An empty list is stored too, because it ends their default.
    pub fn add_topics(&mut self, topics: &[String]) {
        self.services.extend(topics.iter().map(|pattern| format!("{TOPIC_MARK}{pattern}")));
        self.services.extend(topics.is_empty().then(|| TOPIC_MARK.to_string()));
    }

    pub(super) fn is_for(&self, identity: &IdentityName) -> bool {
        self.identities.iter().any(|pattern| identity.matches(pattern))
    }

    /// This rule as it holds for one identity.
    pub(super) fn with_name_of(&self, identity: &IdentityName) -> Self {
        let services = self.services.iter().map(|pattern| pattern.replace(OWN_NAME, identity.own_name())).collect();
        Self { identities: Vec::new(), services, namespaces: self.namespaces.clone(), rights: self.rights.clone() }
    }

    pub(super) fn allows_service(&self, service: &str, namespace: Option<&str>) -> bool {
        let has = |patterns: &[String], text| patterns.iter().any(|pattern| matches_pattern(pattern, text));
        has(&self.services, service) && self.namespaces.as_ref().is_none_or(|all| has(all, namespace.unwrap_or("")))
    }
}

impl fmt::Display for IdentityRight {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Import => "import",
            Self::Change => "change",
            Self::Keys => "keys",
        })
    }
}
