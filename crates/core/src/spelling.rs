//! Suggests what a misspelt name means.

/// No known name is longer, and the time for a comparison grows with the product of the lengths.
const WORD_BYTES_MAX: usize = 128;

/// The known word that `word` is likely a misspelling of: the nearest within two edits.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    nearest_within(2, word, known)
}

/// The nearest known word, apart from case. It differs by at most `edits_max`, and by fewer edits than it has letters.
/// An edit is a missing, a further or a wrong character, or two swapped ones.
pub fn nearest_within<'a>(edits_max: usize, word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let word = Some(word).filter(|word| word.len() <= WORD_BYTES_MAX)?.to_lowercase();
    let with_edits = known.into_iter().map(|one| (strsim::osa_distance(&word, &one.to_lowercase()), one));
    with_edits.filter(|(edits, one)| *edits <= edits_max && *edits < one.len()).min().map(|(_, one)| one)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_word_within_the_limit_is_meant() {
        let meant = |word| nearest(word, ["port", "ports", "id"]);
        assert_eq!(["PROT", "portss", "xy", "weight"].map(meant), [Some("port"), Some("ports"), None, None]);
        assert_eq!(nearest_within(1, "pxrx", ["port"]), None);
    }
}
