//! The tags of a member: validated pairs of a key and a value, and their text form.

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::instance_error::truncated;

/// The tags of a member: pairs of a key and a value that all members see, such as `role=db`.
///
/// A key consists of ASCII letters, digits and `-_./`. A value may be empty, and has no comma and no control character.
/// The text form is `role=db,rack=b7`, and has at most [`BYTES_MAX`](Self::BYTES_MAX) bytes. With serde, tags are a
/// map. Clones are cheap.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct MemberTags(
    /// The text form, in order of the keys.
    Arc<str>,
);

impl MemberTags {
    /// The most bytes of the text form. A member's record then always fits a datagram, which it must: the other members
    /// learn from it that the member has joined, moved or left.
    pub const BYTES_MAX: usize = 300;

    /// The tag of a worker process. Its value is the id of the member that its parent process has. When a partition is
    /// judged, a parent and its workers count as one.
    pub const WORKER_OF: &'static str = "tidings-worker-of";

    /// Makes tags from pairs of a key and a value.
    ///
    /// # Errors
    /// [`TagError`] if a key or a value breaks a rule, a key is repeated, or the tags are too long.
    pub fn new<K: AsRef<str>, V: AsRef<str>>(pairs: impl IntoIterator<Item = (K, V)>) -> Result<Self, TagError> {
        let mut by_key = BTreeMap::new();
        for (key, value) in pairs {
            let (key, value) = (key.as_ref(), value.as_ref());
            Self::check_key(key)?;
            if let Some(character) = value.chars().find(|c| *c == ',' || c.is_control()) {
                return Err(TagError::Value { key: truncated(key), character });
            }
            if by_key.insert(key.to_owned(), format!("{key}={value}")).is_some() {
                return Err(TagError::Repeated { key: truncated(key) });
            }
        }
        let text = by_key.into_values().collect::<Vec<_>>().join(",");
        if text.len() > Self::BYTES_MAX {
            return Err(TagError::TooLong { bytes: text.len(), limit: Self::BYTES_MAX });
        }
        Ok(Self(text.into()))
    }

    /// Checks that a tag can have this key.
    ///
    /// # Errors
    /// [`TagError::Key`] if it cannot.
    pub fn check_key(key: &str) -> Result<(), TagError> {
        let is_valid = !key.is_empty() && key.chars().all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c));
        if is_valid { Ok(()) } else { Err(TagError::Key { key: truncated(key) }) }
    }

    /// Returns these tags without the keys in `remove`, and with the tags of `set` added or replaced.
    ///
    /// # Errors
    /// [`TagError`] if the result is too long, or a key in `remove` is invalid or also in `set`.
    pub fn changed(&self, set: &Self, remove: &[impl AsRef<str>]) -> Result<Self, TagError> {
        for key in remove.iter().map(AsRef::as_ref) {
            Self::check_key(key)?;
            if set.get(key).is_some() {
                return Err(TagError::Repeated { key: truncated(key) });
            }
        }
        let stays = |key: &str| set.get(key).is_none() && remove.iter().all(|removed| removed.as_ref() != key);
        Self::new(self.iter().filter(|(key, _)| stays(key)).chain(set.iter()))
    }

    /// The value of a tag.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.iter().find_map(|(own, value)| (own == key).then_some(value))
    }

    /// The keys with their values, in order of the keys.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.split(',').filter_map(|pair| pair.split_once('='))
    }

    /// Whether there are no tags.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl FromStr for MemberTags {
    type Err = TagError;

    /// Parses `KEY=VALUE,KEY=VALUE`. An empty text means no tags.
    fn from_str(text: &str) -> Result<Self, TagError> {
        // A value may end with a space, so only the keys are trimmed.
        let pairs = text.split([',', '\n', '\r']).map(str::trim_start).filter(|pair| !pair.is_empty());
        let pairs = pairs.map(|pair| pair.split_once('=').ok_or_else(|| TagError::NotAPair { text: truncated(pair) }));
        Self::new(pairs.collect::<Result<Vec<_>, _>>()?)
    }
}

