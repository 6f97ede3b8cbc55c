//! Writes the lines, comments and values of a scenario file.

/// Comments are broken into lines of this many characters.
const COMMENT_WIDTH: usize = 110;

/// The text of a scenario file.
#[derive(Default, Debug)]
pub(super) struct ScenarioText(String);

impl ScenarioText {
    pub(super) fn line(&mut self, line: &str) {
        self.0.push_str(line);
        self.0.push('\n');
    }

    /// Adds a paragraph of comment. Names in it must be [`quoted`], because TOML allows no control characters there.
    pub(super) fn comment(&mut self, paragraph: &str) {
        let mut line = "#".to_owned();
        for word in paragraph.split(' ') {
            if line.len() > 1 && line.chars().count() + 1 + word.chars().count() > COMMENT_WIDTH {
                self.line(&line);
                line.truncate(1);
            }
            line.push(' ');
            line.push_str(word);
        }
        self.line(&line);
    }

    pub(super) fn finish(self) -> String {
        self.0
    }
}

/// A text as a TOML string without control characters.
pub(super) fn quoted(text: &str) -> String {
    let escaped = |c: char| match c {
        '"' | '\\' => format!("\\{c}"),
        _ if c.is_control() => format!("\\u{:04X}", u32::from(c)),
        _ => c.to_string(),
    };
    format!("\"{}\"", text.chars().map(escaped).collect::<String>())
}

/// A time span, given in microseconds.
pub(super) fn span(micros: f64) -> String {
    if micros < 1e6 { format!("{}ms", rounded(micros / 1e3)) } else { format!("{}s", rounded(micros / 1e6)) }
}

/// A share from 0 to 1, in percent.
pub(super) fn percent(share: f64) -> String {
    format!("{}%", rounded(share * 100.0))
}

/// A number with three significant digits, or all of its whole ones.
pub(super) fn rounded(number: f64) -> String {
    let decimals = (2.0 - number.log10().floor()).clamp(0.0, 6.0) as usize;
    let text = format!("{number:.decimals$}");
    if decimals == 0 { text } else { text.trim_end_matches('0').trim_end_matches('.').to_owned() }
}
