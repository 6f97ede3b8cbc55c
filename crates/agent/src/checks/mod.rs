//! Health checks of service instances: what can be checked, how often, and how many results it takes to change the
//! level of a check. Only the member where an instance is registered runs its checks.
//!
//! Other members learn only of a change of the [`Level`]. They can ask for the output of a failed check.

mod probe;

pub(crate) use self::probe::{KnownListeners, NotRun, run};
pub(crate) use tidings_registrations::checks::secrets;
#[doc(hidden)]
pub use tidings_registrations::checks::url;
pub use tidings_registrations::checks::{
    AliasCheck, CHECK_NAME_BYTES_MAX, CHECK_PARTS_MAX, CHECK_SPAN_MAX, CHECK_TEXT_BYTES_MAX, Check, CheckError,
    CheckKind, CheckOutcome, CommandLine, Function, GrpcCheck, HoldDown, HttpCheck, INTERVAL, Level, OUTPUT_BYTES_MAX,
    RESULTS_IN_A_ROW_MAX, SPAN_MIN, TIMEOUT, TlsVerification, UdpCheck,
};
