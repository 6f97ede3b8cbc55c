//! The mechanisms of failure detection, which the simulator leaves out one at a time. `docs/design/mechanisms.md`
//! says what each does, and which scenario fails without it.

/// A sign that begins the detection, a procedure that probes or confirms, or a brake that delays a verdict or a return.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "docs/design/mechanisms.md describes them")]
pub enum DetectorMechanism {
    Heartbeats,
    FurtherSuccessors,
    RoundsForLost,
    Swim,
    Doubts,
    ClosedPorts,
    Retries,
    QuickCheck,
    Helpers,
    KnownHelper,
    FurtherHelpers,
    LookBeyondCut,
    SecondSuspicion,
    CutCheck,
    RollCall,
    HostProbe,
    FinalCheck,
    LossRefutation,
    SteadyReturn,
    HealthScore,
    OwnStalls,
    StallFigures,
    MachinePause,
    Spikes,
    Backoff,
    MeasuredLoss,
    RefutationWait,
    Disputes,
    Isolation,
    FewSuspicions,
    FailureLimit,
    PartitionHold,
    LateReports,
}

#[cfg(feature = "hostile")]
impl DetectorMechanism {
    /// All mechanisms.
    pub const ALL: &[Self] = &[
        Self::Heartbeats,
        Self::FurtherSuccessors,
        Self::RoundsForLost,
        Self::Swim,
        Self::Doubts,
        Self::ClosedPorts,
        Self::Retries,
        Self::QuickCheck,
        Self::Helpers,
        Self::KnownHelper,
        Self::FurtherHelpers,
        Self::LookBeyondCut,
        Self::SecondSuspicion,
        Self::CutCheck,
        Self::RollCall,
        Self::HostProbe,
        Self::FinalCheck,
        Self::LossRefutation,
        Self::SteadyReturn,
        Self::HealthScore,
        Self::OwnStalls,
        Self::StallFigures,
        Self::MachinePause,
        Self::Spikes,
        Self::Backoff,
        Self::MeasuredLoss,
        Self::RefutationWait,
        Self::Disputes,
        Self::Isolation,
        Self::FewSuspicions,
        Self::FailureLimit,
        Self::PartitionHold,
        Self::LateReports,
    ];
}

/// The mechanisms that are left out. Without the feature `hostile` there are none, and the compiler removes the
/// switches.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct LeftOutMechanisms {
    /// A bit for each mechanism.
    #[cfg(feature = "hostile")]
    pub(super) which: u64,
}

impl LeftOutMechanisms {
    #[cfg(feature = "hostile")]
    pub(super) const fn is(self, mechanism: DetectorMechanism) -> bool {
        self.which & (1 << mechanism as u8) != 0
    }

    #[cfg(not(feature = "hostile"))]
    pub(super) const fn is(self, _: DetectorMechanism) -> bool {
        false
    }
}
