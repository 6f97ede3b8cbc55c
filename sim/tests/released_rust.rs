//! Rust programs that were written against the simulator of a release still compile. `tests/released_rust.rs` in the
//! root of the repository says what to do about an error.

#[path = "../../tests/releases/frozen_rust.rs"]
mod frozen_rust;
#[allow(dead_code, reason = "the checks of the simulator need only a part of it")]
#[path = "../../tests/releases/type_checks.rs"]
mod type_checks;

use std::path::Path;

use frozen_rust::{assert_each_check_is_included, include_releases};
use tidings_sim::replay::ReplayEnd;
use tidings_sim::report_log::ReportAccuracy;

include_releases! {
    newest = "../../tests/releases/9a10eb2/rust/tidings_sim.rs",
    earlier = "../../tests/releases/earlier/tidings_sim.rs",
}

// Variants of 0.1.0 that are constants today. The frozen checks match references, so they leave these out.
#[allow(deprecated)]
const _: (ReplayEnd, ReportAccuracy) = (ReplayEnd::Asked, ReportAccuracy::Across);

#[test]
fn the_rust_of_every_release_is_compiled() {
    let releases = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/releases");
    assert_each_check_is_included(&releases, INCLUDED, "tidings_sim");
}
