//! Reads what follows the token in a line of a token file. No message repeats a word, which may be a secret.

use std::sync::Arc;

use super::auth::{TOKEN_NAME_BYTES_MAX, TokenAccess, TokenScope};
use crate::services::requester::Requester;
use tidings_core::grammar::parse_word;
use tidings_core::records::check_name;

const REGISTER_FORM: &str = "write TOKEN register services=web,web-* name=shop, with no space in the list";

#[derive(Clone, Copy, PartialEq, Eq)]
enum ScopeWord {
    Read,
    Register,
    Write,
    Export,
}

/// The scope and the settings of a token.
pub(super) fn parse_access<'a>(mut words: impl Iterator<Item = &'a str>) -> Result<TokenAccess, String> {
    let scope = ScopeWord::parse(words.next().unwrap_or_default())?;
    let is_limited = scope == ScopeWord::Register;
    let mut requester = Requester::default();
    for word in words {
        match word.split_once('=') {
            Some(("name", name)) if requester.token_name.is_none() && is_name(name) => {
                requester.token_name = Some(name.into());
            }
            Some(("name", _)) => {
                return Err(format!("a token has one name, of 1 to {TOKEN_NAME_BYTES_MAX} bytes"));
            }
            Some(("services", list)) if is_limited && requester.services.is_none() => {
                requester.services = Some(parse_patterns("services", list)?);
            }
            Some(("topics", list)) if is_limited && requester.topics.is_none() => {
                requester.topics = Some(parse_patterns("topics", list)?);
            }
            _ if is_limited => return Err(format!("a word is unknown or repeated; {REGISTER_FORM}")),
            None if scope != ScopeWord::Write && !looks_like_limit(word) => {}
            _ => {
                return Err(format!(
                    "only name= applies to this scope, and a comment begins with #; to limit a token, \
                         {REGISTER_FORM}"
                ));
            }
        }
    }
    if requester.topics.is_some() {
        requester.services.get_or_insert_default();
    }
    if is_limited && requester.services.is_none() {
        return Err(format!("the services are missing; {REGISTER_FORM}"));
    }
    Ok(TokenAccess { scope: scope.for_all_services(), requester })
}

impl ScopeWord {
    fn parse(word: &str) -> Result<Self, &'static str> {
        let all =
            [("read", Self::Read), ("register", Self::Register), ("write", Self::Write), ("export", Self::Export)];
        parse_word(word, &all).map_err(|_| "the token must be followed by read or write, or by export or register")
    }

    const fn for_all_services(self) -> Option<TokenScope> {
        match self {
            Self::Read | Self::Register => Some(TokenScope::Read),
            Self::Write => Some(TokenScope::Write),
            Self::Export => None,
        }
    }
}

fn looks_like_limit(word: &str) -> bool {
    let key = word.split(':').next().unwrap_or_default();
    ["services", "topics"].iter().any(|limit| key.eq_ignore_ascii_case(limit))
}

fn is_name(name: &str) -> bool {
    (1..=TOKEN_NAME_BYTES_MAX).contains(&name.len()) && !name.contains(char::is_control)
}

fn parse_patterns(what: &str, list: &str) -> Result<Arc<[String]>, String> {
    let parse = |(index, pattern): (usize, &str)| {
        if pattern.contains(['"', '\'', '=', ';', '{']) || check_name("service", &pattern.replace('*', "x")).is_err() {
            return Err(format!("entry {} of the {what} is no name or pattern; {REGISTER_FORM}", index + 1));
        }
        Ok(pattern.to_owned())
    };
    list.split(',').enumerate().map(parse).collect()
}
