//! The limits of a scenario. They keep a run within the memory of a workstation, and its times within the range of the
//! simulated clock. `docs/reference/scenarios.md` lists them.

use tidings_core::records::limits::RECORD_BYTES_MAX;

use crate::scenario::units::{Size, Span};

/// Maximum number of hosts, those that join later included. Memory grows with the square of their number.
pub const SCENARIO_HOSTS_MAX: usize = 10_000;

/// Maximum number of regions, and of the gateways in each. Every gateway has a connection to every other region.
pub const SCENARIO_REGIONS_MAX: usize = 8;

/// Maximum number of hosts of a scenario with regions. Each keeps a program's view, whose answers are followed.
pub const REGION_HOSTS_MAX: usize = 1_000;

/// Maximum duration of the timeline, and of each wait before and after it: 30 days.
pub const LASTS_MAX: Span = Span::from_secs(30 * 86_400);

/// Minimum interval of a repeated step, and of the probes of plain foca.
pub const EVERY_MIN: Span = Span::from_millis(1);

/// Maximum delay that a link or a fault adds to a packet. It also limits the times of plain foca.
pub const PACKET_DELAY_MAX: Span = Span::from_secs(3_600);

/// Maximum number of entries of one list, such as the timeline. A step takes 2 KB of memory, even if it is empty.
pub const LIST_ENTRIES_MAX: usize = 50_000;

/// Maximum number of times that the timeline affects a host or a link. A pause every millisecond for an hour fits.
pub const EFFECTS_MAX: usize = 5_000_000;

/// Maximum number of changes, registrations, withdrawals and lookups of the workload. All are planned at the start.
pub const WORKLOAD_ACTIONS_MAX: usize = 2_000_000;

/// Maximum number of copies of instances. Each host keeps a copy of every registered instance.
pub const INSTANCE_COPIES_MAX: usize = 100_000_000;

/// Maximum metadata of one instance. The rest of the largest record is left for its name, address and tag.
pub const METADATA_BYTES_MAX: Size = Size(RECORD_BYTES_MAX - 256);

/// Maximum metadata of all instances together.
pub const ALL_METADATA_BYTES_MAX: Size = Size(256 << 20);

/// Maximum of `forget_faster`, of the factor by which a clock runs fast or slow, and of the counts of plain foca.
pub const FACTOR_MAX: u32 = 1_000;

/// Maximum number of seconds by which a step sets a wall clock, forward or back: a hundred years.
pub const CLOCK_STEP_SECS_MAX: i64 = 3_153_600_000;

/// The most values, messages and queries of a scenario, times its hosts. A run remembers each delivery.
pub(super) const DELIVERIES_MAX: usize = 20_000_000;
