//! The table that maps the beginning of a key or a path to a namespace and a format of values.
//!
//! Registries with a tree of keys have no namespaces: their users separate environments by a prefix.

use std::str::FromStr;
use std::sync::Arc;

pub use super::value_format::ValueFormat;
use tidings_core::records::{Instance, check_name};
use tidings_core::view::scope::LookupScope;

/// Maximum number of prefixes. Each one with a format can give each instance a key.
pub const PREFIXES_MAX: usize = 64;

/// Maximum size of a prefix, in bytes.
pub const PREFIX_BYTES_MAX: usize = 128;

/// The rules of all prefixes. For a key, the rule with the longest prefix counts.
#[derive(Clone, Default, Debug)]
pub struct PrefixTable {
    longest_first: Arc<[PrefixRule]>,
}

impl PrefixTable {
    /// A table with these rules, in any order.
    ///
    /// # Errors
    /// There are too many, or two have the same prefix.
    pub fn new(mut rules: Vec<PrefixRule>) -> Result<Self, String> {
        if rules.len() > PREFIXES_MAX {
            return Err(format!("there are {} prefixes, the limit is {PREFIXES_MAX}", rules.len()));
        }
        // A prefix sorts before each longer one that begins with it.
        rules.sort_by(|a, b| b.prefix.cmp(&a.prefix));
        match rules.windows(2).find(|pair| pair[0].prefix == pair[1].prefix) {
            Some(pair) => Err(format!("the prefix {:?} is given twice; keep one", pair[0].prefix)),
            None => Ok(Self { longest_first: rules.into() }),
        }
    }

    /// The namespace of an instance that is registered under this key.
    pub fn namespace_of(&self, key: &str) -> Option<Arc<str>> {
        self.rule_of(key)?.namespace.clone()
    }

    /// The keys that show an instance that was registered without one, each with the format of its value. They have
    /// the form `PREFIXSERVICE/HOST:PORT`, so they stay the same when the instance moves to another member.
    pub fn keys_of<'t>(&'t self, instance: &'t Instance) -> impl Iterator<Item = (String, ValueFormat)> + 't {
        self.longest_first.iter().filter(|rule| rule.shows(instance)).filter_map(|rule| {
            let format = rule.format?;
            let key = format!("{}{}/{}", rule.prefix, instance.service, instance.address);
            // With the prefixes `/` and `/prod/`, a service named `prod` must not appear in that environment.
            (self.rule_of(&key) == Some(rule)).then_some((key, format))
        })
    }

    /// All rules.
    pub fn rules(&self) -> &[PrefixRule] {
        &self.longest_first
    }

    /// Whether a key is below one of the prefixes.
    pub(crate) fn covers(&self, key: &str) -> bool {
        self.rule_of(key).is_some()
    }

    fn rule_of(&self, key: &str) -> Option<&PrefixRule> {
        self.longest_first.iter().find(|rule| key.starts_with(&rule.prefix))
    }
}

/// One prefix, written as `PREFIX namespace=NAME format=FORMAT`. Each of the three may be left out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PrefixRule {
    /// It is empty, or ends in a slash.
    pub prefix: String,
    pub namespace: Option<Arc<str>>,
    /// `None` if only the instances that were registered under the prefix have keys.
    pub format: Option<ValueFormat>,
}

impl PrefixRule {
    /// A client could not call an instance without a port, and cannot ask for a group.
    pub fn shows(&self, instance: &Instance) -> bool {
        instance.namespace == self.namespace && instance.group.is_none() && instance.address.port != 0
    }
}

impl FromStr for PrefixRule {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut words = text.split_whitespace().peekable();
        if words.peek().is_none() {
            return Err("it is empty; write for example \"/prod/ namespace=prod format=address\"".to_owned());
        }
        let prefix = words.next_if(|word| word.ends_with('/')).unwrap_or_default().to_owned();
        if prefix.len() > PREFIX_BYTES_MAX {
            return Err(format!("the prefix has {} bytes, the limit is {PREFIX_BYTES_MAX}", prefix.len()));
        }
        let mut rule = Self { prefix, namespace: None, format: None };
        for word in words {
            let is_repeated = match word.split_once('=') {
                Some(("namespace", name)) => rule.namespace.replace(parse_namespace(name)?).is_some(),
                Some(("format", name)) => rule.format.replace(name.parse()?).is_some(),
                _ => {
                    let form = "a prefix that ends in /, then namespace=NAME and format=FORMAT";
                    return Err(format!("{word:?} is not understood; write {form}"));
                }
            };
            if is_repeated {
                return Err(format!("{word:?} repeats an earlier word; keep one"));
            }
        }
        Ok(rule)
    }
}

fn parse_namespace(name: &str) -> Result<Arc<str>, String> {
    check_name("namespace", name).map_err(|error| error.to_string())?;
    if name == LookupScope::ANY {
        return Err(format!("{name:?} is no namespace; give each namespace a prefix of its own"));
    }
    Ok(name.into())
}
