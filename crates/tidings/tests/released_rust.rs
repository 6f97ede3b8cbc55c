//! Rust programs that were written against the library of a release still compile, and its examples still work.
//! `tests/released_rust.rs` in the root of the repository says what to do about an error.

#[path = "../../../tests/releases/frozen_rust.rs"]
mod frozen_rust;
#[path = "../../../tests/releases/type_checks.rs"]
mod type_checks;

use std::path::Path;

use frozen_rust::{assert_each_check_is_included, assert_each_program_is_included, include_releases};
use tidings::registry::ForgetRefusal;
use tidings::select::chain::When;

include_releases! {
    newest = "../../../tests/releases/9a10eb2/rust/tidings.rs",
    earlier = "../../../tests/releases/earlier/tidings.rs",
    axum_948440e = "../../../tests/releases/948440e/rust/programs/axum.rs",
    call_948440e = "../../../tests/releases/948440e/rust/programs/call.rs",
    embed_948440e = "../../../tests/releases/948440e/rust/programs/embed.rs",
    readme_948440e = "../../../tests/releases/948440e/rust/programs/readme.rs",
    tonic_948440e = "../../../tests/releases/948440e/rust/programs/tonic.rs",
    axum_f32790b = "../../../tests/releases/f32790b/rust/programs/axum.rs",
    call_f32790b = "../../../tests/releases/f32790b/rust/programs/call.rs",
    embed_f32790b = "../../../tests/releases/f32790b/rust/programs/embed.rs",
    readme_f32790b = "../../../tests/releases/f32790b/rust/programs/readme.rs",
    tonic_f32790b = "../../../tests/releases/f32790b/rust/programs/tonic.rs",
    readme_d5a7355 = "../../../tests/releases/d5a7355/rust/programs/readme.rs",
    axum_d28bbb6 = "../../../tests/releases/d28bbb6/rust/programs/axum.rs",
    call_d28bbb6 = "../../../tests/releases/d28bbb6/rust/programs/call.rs",
    embed_d28bbb6 = "../../../tests/releases/d28bbb6/rust/programs/embed.rs",
    readme_d28bbb6 = "../../../tests/releases/d28bbb6/rust/programs/readme.rs",
    tonic_d28bbb6 = "../../../tests/releases/d28bbb6/rust/programs/tonic.rs",
    cache_bd0cbe0 = "../../../tests/releases/bd0cbe0/rust/programs/cache.rs",
    languages_bd0cbe0 = "../../../tests/releases/bd0cbe0/rust/programs/languages-service.rs",
    cache_9a10eb2 = "../../../tests/releases/9a10eb2/rust/programs/cache.rs",
    deployed_9a10eb2 = "../../../tests/releases/9a10eb2/rust/programs/deployed-service.rs",
    [only_compiled]
    "../../../tests/releases/f32790b/rust/programs/shop.rs",
    "../../../tests/releases/d5a7355/rust/programs/shop.rs",
    "../../../tests/releases/d28bbb6/rust/programs/shop.rs",
}

// Variants of 0.1.0 that are constants today. The frozen checks match references, so they leave these out.
#[allow(deprecated)]
const _: (When, ForgetRefusal) = (When::Nobody, ForgetRefusal::Ourselves);

#[test]
fn the_rust_of_every_release_is_compiled() {
    let releases = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/releases");
    assert_each_check_is_included(&releases, INCLUDED, "tidings");
    assert_each_program_is_included(&releases, INCLUDED);
}
