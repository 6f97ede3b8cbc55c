//! The metrics of a member as text for Prometheus. The agent writes its own metrics with the same parts.

mod displayed;
mod identity;
mod member;
mod services;
mod table;
mod text;

pub use self::displayed::{DisplayedCounters, counter, counters, gauge};
pub use self::member::{AddedSeries, write_member};
pub use self::services::{SELECTIONS_SHOWN_MAX, SERVICES_SHOWN_MAX};
pub use self::table::{LIMITS_HIT, MEMBER_COUNTERS};
pub use self::text::{Labels, MetricFamily, MetricKind, MetricsFormat, MetricsPage};
