//! Whether the release of a member is older than another.

use semver::Version;

use tidings_agent_runtime::v2::MemberJson;

/// The oldest release that may share a cluster with this one. Its Hello equals that of the two releases before it, so
/// members cannot refuse those.
pub(super) const OLDEST_SUPPORTED: Version = Version::new(0, 2, 0);

/// Whether a release is too old to share a cluster with this one.
pub(super) fn is_unsupported(release: &str) -> bool {
    order(release).is_some_and(|release| release < OLDEST_SUPPORTED)
}

/// The release of a member if it is older than this program.
pub(super) fn outdated_release(member: &MemberJson) -> Option<&str> {
    Some(&*member.software).filter(|release| order(release) < order(env!("CARGO_PKG_VERSION")))
}

/// Orders releases by their numbers. A text that is no version counts as older than all.
pub(super) fn order(release: &str) -> Option<Version> {
    Version::parse(release).ok()
}
