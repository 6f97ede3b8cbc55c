//! Encodes what other members have written, when a template prints it or joins it with its own text.
//!
//! This is the engine's automatic escaping with another encoding. A text that is "safe" there is final: it is the
//! template's own, or encoded already. Any other text may be a member's. [`own_text`](super::own_text) makes the
//! template's literals safe.

use std::collections::BTreeMap;
use std::sync::Arc;

use minijinja::value::{Rest, Value, ValueKind, ValueOrKwargs};
use minijinja::{AutoEscape, Environment, Error, ErrorKind, filters};
use percent_encoding::percent_encode_byte;

/// The punctuation of names, addresses and ordinary tags.
const PLAIN_PUNCTUATION: &str = "-_.,:/@+=[]*~^!?";

/// Gives a filter final text in place of its arguments, so that its result is final too. With `None` it is not.
type FinalArguments = fn(&[Value]) -> Option<Vec<Value>>;

/// The filters of the engine that would lose the origin of a text, or not see the real one.
const ADAPTED_FILTERS: [(&str, FinalArguments); 7] = [
    ("title", |all| all.first()?.is_safe().then(|| all.to_vec())),
    ("reverse", |all| all.first()?.is_safe().then(|| all.to_vec())),
    ("string", |all| all.first().filter(|one| one.as_object().is_some()).map(|one| vec![encoded(one)])),
    ("pprint", |all| Some(all.iter().map(encoded).collect())),
    ("replace", replace_arguments),
    ("e", |all| Some(vec![all.first()?.to_string().into()])),
    ("escape", |all| Some(vec![all.first()?.to_string().into()])),
];

pub(super) fn encode_foreign_text(environment: &mut Environment<'static>) {
    environment.set_auto_escape_callback(|_| AutoEscape::Custom("percent".into()));
    environment.set_formatter(|output, _, value| Ok(write!(output, "{}", encoded(value))?));
    environment.add_filter("raw", filters::safe);
    environment.add_filter("before_indent", |value: Value| match value.is_undefined() {
        true => value,
        false => filters::safe(encoded(&value).to_string()),
    });
    let builtins = Arc::new(Environment::new());
    for (name, final_arguments) in ADAPTED_FILTERS {
        let builtins = Arc::clone(&builtins);
        environment.add_filter(name, move |arguments: Rest<ValueOrKwargs>| {
            let arguments = arguments.into_values();
            let apply = |arguments: &[Value]| builtins.empty_state().apply_filter(name, arguments);
            if arguments.first().is_some_and(Value::is_undefined) {
                return Err(Error::from(ErrorKind::UndefinedError));
            }
            match final_arguments(&arguments) {
                Some(arguments) => apply(&arguments).map(|result| filters::safe(result.to_string())),
                None => apply(&arguments),
            }
        });
    }
}

/// Whether a character can end a word, a line or a directive, or begin a comment or a variable.
pub(super) fn is_special(c: char) -> bool {
    c.is_whitespace() || c.is_control() || (c.is_ascii_punctuation() && !PLAIN_PUNCTUATION.contains(c))
}

/// What is searched in a member's text is encoded as that is.
fn replace_arguments(all: &[Value]) -> Option<Vec<Value>> {
    let [text, from, to, rest @ ..] = all else { return None };
    let from = if text.is_safe() { from.clone() } else { encoded(&from.to_string().into()) };
    (text.is_safe() || to.is_safe()).then(|| [&[encoded(text), from, encoded(to)], rest].concat())
}

/// Percent-encodes the special characters of each text in `value` that is not final.
fn encoded(value: &Value) -> Value {
    let parts = || value.try_iter().into_iter().flatten();
    let changed: Value = match value.kind() {
        _ if value.is_safe() || value.is_kwargs() => return value.clone(),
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
