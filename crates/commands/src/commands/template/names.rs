//! The filters that turn any text from another member into a name that a configuration file can hold.

use std::collections::{BTreeMap, BTreeSet};

use minijinja::value::{Kwargs, Value};
use minijinja::{Environment, Error};
use xxhash_rust::xxh3::xxh3_64;

/// The longest label of DNS, in bytes.
const LABEL_BYTES_MAX: usize = 63;

pub(super) fn add_filters(environment: &mut Environment<'static>) {
    environment.add_filter("ident", |text: String| identifier(&text, '_', |c| c.is_ascii_alphanumeric() || c == '_'));
    environment.add_filter("label", |text: String| label(&text));
    environment.add_filter("hostname", |text: String| hostname(&text));
    environment.add_filter("with_names", with_names);
}

fn label(text: &str) -> String {
    identifier(&text.to_ascii_lowercase(), '-', |c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
}

fn hostname(text: &str) -> String {
    let is_label = |part: &str| (1..=LABEL_BYTES_MAX).contains(&part.len()) && part.chars().all(is_name_character);
    if text.split('.').all(is_label) { text.to_ascii_lowercase() } else { label(text) }
}

/// Returns pairs of a name and an item. No two names are equal, in any case of letters. A name is made of the item's
/// `attribute`, or of the item itself. If several items have the same text, their attribute `twins_by` is added.
fn with_names(items: &Value, attribute: Option<&str>, more: Kwargs) -> Result<Value, Error> {
    let twins_by: Option<&str> = more.get("twins_by")?;
    more.assert_all_used()?;
    let items: Vec<Value> = items.try_iter()?.collect();
    let texts = items.iter().map(|item| text_of(item, attribute)).collect::<Result<Vec<_>, _>>()?;
    let mut counts = BTreeMap::<&str, usize>::new();
    texts.iter().for_each(|text| *counts.entry(text).or_default() += 1);
    let mut names = Vec::new();
    for (item, text) in items.iter().zip(&texts) {
        names.push(match twins_by {
            Some(_) if counts[text.as_str()] > 1 => {
                format!("{}.{}", proxy_name(text), proxy_name(&text_of(item, twins_by)?))
            }
            _ => proxy_name(text),
        });
    }
    make_distinct(&mut names, &texts);
    Ok(names.into_iter().zip(items).map(|(name, item)| Value::from_iter([Value::from(name), item])).collect())
}

fn text_of(item: &Value, attribute: Option<&str>) -> Result<String, Error> {
    let value = attribute.map_or_else(|| Ok(item.clone()), |attribute| item.get_attr(attribute))?;
    if value.is_undefined() {
        let what = format!("an item has no {:?}", attribute.unwrap_or("value"));
        return Err(Error::new(minijinja::ErrorKind::InvalidOperation, what));
    }
    Ok(value.to_string())
}

/// Adds the hash of its text to a name that is taken. Changed texts choose first, or a service could take the name of
/// another one by spelling it out. Then come those in lower case.
fn make_distinct(names: &mut [String], texts: &[String]) {
    let mut order: Vec<usize> = (0..names.len()).collect();
    order.sort_by_key(|&at| (names[at] == texts[at], names[at].bytes().any(|byte| byte.is_ascii_uppercase())));
    let mut taken = BTreeSet::new();
    order.retain(|&at| !taken.insert(names[at].to_ascii_lowercase()));
    for at in order {
        names[at] = with_hash(&names[at], '_', &texts[at]);
        while !taken.insert(names[at].to_ascii_lowercase()) {
            names[at] += &format!("_{at}");
        }
    }
}

/// It has no dots: nginx would take an upstream `example.com` in place of that host.
fn proxy_name(text: &str) -> String {
    identifier(text, '_', is_name_character)
}

fn is_name_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '-' || c == '_'
}

/// Replaces every character for which `is_plain` returns false by `stand_in`. If this changes the text, a hash of the
/// original is added, so that two different names stay different.
fn identifier(text: &str, stand_in: char, is_plain: impl Fn(char) -> bool) -> String {
    if !text.is_empty() && text.chars().all(&is_plain) {
        return text.to_owned();
    }
    let plain: String = text.chars().map(|c| if is_plain(c) { c } else { stand_in }).collect();
    with_hash(&plain, stand_in, text)
}

fn with_hash(name: &str, separator: char, original: &str) -> String {
    format!("{name}{separator}{:08x}", xxh3_64(original.as_bytes()) as u32)
}
