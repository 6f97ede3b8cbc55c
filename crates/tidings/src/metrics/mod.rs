//! The metrics of a member as text for Prometheus. The agent writes its own metrics with the same parts.

mod counters;
mod identity;
mod member;
mod services;
mod text;

pub use self::member::{AddedSeries, write_member};
pub use self::services::{SELECTIONS_SHOWN_MAX, SERVICES_SHOWN_MAX};
pub use self::text::{Labels, MetricFamily, MetricKind, MetricsFormat, MetricsPage};
