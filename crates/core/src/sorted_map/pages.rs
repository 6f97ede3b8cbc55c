//! A list of at least one page. A sole page needs no allocation for the list, and most maps have only one.

use std::iter::{Chain, Once, once};
use std::ops::{Deref, DerefMut};
use std::{mem, slice, vec};

#[derive(Clone)]
pub(super) enum Pages<T> {
    One(Vec<T>),
    Many(Vec<Vec<T>>),
}

pub(super) type IntoPages<T> = Chain<Once<Vec<T>>, vec::IntoIter<Vec<T>>>;

impl<T> Pages<T> {
    pub(super) const EMPTY: Self = Self::One(Vec::new());

    /// The list, to add or remove pages. One must remain.
    pub(super) fn list(&mut self) -> &mut Vec<Vec<T>> {
        match self {
            Self::Many(pages) => pages,
            Self::One(page) => {
                *self = Self::Many(vec![mem::take(page)]);
                self.list()
            }
        }
    }

    /// All pages, and perhaps an empty one before them.
    pub(super) fn take(&mut self) -> IntoPages<T> {
        match mem::replace(self, Self::EMPTY) {
            Self::One(page) => once(page).chain(Vec::new()),
            Self::Many(pages) => once(Vec::new()).chain(pages),
        }
    }
}

impl<T> Deref for Pages<T> {
    type Target = [Vec<T>];

    fn deref(&self) -> &[Vec<T>] {
        match self {
            Self::One(page) => slice::from_ref(page),
            Self::Many(pages) => pages,
        }
    }
}

impl<T> DerefMut for Pages<T> {
    fn deref_mut(&mut self) -> &mut [Vec<T>] {
        match self {
            Self::One(page) => slice::from_mut(page),
            Self::Many(pages) => pages,
        }
    }
}
