//! What a health check is: what it checks, how often, and how many results it takes to change its level. The agent runs
//! the checks.

mod error;
mod http_check;
mod kind;
mod level_tracker;
mod outcome;
pub mod secrets;
pub mod url;

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use self::error::{check_bytes, check_span};

pub use self::error::CheckError;
pub use self::http_check::HttpCheck;
pub use self::kind::{AliasCheck, CheckKind, CommandLine, Function, GrpcCheck, TlsVerification, UdpCheck};
pub(crate) use self::level_tracker::{LevelTracker, LevelUpdate};
pub use self::outcome::{CheckOutcome, Level, OUTPUT_BYTES_MAX};

/// Largest size of a check's id, and of its name, in bytes.
pub const CHECK_NAME_BYTES_MAX: usize = 512;

/// Largest size of a check's notes, of a header's value and of a request's body, in bytes.
pub const CHECK_TEXT_BYTES_MAX: usize = 16 * 1024;

/// The maximum number of headers of an HTTP check, and of arguments of a command.
pub const CHECK_PARTS_MAX: usize = 64;

/// The maximum number of successes or failures in a row that a check may require before its level changes.
pub const RESULTS_IN_A_ROW_MAX: u32 = 1_000;

/// Shortest interval, timeout or time to live of a check.
pub const SPAN_MIN: Duration = Duration::from_millis(20);

/// Longest of the times in a check. Consul's clients can send up to 292 years, and some do so to say "never".
const SPAN_MAX: Duration = Duration::from_secs(SPAN_YEARS_MAX * 365 * 24 * 60 * 60);
const SPAN_YEARS_MAX: u64 = 300;

/// Longest time to live of a check that is the lease of a client.
pub const CHECK_SPAN_MAX: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// Default time between the starts of two runs of a check.
pub const INTERVAL: Duration = Duration::from_secs(10);

/// Default time limit for one run of a check.
pub const TIMEOUT: Duration = Duration::from_secs(5);

/// A health check: what to check, how often, and how many results it takes to change the level.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Check {
    /// The id, unique within the agent. If it is empty, the agent sets it when the check is registered: to `service:`
    /// and the id of the instance, followed by `:1`, `:2` and so on if the instance has several checks.
    #[serde(default)]
    pub id: Arc<str>,
    /// The name for display. May be empty.
    #[serde(default)]
    pub name: Arc<str>,
    /// Notes for people. May be empty.
    #[serde(default)]
    pub notes: Arc<str>,
    /// What to check.
    pub kind: CheckKind,
    /// The time between the starts of two runs. If a run takes longer, the next one is delayed. [`INTERVAL`] by
    /// default.
    #[serde(default = "default::interval")]
    pub interval: Duration,
    /// The time limit for one run. A run that exceeds it is critical. [`TIMEOUT`] by default.
    #[serde(default = "default::timeout")]
    pub timeout: Duration,
    /// The level before the first result. Critical by default.
    #[serde(default = "default::initial")]
    pub initial: Level,
    /// The number of successes in a row that make a failed check passing again. At least 1.
    #[serde(default = "default::one")]
    pub successes_before_passing: u32,
    /// The number of failures in a row that change the level from passing to warning. At least 1. Without effect unless
    /// it is less than [`failures_before_critical`](Self::failures_before_critical).
    #[serde(default = "default::one")]
    pub failures_before_warning: u32,
    /// The number of failures in a row that make the check critical. At least 1.
    #[serde(default = "default::one")]
    pub failures_before_critical: u32,
    /// How a flapping check is damped; `None` if it is not. [`Check::new`] damps only checks that the agent runs at an
    /// interval.
    pub hold_down: Option<HoldDown>,
    /// Deregisters the instance after the check has been critical for this long. A check that passes while it is damped
    /// does not count as critical here.
    pub deregister_critical_after: Option<Duration>,
    /// Whether this is the lease of its instance.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_lease: bool,
    /// Whether the agent has added this check, because the instance has no other.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[doc(hidden)]
    pub is_default: bool,
    /// Whether a user has written [`TIMEOUT`] as the timeout. `/v2` has another default, so it must be sent then.
    #[serde(skip)]
    #[doc(hidden)]
    pub states_default_timeout: bool,
    /// For a TCP check, the port that it tries at the present address of the member, in place of its own address.
    #[serde(skip)]
    #[doc(hidden)]
    pub port_at_member: Option<u16>,
    /// For a TCP check, whether it is the default check of `tidings run`, which connects from loopback.
    #[serde(skip)]
    #[doc(hidden)]
    pub is_of_own_program: bool,
    /// For that check on Linux, whether it also watches that the program accepts the connection. A run that finds the
    /// program stalled ends with a warning, which is critical only while the instance has a substitute. For a TTL
    /// check, whether its expiry counts as such a stall.
    #[serde(skip)]
    #[doc(hidden)]
    pub finds_stalls: bool,
    /// Called after each run. A critical result replaces that of the run, and a warning is added to a failed run's
    /// output. With it, `tidings run` says that callers do not reach its program.
    #[serde(skip)]
    #[doc(hidden)]
    pub veto: Option<Function>,
}

