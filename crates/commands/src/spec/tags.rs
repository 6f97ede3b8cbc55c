//! Joins the tags of several options into the tags of a member.

use tidings::MemberTags;

use crate::exit::{CliFailure, Exit};

/// The tags of all options together. Fails if a key is repeated, or if they are too long.
pub fn merged<'a>(options: impl IntoIterator<Item = &'a MemberTags>) -> Result<MemberTags, CliFailure> {
    MemberTags::new(options.into_iter().flat_map(MemberTags::iter))
        .map_err(|error| CliFailure::caused(Exit::Usage, &error))
}
