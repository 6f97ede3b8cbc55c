//! A scenario file as a tree whose values know their lines. Changes from the command line, short forms and the link of
//! the preset are applied to this tree, so that errors still name the lines of the file.

use std::ops::Range;

use serde::Deserialize;
use serde::de::IntoDeserializer;
use toml::Spanned;
use toml::de::{DeTable, DeValue, Deserializer};

use super::limits::LIST_ENTRIES_MAX;
use super::settings::{DERIVING, current_name, unquoted};
use super::{Scenario, ScenarioError, checks};
use crate::figures::glossary;
use crate::world::link::{LinkConfig, Preset};

/// The place of a value that does not come from the file.
const NOWHERE: Range<usize> = usize::MAX..usize::MAX;

/// What serde says it expected, and the same for a user.
const EXPECTED: [(&str, &str); 7] = [
    ("usize", "a whole number from 0, without quotes"),
    ("u32", "a whole number from 0 to 4294967295, without quotes"),
    ("u8", "a whole number from 0 to 255, without quotes"),
    ("i64", "a whole number, without quotes"),
    ("f64", "a number, without quotes"),
    ("a string", "text in quotes"),
    ("a sequence", "a list in [ ], or tables with two brackets such as [[timeline]]"),
];

type Item<'a> = Spanned<DeValue<'a>>;

/// What is wrong, and at which bytes of the file.
struct Misread(Range<usize>, String);

impl From<toml::de::Error> for Misread {
    fn from(error: toml::de::Error) -> Self {
        let message = error.message();
        let in_words = EXPECTED.iter().find_map(|(kind, words)| {
            Some(format!("{}, expected {words}", message.strip_suffix(kind)?.strip_suffix(", expected ")?))
        });
        Self(error.span().unwrap_or(0..0), in_words.unwrap_or_else(|| message.to_owned()))
    }
}

/// Reads and checks the scenario `text`, with the values at these paths changed, such as `topology.nodes`.
pub(crate) fn read(text: &str, origin: &str, changes: &[(String, &str)]) -> Result<Scenario, ScenarioError> {
    scenario_of(text, changes).map_err(|Misread(place, what)| {
        let before = text.as_bytes().get(..place.start);
        let line = before.map_or(0, |before| before.split(|byte| *byte == b'\n').count());
        ScenarioError { origin: origin.to_owned(), line, what }
    })
}

fn scenario_of(text: &str, changes: &[(String, &str)]) -> Result<Scenario, Misread> {
    // The tree borrows its values from these texts.
    let literals: Vec<String> = changes.iter().map(|(_, value)| literal(value)).collect();
    let mut root = DeTable::parse(text)?.into_inner();
    check_list_lengths(&root)?;
    move_into_tuning(&mut root)?;
    for ((path, _), literal) in changes.iter().zip(&literals) {
        change(&mut root, path, foreign_item(literal))?;
    }
    check_each_setting(&root)?;
    let preset_link = link_literal(&preset_of(&root).network().base);
    complete_links(&mut root, foreign_item(&preset_link));
    tables_in(&mut root, "timeline").for_each(list_the_only_side);
    let limits = tables_in(&mut root, "expect").map(take_limits_with_units).collect::<Result<Vec<_>, _>>()?;
    let mut scenario = Scenario::deserialize(Deserializer::from(Spanned::new(0..0, root.clone())))?;
    for (expect, [at_least, at_most]) in scenario.expect.iter_mut().zip(limits) {
        (expect.at_least, expect.at_most) = (expect.at_least.or(at_least), expect.at_most.or(at_most));
    }
    checks::check(&scenario).map_err(|mistake| Misread(place_of(root, &mistake.path), mistake.what))?;
    Ok(scenario)
}

