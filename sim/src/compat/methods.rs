//! Methods and variants of release 0.1.0 that were renamed, or have moved to another type.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tidings_core::effect::InputError;
use tidings_core::membership::{NodeId, Peer};
use tidings_core::records::{Instance, Key, Owner};
use tidings_core::time::Time;
use tidings_core::{renamed_constants, renamed_functions};

use crate::check::ListedRecord;
use crate::event_view::EventView;
use crate::fault::{ActiveFault, FaultError, WorldFault};
use crate::link::NetworkLinks;
use crate::queue::Queue;
use crate::reachability_log::ReachabilityLog;
use crate::replay::ReplayEnd;
use crate::report::{ExperimentResults, Summary};
use crate::report_log::{ReportAccuracy, ReportLog, StartKey};
use crate::tune::TuneMeasurements;
use crate::{HostIndex, World};

impl EventView {
    renamed_functions! {
        const fn belongs_to(host: usize) -> bool = Self::is_kept_for;
        fn offered(self: &Self) -> impl Iterator<Item = (NodeId, &Key, &Arc<Instance>)> = Self::present_instances;
        fn is_known(self: &Self, members: &[Peer], listed: &[ListedRecord]) -> Result<(), String> = Self::check_against;
        fn is_all(self: &Self, members: &[Peer], listed: &[ListedRecord]) -> Result<(), String> = Self::check_complete;
        fn is_like(self: &Self, other: &Self) -> Result<(), String> = Self::check_equal;
    }
}

impl NetworkLinks {
    renamed_functions! {
        fn split(self: &mut Self, groups: &[Vec<usize>]) = Self::partition;
        fn unite(self: &mut Self) = Self::end_partition;
        fn mend(self: &mut Self, from: usize, to: usize) = Self::end_cut;
        fn calm(self: &mut Self) = Self::clear_loss;
    }
}

impl<E> Queue<E> {
    #[doc(hidden)]
    #[deprecated = "use `Self::peek`"]
    pub fn next_at(&self) -> Option<Time> {
        self.peek().map(|(at, _)| at)
    }
}

impl ReachabilityLog {
    renamed_functions! {
        fn two_minds_max(self: &Self, observers: &BTreeSet<HostIndex>, end: Time) -> Duration = Self::disagreement_max;
        fn share_out(self: &Self, about: StartKey, observers: &BTreeSet<HostIndex>, begin: Time, end: Time) -> f64 =
            Self::unreachable_share;
        fn out_and_back(self: &Self, about: StartKey, observers: &BTreeSet<HostIndex>, fault: (Time, Time), now: Time)
            -> (Duration, Duration) = Self::detection_and_recovery;
        fn told_in(self: &Self) -> Vec<usize> = Self::report_moments;
    }
}

impl ReplayEnd {
    renamed_constants! { Asked: Self = Self::BeforeEnd; }
}

impl ReportAccuracy {
    renamed_constants! { Across: Self = Self::Partitioned; }
}

impl ReportLog {
    renamed_functions! { const fn marks(self: &Self) -> &ReachabilityLog = Self::reachability_log; }
}

impl Summary {
    renamed_functions! { fn found(self: &Self) -> ExperimentResults = Self::results; }
}

impl TuneMeasurements {
    renamed_functions! { fn false_below(self: &Self) -> f64 = Self::false_per_month_limit; }
}

impl WorldFault {
    renamed_functions! { fn begin(self: &Self, world: &mut World) -> Result<ActiveFault, FaultError> = Self::inject; }
}

/// Declares deprecated methods of [`World`] that ask its ground truth.
macro_rules! moved_to_ground_truth {
    ($(fn $old:ident($($argument:ident: $type:ty),*) -> $result:ty = $new:ident;)*) => {$(
        #[doc(hidden)]
        #[deprecated = concat!("use `ground_truth().", stringify!($new), "`")]
        pub fn $old(&self, $($argument: $type),*) -> $result {
            self.ground_truth().$new($($argument),*)
        }
    )*};
}

impl World {
    renamed_functions! {
        fn call_for_canary(self: &mut Self, host: HostIndex) -> Result<(), InputError> = Self::request_canary;
        fn told_at(self: &Self) -> Time = Self::events_processed_at;
        const fn watch(self: &Self) -> &ReportLog = Self::report_log;
        const fn watch_mut(self: &mut Self) -> &mut ReportLog = Self::report_log_mut;
        fn shadow(self: &Self, host: HostIndex) -> Option<&EventView> = Self::event_view;
        fn release(self: &mut Self, host: HostIndex) = Self::resume;
        fn take_address(self: &mut Self, host: HostIndex, of: HostIndex) = Self::swap_addresses;
        fn split(self: &mut Self, groups: &[Vec<HostIndex>]) = Self::partition;
        fn mend(self: &mut Self, from: HostIndex, to: HostIndex) = Self::end_cut;
        fn unite(self: &mut Self) = Self::end_partition;
    }
    moved_to_ground_truth! {
        fn is_free(host: HostIndex) -> bool = runs_normally;
        fn is_anomalous(host: HostIndex) -> bool = is_anomalous;
        fn unheard_at(host: HostIndex) -> Option<Time> = undelivered_at;
        fn anomalous() -> impl Iterator<Item = (HostIndex, Time)> = anomalous;
        fn holds() -> impl Iterator<Item = (HostIndex, Time, Time)> = holds;
        fn registered_records() -> BTreeSet<(Owner, Key)> = registered_records;
    }
}
