//! The one random history that is known to violate the model, until its fault is mended.

/// One seed with one violation. The same violation in another seed is not known, nor is another one in this seed.
struct KnownViolation {
    fault: &'static str,
    seed: u64,
    begins_with: &'static str,
    /// The line of the history that causes the violation.
    cause: &'static str,
}

/// In this history, host 3 has the member with the library. `cases` has the same fault with a removal.
const KNOWN: KnownViolation = KnownViolation {
    fault: "unanswered-write",
    seed: 7_280,
    begins_with: "lasting-0/ is listed at 3 as [",
    cause: "15.921000s Maintenance(true) at 0: Lost",
};

/// The name of the known fault that has caused this violation.
pub(super) fn known_fault(seed: u64, violation: &str) -> Option<&'static str> {
    let is_known = seed == KNOWN.seed && violation.starts_with(KNOWN.begins_with) && violation.contains(KNOWN.cause);
    is_known.then_some(KNOWN.fault)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_violation_of_one_seed_is_known() {
        let violation = format!("{}]\n  {}", KNOWN.begins_with, KNOWN.cause);
        assert_eq!(known_fault(KNOWN.seed, &violation), Some(KNOWN.fault));
        assert_eq!(known_fault(KNOWN.seed + 1, &violation), None);
        assert_eq!(known_fault(KNOWN.seed, &violation.replace("listed at 3", "listed at 2")), None, "at an agent");
        assert_eq!(known_fault(KNOWN.seed, &violation.replace("Lost", "Done")), None, "an acknowledged write");
    }
}
