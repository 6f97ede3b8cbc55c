//! Imports from sources, and exports to them.

mod regions;
