//! Text that is copied from a web page has no-break spaces, which TOML does not take for spaces.

/// Replaces each unusual space outside of strings and comments by a plain one. Lines keep their numbers.
pub fn with_plain_spaces(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(next) = rest.chars().next() {
        let (token, after) = rest.split_at(literal_len(rest).unwrap_or(next.len_utf8()));
        let is_unusual = !next.is_ascii() && (next.is_whitespace() || ['\u{200b}', '\u{feff}'].contains(&next));
        plain.push_str(if is_unusual { " " } else { token });
        rest = after;
    }
    plain
}

/// The length of the string or the comment with which `text` begins.
fn literal_len(text: &str) -> Option<usize> {
    let open = ["\"\"\"", "'''", "\"", "'", "#"].into_iter().find(|open| text.starts_with(open))?;
    let close = if open == "#" { "\n" } else { open };
    let mut inside = text.char_indices().skip(open.len());
    while let Some((at, next)) = inside.next() {
        if next == '\\' && open.starts_with('"') {
            inside.next();
        } else if text[at..].starts_with(close) {
            // A multi-line string may end in up to two quotes of its own.
            let quotes = text[at..].chars().take(5).take_while(|one| *one == next).count();
            return Some(at + if close.len() > 1 { quotes } else { 1 });
        }
    }
    Some(text.len())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn only_spaces_between_tokens_change(value in "[a\u{a0}#'\"\\\\\n]{0,12}") {
            let value = toml::Value::from(value);
            let pasted = format!("# it's\n\u{a0}a\u{a0}=\u{2009}{value}\u{200b}\nb\u{a0}= {value}");
            prop_assert_eq!(with_plain_spaces(&pasted), format!("# it's\n a = {value} \nb = {value}"));
        }
    }
}
