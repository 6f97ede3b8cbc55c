//! The figures of runs: their names, their meanings, and their statistics.

pub(crate) mod fault_figures;
pub mod glossary;
pub mod pooled;
pub mod statistics;