/// The place of the value at `path`, such as `timeline.2.every`, or else of the nearest table around it.
fn place_of(root: DeTable<'_>, path: &str) -> Range<usize> {
    let root = Spanned::new(0..0, DeValue::Table(root));
    let mut item = &root;
    for key in path.split('.') {
        let by_index = || item.get_ref().get(key.parse::<usize>().ok()?);
        let Some(inner) = item.get_ref().get(key).or_else(by_index) else { break };
        item = inner;
    }
    item.span()
}

fn check_list_lengths(root: &DeTable<'_>) -> Result<(), Misread> {
    for (key, item) in root {
        let len = item.get_ref().as_array().map_or(0, |list| list.len());
        if len > LIST_ENTRIES_MAX {
            let name = key.get_ref();
            let what =
                format!("{name} must have at most {LIST_ENTRIES_MAX} entries, not {len}; `every` repeats a step");
            return Err(Misread(key.span(), what));
        }
    }
    Ok(())
}

fn move_into_tuning(root: &mut DeTable<'_>) -> Result<(), Misread> {
    for name in DERIVING {
        let Some((key, value)) = root.remove_entry(name) else { continue };
        let place = key.span();
        if open_table(root, "tuning", place.clone())?.insert(key, value).is_some() {
            return Err(Misread(place, format!("{name} is set here and in [tuning]: remove one of them")));
        }
    }
    Ok(())
}

fn change<'a>(root: &mut DeTable<'a>, path: &str, value: Item<'a>) -> Result<(), Misread> {
    let mut keys: Vec<&str> = path.split('.').collect();
    let last = keys.pop().expect("a split has a part");
    let table = keys.iter().try_fold(root, |table, key| open_table(table, key, NOWHERE))?;
    if keys == ["tuning"] {
        // The file may have the same setting under another name.
        let name = setting_name(last, &value)?;
        let others = std::mem::take(table).into_iter();
        *table = others.filter(|(key, item)| !setting_name(key.get_ref(), item).is_ok_and(|own| own == name)).collect();
    }
    put(table, last, value);
    Ok(())
}

fn check_each_setting(root: &DeTable<'_>) -> Result<(), Misread> {
    let mut settings = root.get("tuning").and_then(|tuning| tuning.get_ref().as_table()).into_iter().flatten();
    settings.try_for_each(|(key, item)| setting_name(key.get_ref(), item).map(drop))
}

fn setting_name(key: &str, item: &Item<'_>) -> Result<String, Misread> {
    let value = toml::Value::deserialize(item.clone().into_deserializer())?;
    current_name(key, unquoted(&value)).map_err(|what| Misread(item.span(), what))
}

fn preset_of(root: &DeTable<'_>) -> Preset {
    let name = root.get("topology").and_then(|topology| topology.get_ref().get("network")?.get_ref().as_str());
    name.and_then(|name| name.parse().ok()).unwrap_or_default()
}

/// `topology.link` changes only what it names in the link of the preset, and the link of a pair changes only what it
/// names in `topology.link`. A mistake in these tables is left to serde.
fn complete_links<'a>(root: &mut DeTable<'a>, mut base: Item<'a>) {
    let Some(topology) = root.get_mut("topology").and_then(as_table) else { return };
    if let Some(link) = topology.get_mut("link") {
        complete_link(link, &base);
        base = link.clone();
    }
    tables_in(topology, "pairs").filter_map(|pair| pair.get_mut("link")).for_each(|link| complete_link(link, &base));
}

fn complete_link<'a>(link: &mut Item<'a>, base: &Item<'a>) {
    // A link that names all properties is whole, as `Scenario::to_toml` writes it: if it has no `burst`, there is none.
    let plain = toml::Table::try_from(LinkConfig::default()).expect("a link has a form in TOML");
    if plain.keys().any(|key| link.get_ref().get(key).is_none()) {
        fill(link, base);
    }
}

