//! Reads a policy file, and refuses rules that cannot mean what they say.

use std::path::Path;

use serde::{Deserialize, Serialize};
use tidings_core::identity::{
    IDENTITY_BYTES_MAX, IdentityName, IdentityPolicy, IdentityRight, PolicyRule, RULES_BYTES_MAX, matches_pattern,
};
use tidings_core::text_file::read_text_file;

use crate::exit::{CliFailure, Exit};

/// The file has comments, and may be in UTF-16.
const FILE_BYTES_MAX: u64 = 8 * RULES_BYTES_MAX as u64;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct PolicyFile {
    allow: Vec<FileRule>,
}

/// A [`PolicyRule`] with a key for its topics, which the signed form lacks.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct FileRule {
    identities: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    services: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    namespaces: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    topics: Option<Vec<String>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    rights: Vec<IdentityRight>,
}

/// The text of a file with this policy.
pub(super) fn text_of(policy: &IdentityPolicy) -> Result<String, toml::ser::Error> {
    let in_file = |rule: &PolicyRule| FileRule {
        identities: rule.identities.clone(),
        services: rule.service_patterns().cloned().collect(),
        namespaces: rule.namespaces.clone(),
        topics: rule.topics(),
        rights: rule.rights.clone(),
    };
    toml::to_string(&PolicyFile { allow: policy.allow.iter().map(in_file).collect() })
}

pub(super) fn read(path: &Path) -> Result<IdentityPolicy, CliFailure> {
    let text = read_text_file(path, FILE_BYTES_MAX);
    let text = text.map_err(|error| CliFailure::new(Exit::Failed, format!("policy file {path:?}: {error}")))?;
    parse(&text).map_err(|error| CliFailure::new(Exit::Usage, format!("policy file {path:?}: {error}")))
}

/// Writes the identities as members compare them.
pub(super) fn normalised(mut policy: IdentityPolicy, cluster: &str) -> IdentityPolicy {
    for pattern in policy.allow.iter_mut().flat_map(|rule| &mut rule.identities) {
        *pattern = IdentityName::new(cluster, pattern).to_string();
    }
    policy
}

/// Refuses an identity or a pattern that no certificate can match.
pub(super) fn check_identity(text: &str) -> Result<(), String> {
    let is_kind = |first| ["service", "agent", "operator", "spiffe:"].iter().any(|kind| matches_pattern(first, kind));
    let is_plain = text.bytes().all(|byte| byte.is_ascii_graphic() && !b",{}".contains(&byte));
    if !(1..=IDENTITY_BYTES_MAX).contains(&text.len()) {
        return Err(format!("an identity must have 1 to {IDENTITY_BYTES_MAX} bytes, not {}", text.len()));
    }
    if !is_plain || text.ends_with('/') || text.split_once('/').is_some_and(|(first, _)| !is_kind(first)) {
        let forms = "service/NAME, agent/NAME, operator/NAME, a whole SPIFFE id or a DNS name";
        return Err(format!("an identity must be {forms}, not {text:?}"));
    }
    Ok(())
}

fn parse(text: &str) -> Result<IdentityPolicy, String> {
    let text = &crate::toml_spaces::with_plain_spaces(text);
    let file: PolicyFile = toml::from_str(text).map_err(|error| {
        // The line is not quoted, because the file may be a key that was named by mistake.
        let before = text.bytes().take(error.span().map_or(0, |span| span.start));
        let line = 1 + before.filter(|byte| *byte == b'\n').count();
        format!("line {line}: {}; tidings policy show prints a valid file", error.message())
    })?;
    let mut allow = Vec::new();
    for (number, rule) in (1..).zip(file.allow) {
        check_rule(&rule).map_err(|error| format!("[[allow]] number {number}: {error}"))?;
        let FileRule { identities, services, namespaces, topics, rights } = rule;
        let mut rule = PolicyRule { identities, services, namespaces, rights };
        topics.iter().for_each(|topics| rule.add_topics(topics));
        allow.push(rule);
    }
    Ok(IdentityPolicy { allow })
}

fn check_rule(rule: &FileRule) -> Result<(), String> {
    rule.identities.iter().try_for_each(|identity| check_identity(identity))?;
    rule.services.iter().try_for_each(|service| check_pattern("service", service))?;
    rule.topics.iter().flatten().try_for_each(|topic| check_pattern("topic", topic))?;
    let problem = match &rule.namespaces {
        _ if rule.identities.is_empty() => "identities is empty; name one, or \"*\" for all",
        _ if rule.services.is_empty() && rule.rights.is_empty() && rule.topics.is_none() => {
            "it allows nothing; add services, topics or rights"
        }
        Some(_) if rule.services.is_empty() => "namespaces limit only services, not rights or topics; remove them",
        Some(names) if names.is_empty() => "namespaces is empty; leave it out for all, or write [\"\"] for none",
        Some(names) if names.iter().any(|name| name.contains('{')) => "{name} works only in services and topics",
        _ => return Ok(()),
    };
    Err(problem.to_owned())
}

fn check_pattern(what: &str, pattern: &str) -> Result<(), String> {
    let is_forbidden = |one: char| one.is_control() || "{},".contains(one);
    if pattern.is_empty() || pattern.trim() != pattern || pattern.replace("{name}", "").contains(is_forbidden) {
        return Err(format!("a {what} must be one name, which may contain * and {{name}}, not {pattern:?}"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn a_rule_that_cannot_work_is_refused_with_its_place() {
        for (rule, wanted) in [
            ("identities = ['*']\nservice = ['a']", "line 3: unknown field `service`"),
            ("identities = ['*']\nrights = ['write']", "expected one of `import`"),
            ("identities = ['services/a']\nservices = ['a']", "number 1: an identity must be"),
            ("identities = []\nservices = ['a']", "identities is empty"),
            ("identities = ['*']", "allows nothing"),
            ("identities = ['*']\nservices = ['a,b']", "one name"),
            ("identities = ['*']\nrights = ['change']\nnamespaces = ['a']", "not rights"),
        ] {
            let error = parse(&format!("[[allow]]\n{rule}")).expect_err(rule);
            assert!(error.contains(wanted), "{error}");
        }
        assert!(parse("").is_err(), "an empty file would hide every instance");
    }

    #[test]
    fn topics_are_signed_without_a_new_key_and_are_shown_again() {
        for topics in ["[\"cache\", \"{name}/events\"]", "[]"] {
            let text = format!("[[allow]]\nidentities = [\"*\"]\nservices = [\"a\"]\ntopics = {topics}\n");
            let policy = parse(&text).expect("it is valid");
            assert!(!serde_json::to_string(&policy).expect("it is JSON").contains("topics"));
            assert_eq!(text_of(&policy).expect("it is TOML"), text);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(63), ..ProptestConfig::default() })]

        #[test]
        fn a_changed_file_is_refused_or_can_be_shown_and_read_again(at in 0..100_usize, added in "\\PC{0,3}") {
            let mut text = text_of(&IdentityPolicy::default()).expect("it is TOML");
            text.insert_str(at, &added);
            if let Ok(policy) = parse(&text) {
                prop_assert_eq!(parse(&text_of(&policy).expect("it is TOML")), Ok(policy));
            }
        }
    }
}
