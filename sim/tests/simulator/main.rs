//! The simulator through its public API and its command line.

mod agents;
mod determinism;
mod figures;
mod identity;
mod library;
mod measured;
mod naive_count;
mod noise;
mod playground;
mod promises;
mod readme;
mod regressions;
mod releases;
mod report;
mod scenario_commands;
mod scenario_format;
mod swarm;
mod tune;
mod world;
