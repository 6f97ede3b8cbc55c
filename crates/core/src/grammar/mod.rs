//! One grammar for each kind of value that people write in flags, variables and files. Spaces around a value are
//! ignored. An error is a message that names the text and the right form; the caller adds where the text came from.

mod address;
mod duration;
mod size;

pub use self::address::{parse_socket_addr, with_default_port};
pub use self::duration::{parse_go_span, parse_span};
pub use self::size::{parse_size, parse_size_or_zero, size_in_words};

/// The most characters of a wrong text that a message repeats.
const SHOWN_CHARS_MAX: usize = 128;

/// Parses a boolean: `true`, `yes`, `on`, `1`, their opposites, or their first letters, in any case.
///
/// # Errors
/// For any other text.
pub fn parse_bool(text: &str) -> Result<bool, String> {
    match &*text.trim().to_ascii_lowercase() {
        "true" | "t" | "yes" | "y" | "on" | "1" => Ok(true),
        "false" | "f" | "no" | "n" | "off" | "0" => Ok(false),
        _ => Err(format!("must be true or false, not {}", shown(text))),
    }
}

/// Returns the value of the word that the text is, in any case.
///
/// # Errors
/// For any other text. The message lists the words.
pub fn parse_word<T: Copy>(text: &str, words: &[(&str, T)]) -> Result<T, String> {
    let found = words.iter().find(|(word, _)| word.eq_ignore_ascii_case(text.trim()));
    found.map(|(_, value)| *value).ok_or_else(|| {
        let mut all: Vec<_> = words.iter().map(|(word, _)| *word).collect();
        let last = all.pop().unwrap_or_default();
        let or = if all.is_empty() { "" } else { " or " };
        format!("must be {}{or}{last}, not {}", all.join(", "), shown(text))
    })
}

/// Splits a list at commas and line ends. Empty items are left out.
pub fn split_list(text: &str) -> impl Iterator<Item = &str> {
    text.split([',', '\n', '\r']).map(str::trim).filter(|item| !item.is_empty())
}

/// Like [`split_list`], for items that contain no spaces: these separate them too.
pub fn split_words(text: &str) -> impl Iterator<Item = &str> {
    split_list(text).flat_map(str::split_whitespace)
}

fn shown(text: &str) -> String {
    format!("{:?}", text.chars().take(SHOWN_CHARS_MAX).collect::<String>())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn booleans_and_words_are_read_in_any_case() {
        for (text, value) in [("1", true), ("True", true), (" YES\n", true), ("off", false), ("0", false)] {
            assert_eq!(parse_bool(text), Ok(value), "{text:?}");
        }
        assert_eq!(parse_bool("maybe"), Err("must be true or false, not \"maybe\"".to_owned()));
        let words = [("lan", 1), ("wan", 2), ("local", 3)];
        assert_eq!(parse_word("WAN ", &words), Ok(2));
        assert_eq!(parse_word("x", &words), Err("must be lan, wan or local, not \"x\"".to_owned()));
    }

    #[test]
    fn lists_may_have_spaces_line_ends_and_a_last_comma() {
        assert_eq!(split_list(" a=1 s, b=2\r\nc=3,\n").collect::<Vec<_>>(), ["a=1 s", "b=2", "c=3"]);
        assert_eq!(split_words("a:1 b:2, c:3,").collect::<Vec<_>>(), ["a:1", "b:2", "c:3"]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn any_text_gives_a_value_or_an_error_that_names_it(text in "\\PC{0,12}|[0-9. a-z:\\[\\]µ]{0,24}") {
            let errors = [parse_bool(&text).err(), parse_span(&text).err(), parse_socket_addr(&text, Some(1)).err()];
            for error in errors.into_iter().flatten() {
                prop_assert!(error.contains(&shown(&text)), "{}", error);
            }
        }

        #[test]
        fn a_duration_of_go_means_the_same_in_a_flag(text in "\\+?([0-9]{0,4}(\\.[0-9]{0,3})?(ns|us|ms|s|m|h)){1,3}") {
            prop_assert_eq!(parse_span(&text).ok(), parse_go_span(&text));
        }
    }
}
