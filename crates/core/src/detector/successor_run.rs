//! How many successors on the ring a round probes: one, and more while these are silent.

/// How many more successors are probed after the first silent one. To start with two instead of four found the last
/// member of a failed group 0.1 s later.
const FURTHER_SUCCESSORS: u32 = 4;
/// How often [`FURTHER_SUCCESSORS`] doubles along a run of silent members, at most. With a factor of four instead of
/// two, silent members were found no sooner, and a partition of 128 members cost a third more packets in its worst
/// second.
const FURTHER_DOUBLED_MAX: u32 = 6;

/// The successors that one round has probed so far.
#[derive(Debug)]
pub(super) struct SuccessorRun {
    /// How many more successors that answer must be probed before the round stops.
    wanted: u32,
    /// The number of silent members at the start of the run.
    silent: u32,
    /// Whether all members so far were silent.
    is_silent: bool,
}

impl SuccessorRun {
    pub(super) const fn new() -> Self {
        Self { wanted: 1, silent: 0, is_silent: true }
    }

    /// Notes that a successor is probed. Returns whether to probe the next successor as well. A suspected member never
    /// counts as one that answers.
    pub(super) fn note(&mut self, is_silent: bool, is_suspected: bool) -> bool {
        self.is_silent &= is_silent;
        if self.is_silent {
            self.wanted = self.wanted.max(FURTHER_SUCCESSORS << self.silent.min(FURTHER_DOUBLED_MAX));
            self.silent += 1;
        } else if !is_suspected {
            self.wanted -= 1;
        }
        self.wanted > 0
    }
}
