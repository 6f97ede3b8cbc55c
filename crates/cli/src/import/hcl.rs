//! Reads HCL 1, the language of Consul's configuration. No crate does: hcl-rs reads HCL 2, which has other rules for
//! blocks and strings.

use serde_json::{Map, Value};

/// Largest depth of nested objects and lists, as in serde_json. The parser calls itself for each level.
const DEPTH_MAX: usize = 128;

/// A text is not valid HCL. Names the line of the first fault.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("line {line}: expected {expected}")]
pub(crate) struct HclError {
    line: usize,
    expected: &'static str,
}

/// Converts HCL to JSON. The blocks and lists of a key that occurs several times become one list. Of other values, the
/// last one counts.
pub(crate) fn parse(text: &str) -> Result<Value, HclError> {
    let mut parser = Parser { rest: text, depth: 0 };
    parser.object("").map_err(|expected| {
        let expected = if parser.rest.starts_with("/*") { "*/ at the end of the comment" } else { expected };
        let read = &text[..text.len() - parser.rest.len()];
        HclError { line: read.matches('\n').count() + 1, expected }
    })
}

/// The error is what the parser expected at the beginning of `rest`.
type Parsed<T> = Result<T, &'static str>;

struct Parser<'a> {
    rest: &'a str,
    depth: usize,
}

impl<'a> Parser<'a> {
    /// Skips white space and comments. Stops before a comment without an end, where no token fits.
    fn skip(&mut self) {
        loop {
            self.rest = self.rest.trim_start();
            if self.rest.starts_with('#') || self.rest.starts_with("//") {
                self.rest = self.rest.split_once('\n').map_or("", |(_, rest)| rest);
            } else if let Some((_, rest)) = self.rest.strip_prefix("/*").and_then(|comment| comment.split_once("*/")) {
                self.rest = rest;
            } else {
                return;
            }
        }
    }

