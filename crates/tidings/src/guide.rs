#![doc = include_str!("guide_links.txt")]
#![doc = include_str!("../guide.md")]
#![allow(rustdoc::redundant_explicit_links, reason = "these definitions replace those that lead to source files")]

// The links of the guide are resolved in this module.
#[allow(unused_imports)]
use crate::{registry::*, select::*, *};