impl fmt::Display for MemberTags {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for MemberTags {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

/// Empty tags add nothing to a hash, so a simulated run without tags has the same fingerprint in every release.
impl Hash for MemberTags {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.iter().for_each(|pair| pair.hash(state));
    }
}

impl Serialize for MemberTags {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.iter().collect::<BTreeMap<_, _>>().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for MemberTags {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::new(BTreeMap::<String, String>::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}

/// Why tags of a member are invalid. Texts in the error are cut to 64 characters.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TagError {
    /// A part of the text form has no `=`.
    #[error("the tag {text:?} is not KEY=VALUE; commas separate tags, so a value cannot contain one")]
    NotAPair {
        /// The part without `=`.
        text: String,
    },
    /// A key is empty, or has a character that is not allowed.
    #[error("the key of a tag must consist of ASCII letters, digits and -_./, not {key:?}")]
    Key {
        /// The invalid key.
        key: String,
    },
    /// A value has a character that is not allowed.
    #[error("the value of the tag {key:?} contains {character:?}; commas and control characters are not allowed")]
    Value {
        /// The key of the tag.
        key: String,
        /// The first character that is not allowed.
        character: char,
    },
    /// A key is given twice.
    #[error("the tag {key:?} is given twice")]
    Repeated {
        /// The repeated key.
        key: String,
    },
    /// The text form is longer than [`MemberTags::BYTES_MAX`].
    #[error(
        "the tags take {bytes} bytes as KEY=VALUE,KEY=VALUE, the limit is {limit}; put larger data into the metadata \
         of an instance"
    )]
    TooLong {
        /// The length of the text form.
        bytes: usize,
        /// The highest allowed length.
        limit: usize,
    },
}

crate::debug_as_message!(TagError);

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn tags(text: &str) -> MemberTags {
        text.parse().expect("valid tags")
    }

    #[test]
    fn tags_are_sorted_and_a_value_may_be_empty_or_contain_an_equals_sign() {
        let parsed = tags("role=db,canary=,k8s.io/query=a=b c");
        assert_eq!(parsed.to_string(), "canary=,k8s.io/query=a=b c,role=db");
        assert_eq!(["canary", "k8s.io/query", "rol"].map(|key| parsed.get(key)), [Some(""), Some("a=b c"), None]);
        assert_eq!(tags(""), MemberTags::default());
        assert_eq!(tags("a=1, b=2,\n"), tags("a=1,b=2"));
    }

    #[test]
    fn an_error_names_what_is_wrong() {
        let longest = format!("k={}", "x".repeat(MemberTags::BYTES_MAX - 2));
        tags(&longest);
        for (text, part) in [
            ("a=1,2", "\"2\" is not KEY=VALUE"),
            ("=1", "not \"\""),
            ("a=1,b c=2", "not \"b c\""),
            ("a=\u{1b}", "\"a\" contains '\\u{1b}'"),
            ("a=1,a=1", "\"a\" is given twice"),
            (&format!("{longest}x"), "301 bytes as KEY=VALUE,KEY=VALUE, the limit is 300"),
        ] {
            let error = text.parse::<MemberTags>().expect_err(text).to_string();
            assert!(error.contains(part), "{error}");
        }
        assert!(serde_json::from_str::<MemberTags>(r#"{"a": "1,b=2"}"#).is_err());
    }

    #[test]
    fn a_change_sets_and_removes_but_not_the_same_key() {
        assert_eq!(tags("a=1,b=2,c=3").changed(&tags("b=4,d=5"), &["a", "x"]), Ok(tags("b=4,c=3,d=5")));
        assert_eq!(tags("").changed(&tags("a=1"), &["a"]), Err(TagError::Repeated { key: "a".into() }));
        assert_eq!(tags("a=1").changed(&tags(""), &["a=1"]), Err(TagError::Key { key: "a=1".into() }));
    }

    proptest! {
        #[test]
        fn any_text_is_refused_or_comes_back_from_both_forms(text in "([ab. ]{0,2}=?[=é\n a]{0,2},?){0,4}") {
            if let Ok(parsed) = text.parse::<MemberTags>() {
                prop_assert_eq!(&tags(&parsed.to_string()), &parsed);
                let json = serde_json::to_string(&parsed).expect("a map of texts");
                prop_assert_eq!(serde_json::from_str::<MemberTags>(&json).ok(), Some(parsed));
            }
        }
    }
}
