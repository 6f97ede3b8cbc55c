//! Reads the target of a command that acts. An empty one usually comes from a variable that is not set, and must not
//! turn into "all".

use tidings::MemberTags;
use tidings_core::grammar::split_list;

const EMPTY: &str = "must not be empty; is a variable not set?";

pub(super) fn name(text: &str) -> Result<String, &'static str> {
    if text.trim().is_empty() { Err(EMPTY) } else { Ok(text.to_owned()) }
}

/// One name, or several with commas between them.
#[derive(Clone, Debug)]
pub(super) struct TargetNames(pub(super) Vec<String>);

pub(super) fn names(text: &str) -> Result<TargetNames, &'static str> {
    let names: Vec<String> = split_list(text).map(str::to_owned).collect();
    if names.is_empty() { Err(EMPTY) } else { Ok(TargetNames(names)) }
}

/// Each tag narrows the target, so none of a list may be empty.
pub(super) fn tags(text: &str) -> Result<MemberTags, String> {
    if text.split(',').any(|tag| tag.trim().is_empty()) {
        return Err(format!("a tag {EMPTY}"));
    }
    text.parse::<MemberTags>().map_err(|error| error.to_string())
}
