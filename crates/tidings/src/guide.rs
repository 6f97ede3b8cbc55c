#![doc = include_str!("../guide.md")]

// The links of the guide are resolved in this module.
#[allow(unused_imports)]
use crate::{registry::*, select::*, *};
