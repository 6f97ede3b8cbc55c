//! Encodes what other members have written, when a template prints it or joins it with its own text.
//!
//! This is the engine's automatic escaping with another encoding. A text that is "safe" there is final: it is the
//! template's own, or encoded already. Any other text may be a member's. [`own_text`](super::own_text) makes the
//! template's literals safe.

use std::collections::BTreeMap;
use std::sync::Arc;

use minijinja::value::{Kwargs, Rest, Value, ValueKind, ValueOrKwargs, from_args};
use minijinja::{AutoEscape, Environment, Error, State, filters};
use percent_encoding::percent_encode_byte;

/// The punctuation of names, addresses and ordinary tags.
const PLAIN_PUNCTUATION: &str = "-_.,:/@+=[]*~^!?";

/// Gives a filter final text in place of its first argument, so that its result is final too. With `None` it is not.
type FinalInput = fn(&Value) -> Option<Value>;

/// The filters of the engine that would lose the origin of a text, or add text of their own to a member's.
const ADAPTED_FILTERS: [(&str, FinalInput); 7] = [
    ("title", |input| input.is_safe().then(|| input.clone())),
    ("reverse", |input| input.is_safe().then(|| input.clone())),
    ("string", |input| input.as_object().map(|_| encoded(input))),
    ("pprint", |input| Some(encoded(input))),
    ("indent", |input| Some(encoded(input))),
    ("e", |input| Some(as_plain_text(input))),
    ("escape", |input| Some(as_plain_text(input))),
];

/// Call it when the environment has its limits.
pub(super) fn encode_foreign_text(environment: &mut Environment<'static>) {
    let builtins = Arc::new(environment.clone());
    environment.set_auto_escape_callback(|_| AutoEscape::Custom("percent".into()));
    environment.set_formatter(|output, _, value| Ok(write!(output, "{}", encoded(value))?));
    environment.add_filter("raw", filters::safe);
    for (name, final_input) in ADAPTED_FILTERS {
        let builtins = Arc::clone(&builtins);
        environment.add_filter(name, move |input: Value, more: Rest<ValueOrKwargs>| {
            let apply = |input| apply(&builtins, name, &[&[input], &more.into_values()[..]].concat());
            match final_input(&input) {
                Some(input) => apply(input).map(|result| filters::safe(result.to_string())),
                None => apply(input),
            }
        });
    }
    environment.add_filter("replace", replace);
}

/// Searches the real text. The template's own text in the place of a match is joined with the rest.
fn replace(
    state: &mut State<'_, '_>,
    text: Value,
    from: String,
    to: Value,
    more: Rest<ValueOrKwargs>,
) -> Result<Value, Error> {
    let more = more.into_values();
    let (count, named): (Option<i64>, Kwargs) = from_args(&more)?;
    let count = count.or(named.get("count")?).and_then(|count| usize::try_from(count).ok()).unwrap_or(usize::MAX);
    named.assert_all_used()?;
    let real = filters::string(state, &text)?.to_string();
    let pieces: Vec<&str> = real.splitn(count.saturating_add(1), &from).collect();
    let joiner = filters::string(state, &to)?;
    if text.is_safe() {
        Ok(filters::safe(pieces.join(&encoded(&joiner).to_string())))
    } else if joiner.is_safe() && pieces.len() > 1 {
        Ok(filters::safe(pieces.into_iter().map(percent_encoded).collect::<Vec<_>>().join(&joiner.to_string())))
    } else {
        Ok(pieces.join(&joiner.to_string()).into())
    }
}

fn apply(builtins: &Environment<'_>, filter: &str, arguments: &[Value]) -> Result<Value, Error> {
    builtins.template_from_str("")?.new_state().apply_filter(filter, arguments)
}

fn as_plain_text(value: &Value) -> Value {
    value.as_str().map_or_else(|| value.clone(), Value::from)
}

/// Whether a character can end a word, a line or a directive, or begin a comment or a variable.
pub(super) fn is_special(c: char) -> bool {
    c.is_whitespace() || c.is_control() || (c.is_ascii_punctuation() && !PLAIN_PUNCTUATION.contains(c))
}

/// Percent-encodes the special characters of each text in `value` that is not final.
fn encoded(value: &Value) -> Value {
    let parts = || value.try_iter().into_iter().flatten();
    let changed: Value = match value.kind() {
        _ if value.is_safe() => return value.clone(),
        ValueKind::Undefined | ValueKind::None | ValueKind::Bool | ValueKind::Number => return value.clone(),
        ValueKind::Seq | ValueKind::Iterable => parts().map(|part| encoded(&part)).collect(),
        ValueKind::Map => {
            let entry = |key: Value| (encoded(&key), encoded(&value.get_item(&key).unwrap_or_default()));
            parts().map(entry).collect::<BTreeMap<_, _>>().into()
        }
        _ => return percent_encoded(&value.to_string()).into(),
    };
    // The original keeps its order and its brackets.
    if changed == *value { value.clone() } else { changed }
}

fn percent_encoded(text: &str) -> String {
    let mut encoded = String::new();
    for c in text.chars() {
        if is_special(c) {
            encoded.extend(c.encode_utf8(&mut [0; 4]).bytes().map(percent_encode_byte));
        } else {
            encoded.push(c);
        }
    }
    encoded
}
