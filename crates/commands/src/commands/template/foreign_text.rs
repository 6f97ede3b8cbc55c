//! Escapes what other members have written, when a template prints it.
//!
//! A template must compare and split the real text, and what it adds itself, as in `' ' ~ name`, must stay. The engine
//! does not track where a character comes from. So a trial renders the template with masks in place of the members'
//! special characters, and its prints show which characters to escape. A print that the trial lacks is escaped whole.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};

use minijinja::value::{Rest, Value, ValueKind, ValueOrKwargs};
use minijinja::{Environment, Error, escape_formatter, filters};
use percent_encoding::percent_encode_byte;

/// The punctuation of names, addresses and ordinary tags.
const PLAIN_PUNCTUATION: &str = "-_.,:/@+=[]*~^!?";

/// The mask of a character is this far above it, in a plane for private use. The last special character is U+3000.
const MASKS: std::ops::RangeInclusive<u32> = 0xF_0000..=0xF_3000;

/// The filters whose result depends on the special characters of their input. The trial gives them the real text.
const READING_FILTERS: [&str; 12] =
    ["split", "lines", "trim", "replace", "indent", "title", "sort", "dictsort", "groupby", "min", "max", "int"];

/// The filters that protect a text in their own way, or leave that to the template.
const PROTECTING_FILTERS: [&str; 5] = ["tojson", "e", "escape", "safe", "raw"];

/// The tests that compare texts.
const READING_TESTS: [&str; 8] = ["startingwith", "endingwith", "in", "eq", "equalto", "==", "ne", "!="];

/// One rendering of a template.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pass {
    Trial,
    Final,
}

impl Pass {
    /// Data from other members, as the template gets it.
    pub(super) fn foreign(self, value: Value) -> Value {
        if self == Self::Trial { with_each_text(&value, masked) } else { value }
    }

    /// The real form of a text that the template has got.
    pub(super) fn real(self, text: &str) -> String {
        if self == Self::Trial { unmasked(text) } else { text.to_owned() }
    }
}

/// What the trial has printed: for each real text with special characters, its masked forms in their order.
#[derive(Clone, Default)]
pub(super) struct TrialPrints(Arc<Mutex<BTreeMap<String, VecDeque<String>>>>);

impl TrialPrints {
    /// Lets `environment` note its prints.
    pub(super) fn record(&self, environment: &mut Environment<'static>) {
        give_real_text_to_builtins(environment);
        let prints = self.clone();
        environment.set_formatter(move |output, state, value| {
            let text = value.to_string();
            let real = unmasked(&text);
            if value.is_safe() || !real.contains(is_special) {
                return escape_formatter(output, state, value);
            }
            let escaped = escaped(&real, Some(&text));
            prints.with(|prints| prints.entry(real).or_default().push_back(text));
            escape_formatter(output, state, &Value::from(escaped))
        });
    }

    fn with<T>(&self, change: impl FnOnce(&mut BTreeMap<String, VecDeque<String>>) -> T) -> T {
        change(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

fn give_real_text_to_builtins(environment: &mut Environment<'static>) {
    let mut builtins = Environment::new();
    builtins.add_filter("raw", filters::safe);
    let builtins = Arc::new(builtins);
    let real = |arguments: &[Value]| arguments.iter().map(|one| with_each_text(one, unmasked)).collect::<Vec<_>>();
    for name in READING_FILTERS.into_iter().chain(PROTECTING_FILTERS) {
        let builtins = Arc::clone(&builtins);
        environment.add_filter(name, move |arguments: Rest<ValueOrKwargs>| {
            let arguments = arguments.into_values();
            let real = real(&arguments);
            let result = builtins.empty_state().apply_filter(name, &real)?;
            let is_foreign = real != arguments && !PROTECTING_FILTERS.contains(&name);
            Ok::<_, Error>(if is_foreign { with_each_text(&result, masked) } else { result })
        });
    }
    for name in READING_TESTS {
        let builtins = Arc::clone(&builtins);
        environment
            .add_test(name, move |arguments: Rest<Value>| builtins.empty_state().perform_test(name, &real(&arguments)));
    }
}

/// Lets `environment` escape its prints. `trial` is called at the first one that has a special character.
pub(super) fn escape_prints(
    environment: &mut Environment<'static>,
    trial: impl FnOnce() -> TrialPrints + Send + 'static,
) {
    let prints = std::sync::LazyLock::new(trial);
    environment.add_filter("raw", filters::safe);
    environment.set_formatter(move |output, state, value| {
        let text = value.to_string();
        if value.is_safe() || !text.contains(is_special) {
            return escape_formatter(output, state, value);
        }
        let masked = prints.with(|prints| prints.get_mut(&text.replace(is_mask, "\u{FFFD}"))?.pop_front());
        escape_formatter(output, state, &Value::from(escaped(&text, masked.as_deref())))
    });
}

/// Whether a character can end a word, a line or a directive, or begin a comment or a variable.
fn is_special(c: char) -> bool {
    c.is_whitespace() || c.is_control() || (c.is_ascii_punctuation() && !PLAIN_PUNCTUATION.contains(c))
}

/// Percent-encodes the special characters of `text` that its `masked` form hides, or without that form all.
fn escaped(text: &str, masked: Option<&str>) -> String {
    let mut masked = masked.unwrap_or_default().chars();
    let mut escaped = String::new();
    for c in text.chars() {
        if masked.next() == Some(c) || !is_special(c) {
            escaped.push(c);
        } else {
            escaped.extend(c.encode_utf8(&mut [0; 4]).bytes().map(percent_encode_byte));
        }
    }
    escaped
}

fn is_mask(c: char) -> bool {
    MASKS.contains(&c.into())
}

fn masked(text: &str) -> String {
    let mask = |c: char| match u32::from(c) {
        code if is_special(c) => char::from_u32(MASKS.start() + code),
        // A member must not write masks itself.
        _ => Some(c).filter(|c| !is_mask(*c)),
    };
    text.chars().map(|c| mask(c).unwrap_or(char::REPLACEMENT_CHARACTER)).collect()
}

pub(super) fn unmasked(text: &str) -> String {
    let real = |c: char| is_mask(c).then(|| char::from_u32(u32::from(c) - MASKS.start())).flatten();
    text.chars().map(|c| real(c).unwrap_or(c)).collect()
}

fn with_each_text(value: &Value, change: fn(&str) -> String) -> Value {
    let changed = |part: Value| with_each_text(&part, change);
    let parts = || value.try_iter().into_iter().flatten();
    match value.kind() {
        ValueKind::String => change(value.as_str().unwrap_or_default()).into(),
        ValueKind::Seq | ValueKind::Iterable => parts().map(changed).collect(),
        ValueKind::Map if !value.is_kwargs() => {
            let entry = |key: Value| (changed(key.clone()), changed(value.get_item(&key).unwrap_or_default()));
            parts().map(entry).collect::<BTreeMap<_, _>>().into()
        }
        _ => value.clone(),
    }
}
