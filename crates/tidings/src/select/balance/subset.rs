//! Subsets: with many callers and many instances, each caller connects only to a few of the instances.

use crate::select::hash::{bid, instance_hash, key_hash};
use tidings_core::view::ServiceInstance;

/// Gives each caller a few of the instances, by rendezvous hashing. A caller keeps the same ones as long as they exist,
/// and other callers get others. If an instance goes, another one replaces it, and the rest stay.
///
/// How many callers an instance has is random: with c callers, n instances and subsets of size d, an instance has about
/// c d / n callers. The standard deviation is about the square root of this number. Choose the size so that the numbers
/// of callers differ little enough.
///
/// While the instances of its subset [keep failing](crate::select::Picker#preferences), a caller uses the others.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Subset {
    size: usize,
    caller: u64,
}

impl Subset {
    /// A subset of `size` instances, at least one. `caller` is a name that differs between callers, usually that of the
    /// member.
    pub fn of(size: usize, caller: &str) -> Self {
        Self { size: size.max(1), caller: key_hash(caller.as_bytes()) }
    }

    /// Removes the instances that are not in the caller's subset. The remaining instances keep their order.
    pub fn keep(&self, offered: &mut Vec<ServiceInstance>) {
        self.split_off(offered);
    }

    /// Like [`keep`](Self::keep), and returns the removed instances.
    pub(in crate::select) fn split_off(&self, offered: &mut Vec<ServiceInstance>) -> Vec<ServiceInstance> {
        if offered.len() <= self.size {
            return Vec::new();
        }
        let bid = |o: &ServiceInstance| {
            let place = instance_hash(&o.member.name, o.instance.id.as_str());
            bid(self.caller, place, f64::from(o.instance.weight))
        };
        let mut bids: Vec<f64> = offered.iter().map(bid).collect();
        let unsorted = bids.clone();
        let (_, limit, _) = bids.select_nth_unstable_by(self.size - 1, f64::total_cmp);
        let limit = *limit;
        let mut left = self.size;
        let mut each = unsorted.into_iter();
        let is_left_out = |_: &mut ServiceInstance| {
            let is_kept = left > 0 && each.next().is_some_and(|bid| bid <= limit);
            left -= usize::from(is_kept);
            !is_kept
        };
        offered.extract_if(.., is_left_out).collect()
    }
}
