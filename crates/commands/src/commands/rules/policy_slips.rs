//! Finds the patterns of a policy that are valid, but cannot match what their author has meant.
//!
//! A pattern for something that does not run yet is no slip. So only one with a likely correction is named.

use std::collections::BTreeSet;

use serde::Serialize;
use tidings_core::collect::CollectTree as _;
use tidings_core::identity::{IdentityName, IdentityPolicy, matches_pattern};

use super::policy_effect::RunningCluster;

#[derive(Debug, Serialize)]
pub(super) struct PolicySlip {
    /// The number of its `[[allow]]`, from 1.
    rule: usize,
    key: &'static str,
    pattern: String,
    correction: Vec<String>,
}

impl PolicySlip {
    pub(super) fn sentence(&self) -> String {
        let Self { rule, key, pattern, correction } = self;
        format!("[[allow]] number {rule}: {pattern:?} in {key} matches nothing; did you mean {correction:?}?")
    }
}

pub(super) fn find(policy: &IdentityPolicy, running: &RunningCluster) -> Vec<PolicySlip> {
    let identities = running.identities();
    let records = || running.instances.iter().map(|one| &one.record);
    let services: BTreeSet<&str> = records().map(|record| &*record.service).collect_tree();
    let namespaces: BTreeSet<&str> = records().filter_map(|record| record.namespace.as_deref()).collect_tree();
    let mut slips = Vec::new();
    for (number, rule) in (1..).zip(&policy.allow) {
        let mut add = |key, pattern: &String, correction: Option<Vec<String>>| {
            slips.extend(correction.map(|correction| PolicySlip {
                rule: number,
                key,
                pattern: pattern.clone(),
                correction,
            }));
        };
        for pattern in &rule.identities {
            add("identities", pattern, meant_identity(pattern, &identities).map(|one| vec![one]));
        }
        for pattern in rule.service_patterns() {
            add("services", pattern, meant_names(pattern, &services));
        }
        for pattern in rule.namespaces.iter().flatten() {
            let means_none =
                ["default", "public"].contains(&pattern.as_str()) && !namespaces.contains(pattern.as_str());
            add(
                "namespaces",
                pattern,
                if means_none { Some(vec![String::new()]) } else { meant_names(pattern, &namespaces) },
            );
        }
        for pattern in rule.topics().iter().flatten() {
            add("topics", pattern, meant_topic(pattern).map(|one| vec![one]));
        }
    }
    slips
}

fn meant_identity(pattern: &str, running: &BTreeSet<&IdentityName>) -> Option<String> {
    if pattern == "*" || running.iter().any(|identity| identity.matches(pattern)) {
        return None;
    }
    let is_meant =
        |one: &&&IdentityName| [one.as_str(), one.own_name()].iter().any(|name| matches_in_any_case(pattern, name));
    let lacks_kind = !pattern.contains(['/', '.']);
    running.iter().find(is_meant).map(ToString::to_string).or_else(|| lacks_kind.then(|| format!("service/{pattern}")))
}

fn meant_names(pattern: &str, running: &BTreeSet<&str>) -> Option<Vec<String>> {
    if running.iter().any(|name| matches_pattern(pattern, name)) {
        return None;
    }
    let words: Vec<_> = pattern.split([' ', ';', '|']).filter(|word| !word.is_empty()).map(str::to_owned).collect();
    // `.*` is the wildcard of a regular expression.
    let is_meant = |name: &&&str| matches_in_any_case(&pattern.replace(".*", "*"), name);
    running.iter().find(is_meant).map(|name| vec![(*name).to_owned()]).or_else(|| (words.len() > 1).then_some(words))
}

/// A pattern covers all topics below it, and has none of the wildcards of MQTT and NATS.
fn meant_topic(pattern: &str) -> Option<String> {
    let parts = pattern.trim_end_matches(".>").split('/').filter(|part| !["", "#", ">"].contains(part));
    let parts: Vec<_> = parts.map(|part| if part == "+" { "*" } else { part }).collect();
    Some(if parts.is_empty() { "*".to_owned() } else { parts.join("/") }).filter(|meant| meant != pattern)
}

fn matches_in_any_case(pattern: &str, name: &str) -> bool {
    matches_pattern(&pattern.to_lowercase(), &name.to_lowercase())
}
