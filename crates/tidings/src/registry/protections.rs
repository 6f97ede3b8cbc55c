//! Finds a variable that was meant to protect a member but does not, because it is empty or misspelt.

use std::collections::BTreeMap;

use super::EnvError;
use tidings_core::spelling::nearest_within;

const PREFIX: &str = "TIDINGS_";
const KEYS: &[&str] = &["TIDINGS_KEY_FILE", "TIDINGS_KEY", "TIDINGS_IDENTITY"];

/// The variables of protections, each with those that can take its place.
const PROTECTIONS: [(&str, &[&str]); 16] = [
    ("TIDINGS_KEY_FILE", KEYS),
    ("TIDINGS_KEY", KEYS),
    ("TIDINGS_IDENTITY_OPERATORS", &[]),
    ("TIDINGS_IDENTITY", &[]),
    ("TIDINGS_TLS_CA", &[]),
    ("TIDINGS_TLS_CERT", &[]),
    ("TIDINGS_TLS_KEY", &[]),
    ("TIDINGS_REMOTE_CHANGES", &[]),
    ("TIDINGS_HTTP_TOKENS", &[]),
    ("TIDINGS_HTTP_CERT", &[]),
    ("TIDINGS_HTTP_KEY", &[]),
    ("TIDINGS_XDS_CLIENT_CA", &[]),
    ("TIDINGS_PEER_CA", &[]),
    ("TIDINGS_KUBERNETES_CA", &[]),
    ("TIDINGS_IMPORT_CONSUL_CA", &[]),
    ("TIDINGS_IMPORT_ETCD_CA", &[]),
];

/// Names that people expect for the variable of a protection, but that are not near it.
const GUESSES: [(&str, &str); 4] = [
    ("TIDINGS_TOKENS", "TIDINGS_HTTP_TOKENS"),
    ("TIDINGS_CLUSTER_KEY", "TIDINGS_KEY"),
    ("TIDINGS_GOSSIP_KEY", "TIDINGS_KEY"),
    ("TIDINGS_XDS_CA", "TIDINGS_XDS_CLIENT_CA"),
];

/// Names that are this long after their prefix may have two typing errors, and shorter ones one.
const LONG_NAME_BYTES: usize = 8;

/// The names of variables, each with whether it has a value.
pub(crate) type VariableNames = BTreeMap<String, bool>;

/// The variables of this process.
pub fn variable_names() -> VariableNames {
    let name = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
        Some((name.into_string().ok()?, !value.as_encoded_bytes().trim_ascii().is_empty()))
    };
    std::env::vars_os().filter_map(name).collect()
}

/// Checks the variables of each protection that is off. `is_read` says whether the caller reads a variable, and
/// `is_set` whether its setting has a value from any source.
///
/// # Errors
/// The variable of such a protection is empty, or another one resembles it.
pub fn check_protections(
    variables: &VariableNames,
    is_read: impl Fn(&str) -> bool,
    is_set: impl Fn(&str) -> bool,
) -> Result<(), EnvError> {
    for (variable, others) in PROTECTIONS {
        if !is_read(variable) || is_set(variable) || others.iter().any(|other| is_set(other)) {
            continue;
        }
        if variables.get(variable) == Some(&false) {
            let problem = "is empty, so it protects nothing; give it a value, or unset it".to_owned();
            return Err(EnvError { variable, problem });
        }
        let mut unknown = variables.iter().filter(|(name, has_value)| **has_value && !is_read(name));
        if let Some((name, _)) = unknown.find(|(name, _)| resembles(name, variable)) {
            let name = name.escape_debug();
            let problem = format!("is not set, and {name} is unknown, so it protects nothing; rename it, or unset it");
            return Err(EnvError { variable, problem });
        }
    }
    Ok(())
}

/// Whether Kubernetes sets this variable in every pod, for a Service whose name begins with "tidings".
pub fn is_of_kubernetes(name: &str) -> bool {
    name.split('_').any(|word| word == "PORT") || name.ends_with("SERVICE_HOST")
}

fn resembles(name: &str, variable: &str) -> bool {
    let name = name.to_ascii_uppercase();
    let errors = if variable.len() - PREFIX.len() < LONG_NAME_BYTES { 1 } else { 2 };
    let has_suffix = name.strip_prefix(variable).is_some_and(|rest| rest.starts_with('_'));
    let is_guess = GUESSES.iter().any(|(guess, meant)| *meant == variable && name.starts_with(guess));
    (has_suffix || is_guess || nearest_within(errors, &name, [variable]).is_some()) && !is_of_kubernetes(&name)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The variable that is refused in this environment, where `NAME=` is empty.
    fn refused(environment: &str) -> Option<&'static str> {
        let variable = |word: &str| (word.trim_end_matches('=').to_owned(), !word.ends_with('='));
        let variables: VariableNames = environment.split(' ').map(variable).collect();
        let is_read = |name: &str| name == "TIDINGS_HTTP_TOKEN" || PROTECTIONS.iter().any(|(known, _)| *known == name);
        let is_set = |name: &str| variables.get(name) == Some(&true);
        check_protections(&variables, is_read, is_set).err().map(|error| error.variable)
    }

    #[test]
    fn a_protection_that_is_meant_but_off_is_refused() {
        for (variable, _) in PROTECTIONS {
            assert_eq!(refused(&format!("{variable}=")), Some(variable));
        }
        for name in ["HTTP_TOKNES", "HTTPS_TOKEN", "HTTP_TOKENS_FILE", "HTTP_TOKES", "TOKENS"] {
            assert_eq!(refused(&format!("TIDINGS_{name}")), Some("TIDINGS_HTTP_TOKENS"), "{name}");
        }
        for name in ["TIDING_KEY", "tidings_key", "TIDINGS_KEYS", "TIDINGS_KEY_PATH", "TIDINGS_CLUSTER_KEY"] {
            assert_eq!(refused(name), Some("TIDINGS_KEY"), "{name}");
        }
        assert_eq!(refused("TIDINGS_IDENTITY= TIDINGS_KEY"), Some("TIDINGS_IDENTITY"));
    }

    #[test]
    fn other_variables_and_protections_that_are_on_pass() {
        for environment in [
            "TIDINGS_HTTP_TOKEN TIDINGS_DEV TIDINGS_NET TIDINGS_ZONE= KEY",
            "TIDINGS_KEY_SERVICE_HOST TIDINGS_KEY_PORT TIDINGS_IDENTITY_PORT_80_TCP_ADDR",
            "TIDINGS_KEY= TIDINGS_KEY_FILE",
            "TIDINGS_KEY_FILE= TIDINGS_IDENTITY TIDINGS_IDENTITY_DIR",
        ] {
            assert_eq!(refused(environment), None, "{environment}");
        }
    }
}