/// Adds the values of `base` that `item` lacks.
fn fill<'a>(item: &mut Item<'a>, base: &Item<'a>) {
    let (Some(table), Some(base)) = (as_table(item), base.get_ref().as_table()) else { return };
    for (key, value) in base {
        // The only key of a delay is its distribution. Another distribution has nothing in common with that of `base`.
        let is_alike = |own: &Item<'_>| key.get_ref() != "delay" || first_key(own) == first_key(value);
        match table.get_mut(key) {
            Some(own) if is_alike(own) => fill(own, value),
            Some(_) => {}
            None => put(table, key.get_ref(), Spanned::new(NOWHERE, value.get_ref().clone())),
        }
    }
}

fn first_key(item: &Item<'_>) -> Option<String> {
    Some(item.get_ref().as_table()?.keys().next()?.get_ref().to_string())
}

/// `split = "zone c"` means `split = ["zone c"]`.
fn list_the_only_side(step: &mut DeTable<'_>) {
    if let Some(side) = step.get_mut("split").filter(|side| !side.get_ref().is_array()) {
        *side.get_mut() = DeValue::Array([side.clone()].into_iter().collect());
    }
}

/// Takes limits such as `at_most = "2s"` out of the table. Returns `at_least` and `at_most` in the unit of the metric.
fn take_limits_with_units(expect: &mut DeTable<'_>) -> Result<[Option<f64>; 2], Misread> {
    let Some(figure) = expect.get("figure").cloned() else { return Ok([None; 2]) };
    let Some(name) = figure.get_ref().as_str() else { return Ok([None; 2]) };
    glossary::check_name(name).map_err(|what| Misread(figure.span(), what))?;
    let mut take = |key: &str| -> Result<Option<f64>, Misread> {
        let Some(limit) = expect.get(key) else { return Ok(None) };
        let Some(text) = limit.get_ref().as_str() else { return Ok(None) };
        let value = glossary::value_of(name, text).map_err(|what| Misread(limit.span(), format!("{key}: {what}")))?;
        expect.remove(key);
        Ok(Some(value))
    };
    Ok([take("at_least")?, take("at_most")?])
}

/// The table under `key`. If there is none, an empty one is made, which stands at `place`.
fn open_table<'t, 'a>(
    table: &'t mut DeTable<'a>,
    key: &str,
    place: Range<usize>,
) -> Result<&'t mut DeTable<'a>, Misread> {
    let entry = table.entry(Spanned::new(place.clone(), key.to_owned().into()));
    let item = entry.or_insert(Spanned::new(place.clone(), DeValue::Table(DeTable::new())));
    as_table(item).ok_or_else(|| Misread(place, format!("{key} is not a table")))
}

fn tables_in<'t, 'a>(table: &'t mut DeTable<'a>, key: &str) -> impl Iterator<Item = &'t mut DeTable<'a>> {
    let items = match table.get_mut(key).map(Spanned::get_mut) {
        Some(DeValue::Array(items)) => items.as_mut(),
        _ => &mut [],
    };
    items.iter_mut().filter_map(as_table)
}

fn as_table<'t, 'a>(item: &'t mut Item<'a>) -> Option<&'t mut DeTable<'a>> {
    match item.get_mut() {
        DeValue::Table(table) => Some(table),
        _ => None,
    }
}

fn put<'a>(table: &mut DeTable<'a>, key: &str, item: Item<'a>) {
    table.insert(Spanned::new(NOWHERE, key.to_owned().into()), item);
}

/// A value of the command line, written as TOML. It is text, unless it is a number, `true` or `false`.
fn literal(value: &str) -> String {
    let typed = (value.parse().map(toml::Value::Integer).ok())
        .or_else(|| value.parse().map(toml::Value::Float).ok())
        .or_else(|| value.parse().map(toml::Value::Boolean).ok());
    typed.unwrap_or_else(|| value.into()).to_string()
}

fn link_literal(link: &LinkConfig) -> String {
    toml::Value::try_from(link).expect("a link has a form in TOML").to_string()
}

/// A value that does not come from the file.
fn foreign_item(literal: &str) -> Item<'_> {
    Spanned::new(NOWHERE, DeValue::parse(literal).expect("TOML reads what it has written").into_inner())
}
