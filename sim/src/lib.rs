//! A deterministic network simulator that runs the tidings core in simulated time.
//!
//! One seed determines all random choices: delays and losses of the links, the seeds of the nodes, and what an
//! experiment changes and when. The same seed gives exactly the same run, which can be checked with [`World::hash`].
//! The simulation uses no real clock, no socket and no thread. Several worlds may run in parallel, each in one thread.
//!
//! | module | contents |
//! |---|---|
//! | [`world`] | hosts, processes, links and faults in simulated time, with the trace and the invariants |
//! | [`scenario`] | the format of scenario files, and the library of them |
//! | [`run`] | one run of a scenario, with its failures and figures |
//! | [`figures`] | what each figure means, and the statistics of several runs |
//! | [`baseline`] | medians of the times and the traffic in the library, compared with stored ones |
//! | [`sweep`] | runs over a grid of settings |
//! | [`tune`] | the search for the heartbeat interval and the timeout |
//! | [`fuzz`] | random scenarios, and the reduction of failing ones |
//! | [`agents`] | random histories of clients and operators at agents, checked against a model |
//! | [`experiment`] | measurements with a target, and comparisons with theory and with real processes |
//! | [`replay`] | replay of recordings from live members |
//! | [`html`] | results as an HTML page |
//! | [`playground`] | a cluster to play with in the browser |
//! | [`text_file`] | reading the files that a user names |

pub mod agents;
pub mod baseline;
pub mod experiment;
pub mod figures;
pub mod fuzz;
pub mod html;
pub mod playground;
pub mod replay;
pub mod run;
pub mod scenario;
pub mod sweep;
pub mod text_file;
pub mod tune;
pub mod world;

pub use self::world::{check, event_view, reachability_log, report_log};

pub use world::link::LinkConfig;
pub use world::{HostIndex, HostSoftware, World, WorldConfig};