impl Check {
    /// The ids of the checks that follow the connection of a client begin with this.
    #[doc(hidden)]
    pub const CONNECTION_PREFIX: &'static str = "connection:";

    pub(crate) fn is_of_connection(&self) -> bool {
        self.id.starts_with(Self::CONNECTION_PREFIX)
    }

    /// Creates a check of this kind, with the defaults that the fields of [`Check`] describe.
    pub fn new(kind: CheckKind) -> Self {
        let hold_down = (!kind.is_level_reported()).then(HoldDown::default);
        Self {
            id: Arc::from(""),
            name: Arc::from(""),
            notes: Arc::from(""),
            kind,
            interval: INTERVAL,
            timeout: TIMEOUT,
            initial: Level::Critical,
            successes_before_passing: 1,
            failures_before_warning: 1,
            failures_before_critical: 1,
            hold_down,
            deregister_critical_after: None,
            is_lease: false,
            is_default: false,
            states_default_timeout: false,
            port_at_member: None,
            is_of_own_program: false,
            finds_stalls: false,
            veto: None,
        }
    }

    /// Creates a check whose level the service reports. The check is critical after `ttl` without a report.
    pub fn ttl(ttl: Duration) -> Self {
        Self::new(CheckKind::Ttl { ttl })
    }

    /// Creates a check that sends a GET request to an `http://` or `https://` URL. Status 2xx is passing, 429 is
    /// warning, and every other status is critical.
    pub fn http(url: impl Into<String>) -> Self {
        Self::new(CheckKind::Http(HttpCheck::new(url)))
    }

    /// Creates a check that opens a TCP connection to `HOST:PORT`.
    pub fn tcp(addr: impl Into<String>) -> Self {
        Self::new(CheckKind::Tcp { addr: addr.into() })
    }

    /// Creates a check that calls a function of this program for each result.
    pub fn function<F, R>(function: F) -> Self
    where
        F: Fn() -> R + Send + Sync + 'static,
        R: Future<Output = CheckOutcome> + Send + 'static,
    {
        Self::new(CheckKind::Function(Function(Arc::new(move || Box::pin(function())))))
    }

    /// Sets the id.
    #[must_use]
    pub fn with_id(mut self, id: &str) -> Self {
        self.id = Arc::from(id);
        self
    }

    /// Sets the name for display.
    #[must_use]
    pub fn with_name(mut self, name: &str) -> Self {
        self.name = Arc::from(name);
        self
    }

    /// Sets the time between the starts of two runs.
    #[must_use]
    pub fn every(mut self, interval: Duration) -> Self {
        self.interval = interval;
        self
    }