    /// Skips a token, if it is the next one.
    fn eat(&mut self, token: &str) -> bool {
        self.skip();
        let rest = self.rest.strip_prefix(token);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    /// Skips the token that ends an object or a list. The empty token is the end of the text.
    fn ends(&mut self, end: &str) -> bool {
        self.skip();
        if end.is_empty() { self.rest.is_empty() } else { self.eat(end) }
    }

    /// Reads the keys and values up to `end`. Line breaks and commas between them are optional.
    fn object(&mut self, end: &str) -> Parsed<Value> {
        let mut object = Map::new();
        while !self.ends(end) {
            let key = self.key("a key")?;
            let value = if self.eat("=") { self.value()? } else { self.block()? };
            match object.get_mut(&key) {
                Some(earlier @ (Value::Array(_) | Value::Object(_))) => {
                    let mut values = into_list(earlier.take());
                    values.extend(into_list(value));
                    *earlier = Value::Array(values);
                }
                _ => drop(object.insert(key, value)),
            }
            self.eat(",");
        }
        Ok(Value::Object(object))
    }

    fn key(&mut self, expected: &'static str) -> Parsed<String> {
        if self.rest.starts_with('"') { self.string() } else { self.word(expected).map(str::to_owned) }
    }

    /// Reads what follows a key without `=`. `a "b" { }` is the same as `a { b { } }`.
    fn block(&mut self) -> Parsed<Value> {
        self.skip();
        if self.rest.starts_with('{') {
            return self.value();
        }
        self.descend()?;
        let label = self.key("= or { after the key")?;
        let block = self.block()?;
        self.depth -= 1;
        Ok(Value::Object(Map::from_iter([(label, block)])))
    }

    fn descend(&mut self) -> Parsed<()> {
        self.depth += 1;
        if self.depth > DEPTH_MAX { Err("fewer nested objects and lists") } else { Ok(()) }
    }

    fn value(&mut self) -> Parsed<Value> {
        self.descend()?;
        let value = if self.eat("{") {
            self.object("}")?
        } else if self.eat("[") {
            self.list()?
        } else if self.rest.starts_with('"') {
            self.string()?.into()
        } else if self.eat("<<") {
            self.heredoc()?.into()
        } else {
            // Only these words and numbers are the same in HCL and JSON.
            let before = self.rest;
            serde_json::from_str(self.word("a value")?).map_err(|_| {
                self.rest = before;
                "a text in quotes, a number, true or false"
            })?
        };
        self.depth -= 1;
        Ok(value)
    }

    fn list(&mut self) -> Parsed<Value> {
        let mut values = Vec::new();
        while !self.ends("]") {
            values.push(self.value()?);
            if !self.eat(",") && !self.rest.starts_with(']') {
                return Err(", or ]");
            }
        }
        Ok(Value::Array(values))
    }

    fn word(&mut self, expected: &'static str) -> Parsed<&'a str> {
        let is_end = |c: char| !c.is_alphanumeric() && !"_-.+".contains(c);
        let (word, rest) = self.rest.split_at(self.rest.find(is_end).unwrap_or(self.rest.len()));
        self.rest = rest;
        if word.is_empty() { Err(expected) } else { Ok(word) }
    }

    /// Reads a text in quotes. Consul does not expand `${...}`, and quotes inside of it do not end the text.
    fn string(&mut self) -> Parsed<String> {
        let (mut text, mut braces) = (String::new(), 0_usize);
        let mut characters = self.rest[1..].char_indices();
        while let Some((at, c)) = characters.next() {
            match c {
                '"' if braces == 0 => {
                    self.rest = &self.rest[at + 2..];
                    return Ok(text);
                }
                '\n' if braces == 0 => break,
                '\\' if braces == 0 => {
                    text.push(escaped(&mut characters).ok_or("a valid escape sequence in the text")?);
                    continue;
                }
                '{' if braces > 0 || text.ends_with('$') => braces += 1,
                '}' => braces = braces.saturating_sub(1),
                _ => {}
            }
            text.push(c);
        }
        Err("a quote at the end of the text")
    }

    /// Reads the lines up to one with only the marker. After `<<-`, the indentation of that line is removed from all.
    fn heredoc(&mut self) -> Parsed<String> {
        let is_indented = self.eat("-");
        let (marker, lines) = self.rest.split_once('\n').ok_or("a line break after <<")?;
        let mut text = String::new();
        for line in lines.split_inclusive('\n') {
            if line.trim() == marker.trim() {
                let indentation = &line[..line.len() - line.trim_start().len()];
                self.rest = &lines[text.len() + indentation.len() + marker.trim().len()..];
                if is_indented && text.lines().all(|line| line.starts_with(indentation)) {
                    text = text.split_inclusive('\n').map(|line| &line[indentation.len()..]).collect();
                }
                return Ok(text);
            }
            text += line;
        }
        Err("a line that ends the text after <<")
    }
}

fn into_list(value: Value) -> Vec<Value> {
    match value {
        Value::Array(values) => values,
        one => vec![one],
    }
}

/// The character that an escape sequence stands for. The backslash was read already.
fn escaped(characters: &mut std::str::CharIndices<'_>) -> Option<char> {
    let digits = match characters.next()?.1 {
        c @ ('"' | '\\') => return Some(c),
        'n' => return Some('\n'),
        'r' => return Some('\r'),
        't' => return Some('\t'),
        'x' => 2,
        'u' => 4,
        'U' => 8,
        _ => return None,
    };
    let number: String = characters.take(digits).map(|(_, c)| c).collect();
    char::from_u32(u32::from_str_radix(&number, 16).ok()?)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    /// Consul 1.8.7 accepts these spellings.
    #[test]
    fn every_spelling_that_consul_accepts_is_read() {
        for (text, expected) in [
            ("", json!({})),
            ("# a\n// b\n/* c\n */ a = 1 # d", json!({ "a": 1 })),
            ("a { b = \"c\", d = -1.5 e = true }", json!({ "a": { "b": "c", "d": -1.5, "e": true } })),
            ("\"a\" = { \"b c\" = [1, [\"2\"], { d = 3 },] }", json!({ "a": { "b c": [1, ["2"], { "d": 3 }] } })),
            ("a { }\na { b-c.d = 1 }\r\na = [2]", json!({ "a": [{}, { "b-c.d": 1 }, 2] })),
            ("a { }\na = [{ b = 1 }] c = 1 c = 2", json!({ "a": [{}, { "b": 1 }], "c": 2 })),
            ("a \"b\" c { d = 1 } /*/ */", json!({ "a": { "b": { "c": { "d": 1 } } } })),
            (r#"a = "\"\\\n\u00e9 ${X:-"y"} %{x} $" b = 1"#, json!({ "a": "\"\\\né ${X:-\"y\"} %{x} $", "b": 1 })),
            ("a = <<END\n b\nEND\nb = <<-END\n   c\n  d\n  END\n", json!({ "a": " b\n", "b": " c\nd\n" })),
        ] {
            assert_eq!(parse(text), Ok(expected), "{text}");
        }
    }

    #[test]
    fn an_error_names_the_line_and_what_was_expected() {
        let nested = "a = ".to_owned() + &"[".repeat(1_000_000);
        for (text, line, needle) in [
            ("a = 1\nb", 2, "= or {"),
            ("a \"b\" = 1", 1, "= or {"),
            ("a = 1\n/* b\nc = 2", 2, "*/"),
            (&"a ".repeat(1_000), 1, "fewer nested"),
            ("a {\n b = c\n}", 2, "a text in quotes"),
            ("a {\n", 2, "a key"),
            ("a = [1\n2]", 2, ", or ]"),
            ("a = \"b\nc\"", 1, "a quote"),
            ("a = \"\\d\"", 1, "escape"),
            ("a = <<END\nb", 1, "a line that ends"),
            (&nested, 1, "fewer nested"),
        ] {
            let error = parse(text).expect_err(&text[..text.len().min(80)]).to_string();
            assert!(error.starts_with(&format!("line {line}: expected ")) && error.contains(needle), "{error}");
        }
    }

    proptest! {
        #[test]
        fn parsing_any_text_does_not_panic(text in "([a-z0-9 {}\\[\\]=,#\\n]|<<-?E\n|\nE|\"|\\$\\{|\\\\|/\\*|\\PC){0,40}") {
            let _ = parse(&text);
        }
    }
}
