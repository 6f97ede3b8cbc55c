//! Puts the verdict on an instance's calls into words, the same on every screen.

use tidings_core::view::calls::{CallVerdict, JudgedEntry};

use super::table::{Cell, GREEN, RED, YELLOW};
use tidings_agent_runtime::v2::InstanceJson;

/// Whether an instance gets calls, and why.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct InstanceCalls {
    pub verdict: CallVerdict,
    /// Lists that carry weights have an instance with the weight 0, but it gets no calls.
    pub(super) has_weight: bool,
}

impl InstanceCalls {
    pub fn of_entry((one, verdict): JudgedEntry<'_>) -> Self {
        Self { verdict, has_weight: one.instance.has_weight() }
    }

    /// The verdict that an agent has sent.
    pub fn of_json(one: &InstanceJson) -> Self {
        let verdict = match one.gets_calls {
            true if one.healthy => CallVerdict::Healthy,
            true => CallVerdict::LastResort,
            false if one.kept => CallVerdict::Reserve,
            false => CallVerdict::Out,
        };
        Self { verdict, has_weight: one.record.weight > 0 }
    }

    pub const fn gets_calls(self) -> bool {
        self.verdict.gets_calls() && self.has_weight
    }

    /// For the column `CALLS`.
    pub fn cell(self) -> Cell {
        let (text, style) = match self.verdict {
            _ if self.verdict.gets_calls() && !self.has_weight => ("no, weight 0", YELLOW),
            CallVerdict::Healthy => ("yes", GREEN),
            CallVerdict::LastResort => ("yes, kept", YELLOW),
            CallVerdict::Reserve => ("no, in reserve", YELLOW),
            CallVerdict::Out => ("no", RED),
        };
        (text.to_owned(), style)
    }

    /// What follows the name of the instance in a sentence.
    pub const fn words(self) -> &'static str {
        match self.verdict {
            _ if self.verdict.gets_calls() && !self.has_weight => "gets no calls, because its weight is 0",
            CallVerdict::Healthy => "gets calls",
            CallVerdict::LastResort => "gets calls: it is kept, and no instance is healthy",
            CallVerdict::Reserve => "gets no calls while another instance is healthy; it is kept in reserve",
            CallVerdict::Out => "gets no calls",
        }
    }
}
