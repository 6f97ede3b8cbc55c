//! What the detector does only for members of earlier releases.

pub(super) mod recovery;
