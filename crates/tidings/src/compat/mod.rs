//! What release 948440e named or stored differently. No other code depends on this module, except at the places that
//! `tests/tidy.rs` lists.
