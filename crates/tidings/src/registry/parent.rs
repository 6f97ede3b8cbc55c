//! Lets a worker join through the member of its parent process, so that it needs no seed and counts as one with it.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use serde::{Deserialize, Serialize};
use tidings_core::records::MemberTags;

use super::Registry;
use crate::host::machine::variable;

type Settings = BTreeMap<String, String>;

const CLUSTER: &str = "TIDINGS_CLUSTER";
const JOIN: &str = "TIDINGS_JOIN";
const KEY: &str = "TIDINGS_KEY";
const KEY_FILE: &str = "TIDINGS_KEY_FILE";
const ADVERTISE: &str = "TIDINGS_ADVERTISE";

/// The settings that only one member can have at a time.
const EXCLUSIVE: [&str; 5] = ["TIDINGS_NAME", "TIDINGS_BIND", ADVERTISE, "TIDINGS_DATA_DIR", "TIDINGS_RECORD"];

/// The settings that a worker inherits. Those of one group depend on each other, so a worker that states one of a
/// group inherits none of it.
const INHERITED: [&[&str]; 5] = [
    &[CLUSTER],
    &["TIDINGS_ZONE"],
    &["TIDINGS_PROFILE", "TIDINGS_DETECT_WITHIN", "TIDINGS_TUNING"],
    &["TIDINGS_ALLOW_READABLE_KEY_FILE"],
    &[
        KEY,
        KEY_FILE,
        "TIDINGS_INSECURE",
        "TIDINGS_ACCEPT_PLAINTEXT",
        "TIDINGS_TLS_CA",
        "TIDINGS_TLS_CERT",
        "TIDINGS_TLS_KEY",
        "TIDINGS_IDENTITY",
        "TIDINGS_IDENTITY_MODE",
        "TIDINGS_IDENTITY_OPERATORS",
        "TIDINGS_ALLOW_DEFAULT_POLICY",
    ],
];

/// The variables with which a child process joins through `parent`, and takes neither its name, port nor files.
/// `advertise` is the parent's setting of that name.
pub fn worker_variables(parent: &Registry, advertise: &str) -> BTreeMap<String, String> {
    let bound = parent.local_addr();
    let reached = match bound.ip() {
        ip if !ip.is_unspecified() => ip,
        ip if ip.is_ipv4() => Ipv4Addr::LOCALHOST.into(),
        _ => Ipv6Addr::LOCALHOST.into(),
    };
    let at_free_port = |address: SocketAddr| SocketAddr::new(address.ip(), 0).to_string();
    let first_parent = parent.tags().get(MemberTags::WORKER_OF).map_or_else(|| parent.id().to_string(), str::to_owned);
    let mut variables = Settings::from(EXCLUSIVE.map(|name| (name.to_owned(), String::new())));
    variables.insert("TIDINGS_WORKER_OF".into(), first_parent);
    variables.insert("TIDINGS_BIND".into(), at_free_port(bound));
    variables.insert(ADVERTISE.into(), advertise.trim().parse().map_or(advertise.to_owned(), at_free_port));
    variables.insert(JOIN.into(), SocketAddr::new(reached, bound.port()).to_string());
    variables
}

/// What `tidings run` tells the members that its program starts.
///
/// It is one variable, and gives only defaults. Plain variables would outrank a program's own `.env` or configuration
/// file, and lead a member of another cluster to a seed that refuses it.
#[derive(Debug, Serialize, Deserialize)]
pub struct ParentMember {
    /// The values that are the parent's. A worker that has one of them has not stated it itself.
    taken: Settings,
    defaults: Settings,
    /// Whether the parent has its key from a variable, which its program does not get.
    withholds_key: bool,
}

impl ParentMember {
    /// The variable that holds this as JSON.
    pub const VARIABLE: &'static str = "TIDINGS_PARENT";

    /// `setting` gives the parent's setting for the name of a variable, but no secret. `is_used` says whether that
    /// setting comes from the variable, which the program then inherits.
    pub fn new(parent: &Registry, setting: impl Fn(&str) -> Option<String>, is_used: impl Fn(&str) -> bool) -> Self {
        let named = |name: &str| Some((name.to_owned(), setting(name)?));
        let mut defaults = worker_variables(parent, &setting(ADVERTISE).unwrap_or_default());
        let mut taken: Settings = EXCLUSIVE.into_iter().filter_map(named).collect();
        for name in INHERITED.concat() {
            defaults.extend(named(name));
            if is_used(name) && setting(name).is_some() {
                taken.extend(text_of(variable(name)).map(|value| (name.to_owned(), value)));
            }
        }
        let withholds_key = variable(KEY).is_some() && !defaults.contains_key(KEY_FILE);
        Self { taken, defaults, withholds_key }
    }

