//! Whether the release of a member is older than another.

use semver::Version;

use tidings_agent_runtime::v2::MemberJson;

/// The release of a member if it is older than this program.
pub(super) fn outdated_release(member: &MemberJson) -> Option<&str> {
    Some(&*member.software).filter(|release| order(release) < order(env!("CARGO_PKG_VERSION")))
}

/// Orders releases by their numbers. A text that is no version counts as older than all.
pub(super) fn order(release: &str) -> Option<Version> {
    Version::parse(release).ok()
}
