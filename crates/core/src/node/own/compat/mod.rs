//! What this member publishes only for members of earlier releases.

pub(super) mod stall_record;