    /// The parent of a member whose user has `stated` these settings. A member that could not join it has none.
    pub(super) fn read(stated: &impl Fn(&str) -> Option<OsString>) -> Result<Option<Self>, String> {
        let Some(text) = text_of(stated(Self::VARIABLE)) else { return Ok(None) };
        let parent: Self = serde_json::from_str(&text)
            .map_err(|error| format!("is only for `tidings run` to set, so unset it: {error}"))?;
        let is_of_cluster = text_of(stated(CLUSTER)).is_none_or(|own| parent.defaults.get(CLUSTER) == Some(&own));
        let lacks_key = parent.withholds_key && [KEY, KEY_FILE].iter().all(|name| text_of(stated(name)).is_none());
        Ok((is_of_cluster && !lacks_key).then_some(parent))
    }

    /// The value of a variable for a worker.
    pub(super) fn setting(&self, name: &str, stated: &impl Fn(&str) -> Option<OsString>) -> Option<OsString> {
        let default = self.defaults.get(name);
        if name == JOIN {
            let seeds = text_of(stated(JOIN)).unwrap_or_default();
            return Some(format!("{} {seeds}", default.map_or("", String::as_str)).into());
        }
        let is_own = |name: &str| text_of(stated(name)).is_some_and(|value| self.taken.get(name) != Some(&value));
        let group = INHERITED.into_iter().find(|group| group.contains(&name)).unwrap_or_default();
        if is_own(name) || group.iter().any(|other| is_own(other)) { stated(name) } else { default.map(OsString::from) }
    }
}

/// An empty variable is not set.
fn text_of(value: Option<OsString>) -> Option<String> {
    Some(value?.to_string_lossy().trim().to_owned()).filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Builder;
    use crate::registry::fixture::{cluster, member, silent, soon};

    fn settings(pairs: &[(&str, &str)]) -> Settings {
        pairs.iter().map(|(name, value)| (format!("TIDINGS_{name}"), (*value).to_owned())).collect()
    }

    fn environment_below(parent: &Registry, own: &[(&str, &str)], inherited: &[(&str, &str)]) -> Settings {
        let own = settings(&[&[("CLUSTER", cluster())], own].concat());
        let told = serde_json::to_string(&ParentMember::new(parent, |name| own.get(name).cloned(), |_| false)).unwrap();
        settings(&[&[("PARENT", &*told)], inherited].concat())
    }

    async fn start(environment: &Settings, given: &[(&str, &str)]) -> Registry {
        soon(Builder::from_env_copy(environment, &settings(given)).unwrap().start()).await.unwrap()
    }

    #[tokio::test]
    async fn a_worker_needs_no_seed_and_does_not_take_the_name_or_the_port_of_its_parent() {
        let parent = member("parent", &[]).await;
        let bind = parent.local_addr().to_string();
        let (_silent, seed) = silent();
        let variables = [("NAME", "parent"), ("BIND", &*bind), ("JOIN", &*seed.to_string())];
        let environment = environment_below(&parent, &[&variables[..], &[("ZONE", "z1")]].concat(), &variables);
        let worker = start(&environment, &[]).await;
        assert_ne!(&**worker.name(), "parent");
        assert_eq!(worker.members().len(), 2);
        assert_eq!(worker.members().iter().filter(|member| &*member.zone == "z1").count(), 1);
        assert_eq!(worker.tags().get(MemberTags::WORKER_OF), Some(&*parent.id().to_string()));
    }

    #[tokio::test]
    async fn what_the_user_has_stated_wins() {
        let parent = member("parent", &[]).await;
        let own = [("NAME", "parent"), ("KEY_FILE", "/no/such/key")];
        let environment = environment_below(&parent, &own, &[("NAME", "mine"), ("INSECURE", "true")]);
        assert_eq!(&**start(&environment, &[]).await.name(), "mine");

        let other = format!("other-{}", cluster());
        let stranger = start(&environment, &[("CLUSTER", &other), ("BIND", "127.0.0.1:0")]).await;
        assert_eq!(stranger.members().len(), 1);
        assert_eq!(stranger.tags().get(MemberTags::WORKER_OF), None);
    }

    #[test]
    fn a_broken_variable_is_an_error_that_names_it() {
        let error = Builder::from_env_copy(&settings(&[("PARENT", "a:7900")]), &Settings::new()).unwrap_err();
        assert!(error.to_string().starts_with("TIDINGS_PARENT: is only for `tidings run` to set"), "{error}");
    }
}
