//! A deterministic network simulator that runs the tidings core in simulated time.
//!
//! One seed determines all random choices: delays and losses of the links, the seeds of the nodes, and what an
//! experiment changes and when. The same seed gives exactly the same run, which can be checked with [`World::hash`].
//! The simulation uses no real clock, no socket and no thread. Several worlds may run in parallel, each in one thread.
//!
//! | module | contents |
//! |---|---|
//! | [`queue`] | the event queue, ordered by time |
//! | [`units`] | time spans, shares, rates and sizes as text |
//! | [`link`] | links between hosts: delay, loss, cuts and partitions |
//! | [`process`] | the process on a host: tidings, or plain foca ([`foca_node`]) |
//! | [`world`] | the hosts, the processes on them, and the faults that can be injected |
//! | [`fault`] | the kinds of faults, and how to tell that a fault had an effect |
//! | [`report_log`], [`reachability_log`] | what members reported about each other, and when |
//! | [`missing_members`] | how long healthy members are missing from views |
//! | [`check`] | invariants, and conditions for convergence after all faults have ended |
//! | [`event_view`] | the view that a node's events add up to, for comparison with the node |
//! | [`text_file`] | reading the files that a user names |
//! | [`hosts`] | choices of hosts in scenario files |
//! | [`scenario`] | the format of scenario files |
//! | [`timeline`] | the steps of a scenario: what happens, and when |
//! | [`library`] | the scenarios that come with the simulator |
//! | [`run`] | one run of a scenario, with its failures and metrics |
//! | [`fuzz`] | random scenarios, and the reduction of failing ones |
//! | [`agents`] | random histories of clients and operators at agents, checked against a model |
//! | [`pooled`] | the figures of several runs |
//! | [`statistics`] | percentiles, intervals and limits |
//! | [`sweep`] | runs over a grid of settings |
//! | [`tune`] | the search for the heartbeat interval and the timeout |
//! | [`oracle`] | comparison with theory and with published measurements |
//! | [`replay`] | replay of recordings from live members |
//! | [`html`] | results as an HTML page |
//! | [`glossary`] | what each metric means |
//! | [`playground`] | a cluster to play with in the browser |
//! | [`trace`] | a hash over everything that happens, and one line of text per event |
//! | [`experiment`] | measurements with a target |
//! | [`report`] | the results of an experiment over many seeds |
//! | [`compare`] | comparison with measurements of real processes |

mod acquaintance;
pub mod agents;
pub mod compare;
mod dead_members;
pub mod experiment;
pub mod fault;
mod fault_figures;
pub mod foca_node;
pub mod fuzz;
pub mod glossary;
pub mod hosts;
pub mod html;
pub mod library;
pub mod link;
#[cfg(test)]
mod mechanisms;
pub mod missing_members;
pub mod oracle;
pub mod playground;
pub mod pooled;
pub mod process;
pub mod queue;
pub mod replay;
pub mod report;
pub mod run;
pub mod scenario;
pub mod statistics;
pub mod sweep;
pub mod text_file;
pub mod timeline;
pub mod trace;
pub mod tune;
pub mod units;
mod words;
pub mod world;

pub use self::world::{check, event_view, reachability_log, report_log};

pub use link::LinkConfig;
pub use world::{HostIndex, HostSoftware, World, WorldConfig};
