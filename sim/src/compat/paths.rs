//! The Rust paths of release 0.1.0. Each module here holds the old names of one module, which imports them with a
//! glob. `tests/releases/948440e/rust/left-out.txt` lists what has no successor.

#![doc(hidden)]

pub(crate) mod root {
    pub use super::world::Mode;

    pub mod marks {
        tidings_core::renamed_types! { Marks = crate::reachability_log::ReachabilityLog; }
    }

    pub mod page {
        pub use crate::html::{MeanResult, ResultFile, RunResult, SweepRow, page};
    }

    pub mod shadow {
        tidings_core::renamed_types! { Shadow = crate::event_view::EventView; }
    }

    pub mod watch {
        use crate::report_log::{
            CanarySpread, FOLLOWED_TAG_PREFIX, ProcessCrash, ReportLog, StartKey, UnreachableReport,
            UnreachableReportCounts,
        };

        pub use crate::report_log::ReportAccuracy as Verdict;

        tidings_core::renamed_constants! { FOLLOWED: char = FOLLOWED_TAG_PREFIX; }
        tidings_core::renamed_types! {
            Canary = CanarySpread;
            Downs = UnreachableReportCounts;
            Loss = ProcessCrash;
            Notice = UnreachableReport;
            Start = StartKey;
            Watch = ReportLog;
        }
    }
}

pub(crate) mod check {
    use crate::World;
    use crate::check::{
        CONVERGENCE_CHECKS, ConvergenceCheck, HighestVersions, ListedRecord, PublishedVersions, WithdrawnVersions,
        events_add_up_to_the_views, no_node_has_stopped, only_published_versions_are_listed,
        running_members_are_listed, stopped_members_are_not_listed,
    };

    tidings_core::renamed_constants! { PROMISES: &[ConvergenceCheck] = CONVERGENCE_CHECKS; }
    tidings_core::renamed_types! {
        Highest = HighestVersions;
        Ledger = PublishedVersions;
        Listed = ListedRecord;
        Promise = ConvergenceCheck;
        Withdrawn = WithdrawnVersions;
    }
    tidings_core::renamed_functions! {
        fn all_were_told_the_same(world: &World) -> Result<(), String> = events_add_up_to_the_views;
        fn nobody_stopped(world: &World) -> Result<(), String> = no_node_has_stopped;
        fn only_what_was_made(made: &Ledger, listed: &[Listed]) -> Result<(), String> =
            only_published_versions_are_listed;
        fn the_dead_are_gone(world: &World) -> Result<(), String> = stopped_members_are_not_listed;
        fn the_living_are_seen(world: &World) -> Result<(), String> = running_members_are_listed;
    }
}

pub(crate) mod compare {
    use crate::compare::{ComparedMedian, MedianComparison};

    tidings_core::renamed_types! {
        Comparison = MedianComparison;
        Row = ComparedMedian;
    }
}

pub(crate) mod experiment {
    use std::time::Duration;

    use crate::World;
    use crate::experiment::{ExperimentOptions, Measurement, MeasurementLimit, estimate_accuracy, random_faults};

    tidings_core::renamed_types! {
        Figure = Measurement;
        Setting = ExperimentOptions;
        Target = MeasurementLimit;
    }
    tidings_core::renamed_functions! {
        fn trouble(world: &mut World, nodes: usize, span: Duration) -> Result<Vec<Figure>, String> = random_faults;
    }

    #[deprecated = "run the experiment `named(\"estimate\")`"]
    pub fn promise(world: &mut World, nodes: usize) -> Result<Vec<Figure>, String> {
        estimate_accuracy(world, nodes)
    }
}

pub(crate) mod fault {
    use crate::fault::ActiveFault;

    pub use crate::fault::WorldFault as Fault;

    tidings_core::renamed_types! { Lasting = ActiveFault; }
}

pub(crate) mod foca_node {
    tidings_core::renamed_types! { Probes = crate::foca_node::ProbeCounts; }
}

pub(crate) mod fuzz {
    pub use crate::fuzz::FaultKind as Kind;
}

pub(crate) mod hosts {
    pub use crate::hosts::{HostSelector as Hosts, HostSelectorError as HostsError};
}

pub(crate) mod link {
    pub use crate::link::DatagramFate as Fate;

    tidings_core::renamed_types! { Link = crate::link::NetworkLinks; }
}

pub(crate) mod oracle {
    use crate::oracle::{IntervalTotals, TheoryComparison};

    tidings_core::renamed_types! {
        Comparison = TheoryComparison;
        Interval = IntervalTotals;
    }
}

pub(crate) mod replay {
    pub use crate::replay::ReplayEnd as End;
}

pub(crate) mod report {
    use crate::report::{ExperimentOutcome, ExperimentResults, MeasurementSummary};

    tidings_core::renamed_types! {
        Found = ExperimentResults;
        FoundFigure = MeasurementSummary;
        Outcome = ExperimentOutcome;
    }
}

pub(crate) mod run {
    use crate::run::{RunFrames, RunOptions, RunOutcome};

    tidings_core::renamed_types! {
        Film = RunFrames;
        Options = RunOptions;
        Outcome = RunOutcome;
    }
}

pub(crate) mod scenario {
    pub use crate::timeline::{
        Churn, ClockRate, ClockStep, CutDirection as Ways, LossAt, Register, Slow, Step, TakeAddress,
    };
}

pub(crate) mod sweep {
    tidings_core::renamed_types! { Row = crate::sweep::SweepResult; }
}

pub(crate) mod trace {
    pub use crate::trace::DisplayTime as Clock;
}

pub(crate) mod tune {
    use crate::tune::{RttMatrix, TuneRequirements, requirements};
    use crate::units::{Rate, Span};

    pub use crate::compat::tune::*;
    pub use crate::tune::NetworkSource as NetworkName;

    tidings_core::renamed_types! {
        Answer = TuneResult;
        Candidate = TriedSettings;
        Matrix = RttMatrix;
        Measured = TuneMeasurements;
        Question = TuneRequest;
        Wishes = TuneRequirements;
    }
    tidings_core::renamed_functions! {
        fn wishes(detect_p99: Span, false_per_month: f64, budget: Rate) -> Wishes = requirements;
    }
}

pub(crate) mod world {
    use crate::world::{FinishedDrain, HostTraffic, WorldCounters};

    pub use crate::world::HostSoftware as Mode;

    tidings_core::renamed_types! {
        Drain = FinishedDrain;
        Fates = WorldCounters;
        Traffic = HostTraffic;
    }
}
