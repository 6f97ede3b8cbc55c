//! What several benchmarks need.

pub mod filled;
pub mod large_catalogue;