    /// Sets the time limit for one run.
    #[must_use]
    pub fn within(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Sets the level before the first result.
    #[must_use]
    pub fn with_initial(mut self, level: Level) -> Self {
        self.initial = level;
        self
    }

    /// Checks that every field is within its limits.
    ///
    /// # Errors
    /// See [`CheckError`].
    pub fn check(&self) -> Result<(), CheckError> {
        check_bytes("check id", &self.id, CHECK_NAME_BYTES_MAX)?;
        check_bytes("check name", &self.name, CHECK_NAME_BYTES_MAX)?;
        check_bytes("check notes", &self.notes, CHECK_TEXT_BYTES_MAX)?;
        if let Some(character) = self.id.chars().find(|c| c.is_control()) {
            return Err(CheckError::Character { what: "check id", character });
        }
        if self.kind.runs_at_interval() {
            check_span("interval", self.interval)?;
            check_span("timeout", self.timeout)?;
        }
        for (what, count) in [
            ("successes_before_passing", self.successes_before_passing),
            ("failures_before_warning", self.failures_before_warning),
            ("failures_before_critical", self.failures_before_critical),
        ] {
            if !(1..=RESULTS_IN_A_ROW_MAX).contains(&count) {
                return Err(CheckError::Range { what, value: count.into(), min: 1, max: RESULTS_IN_A_ROW_MAX.into() });
            }
        }
        if let Some(after) = self.deregister_critical_after {
            check_span("deregister_critical_after", after)?;
        }
        if let Some(hold) = &self.hold_down {
            check_span("hold_down.within", hold.within)?;
            check_span("hold_down.first", hold.first)?;
            check_span("hold_down.longest", hold.longest)?;
        }
        self.kind.check()
    }
}

/// Damps a flapping check. After too many falls to critical, the check must pass without a failure for some time before
/// it is passing again. This time doubles with each further fall. The hold ends early if the service has no other
/// passing instance, or when the falls are older than [`within`](Self::within).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct HoldDown {
    /// The number of falls to critical within [`within`](Self::within) from which the check is damped.
    pub falls: u32,
    /// The period in which falls to critical are counted.
    pub within: Duration,
    /// How long the check must pass after the fall to critical at which the damping starts. Each further fall doubles
    /// this time.
    pub first: Duration,
    /// The longest time for which a damped check must pass before it leaves critical.
    pub longest: Duration,
}

impl Default for HoldDown {
    /// After the third fall to critical within five minutes, the check must pass for 30 s before it leaves critical.
    /// Each further fall doubles this time, up to ten minutes.
    fn default() -> Self {
        Self {
            falls: 3,
            within: Duration::from_secs(5 * 60),
            first: Duration::from_secs(30),
            longest: Duration::from_secs(10 * 60),
        }
    }
}

/// Default values for fields that are missing in a saved check.
mod default {
    use super::{Duration, INTERVAL, Level, TIMEOUT};

    pub(super) const fn interval() -> Duration {
        INTERVAL
    }

    pub(super) const fn timeout() -> Duration {
        TIMEOUT
    }

    pub(super) const fn initial() -> Level {
        Level::Critical
    }

    pub(super) const fn one() -> u32 {
        1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_part_of_a_check_has_a_limit() {
        let http = |change: fn(&mut HttpCheck)| {
            let mut http = HttpCheck::new("http://h/");
            change(&mut http);
            Check::new(CheckKind::Http(http))
        };
        let bad = [
            ("check id", Check::ttl(INTERVAL).with_id(&"x".repeat(CHECK_NAME_BYTES_MAX + 1))),
            ("check id", Check::ttl(INTERVAL).with_id("a\nb")),
            ("check name", Check::ttl(INTERVAL).with_name(&"x".repeat(CHECK_NAME_BYTES_MAX + 1))),
            ("ttl", Check::ttl(Duration::ZERO)),
            ("ttl", Check::ttl(SPAN_MAX + INTERVAL)),
            ("interval", Check::tcp("h:1").every(Duration::ZERO)),
            ("timeout", Check::tcp("h:1").within(Duration::ZERO)),
            ("tcp", Check::tcp("h")),
            ("url", Check::http("ftp://h")),
            ("port", Check::http("http://h:80800/")),
            ("method", http(|http| http.method = "A B".into())),
            ("header name", http(|http| drop(http.headers.insert("a b".into(), vec![])))),
            ("header value", http(|http| drop(http.headers.insert("a".into(), vec!["\n".into()])))),
            ("headers", http(|http| drop(http.headers.insert("a".into(), vec![String::new(); 65])))),
            ("body", http(|http| http.body = "x".repeat(CHECK_TEXT_BYTES_MAX + 1))),
            ("alias", Check::new(CheckKind::Alias(AliasCheck { instance: None, member: None }))),
            ("command", Check::new(CheckKind::Command(CommandLine::default()))),
            ("failures_before_critical", Check { failures_before_critical: 0, ..Check::tcp("h:1") }),
            ("successes_before_passing", Check { successes_before_passing: 1_001, ..Check::tcp("h:1") }),
        ];
        for (what, check) in bad {
            let error = check.check().expect_err(what).to_string();
            assert!(error.contains(what), "{what}: {error}");
        }
        assert_eq!(Check::http("https://h/").check(), Ok(()));
    }
}
