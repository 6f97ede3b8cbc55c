//! Collects into a `BTreeMap` or a `BTreeSet` without a sort of its own.

/// For small maps and sets, and for those that are rarely built.
///
/// `Iterator::collect` sorts the items first, and the compiler generates and optimises that sort anew for each call in
/// the source: about 10 KB of machine code each time. For many items that are nearly sorted, `collect` is faster and
/// needs less memory.
pub trait CollectTree: Iterator + Sized {
    /// Inserts the items one by one. As with `collect`, the last value of a key stays.
    fn collect_tree<T: Default + Extend<Self::Item> + IntoIterator<Item = Self::Item>>(self) -> T {
        let mut tree = T::default();
        tree.extend(self);
        tree
    }
}

impl<I: Iterator> CollectTree for I {}
