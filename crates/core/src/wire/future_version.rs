//! Imitates a future wire version, for tests of clusters in which only some members use it. It writes sections,
//! fields and kinds of records that the present version does not know. A node announces with `Tuning::wire_newest` that
//! it supports that version too.

use std::cell::Cell;

/// The content of each section and field that only the future version has.
pub(super) const NEW_CONTENT: &str = "of the future";

/// The tag of a section, and of a field in every record, that the present version does not know.
pub(super) const TAG: u8 = 200;

/// A kind of record that the present version does not know.
pub(super) const KIND: u8 = 201;

/// Instances of the service with this name are published as records of the kind [`KIND`].
pub(crate) const NEW_KIND: &str = "of-a-new-kind";

thread_local! {
    static IS_NEWER: Cell<bool> = const { Cell::new(false) };
}

pub(super) fn is_newer() -> bool {
    IS_NEWER.get()
}

/// Runs `doing` with the future wire version if `is_newer`, otherwise with the present one.
pub(crate) fn with_version<R>(is_newer: bool, doing: impl FnOnce() -> R) -> R {
    IS_NEWER.set(is_newer);
    let done = doing();
    IS_NEWER.set(false);
    done
}
