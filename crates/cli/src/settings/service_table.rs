//! Reads the tables `[[service]]` of a configuration file.

use tidings_agent_runtime::services::ServiceDefinition;
use tidings_commands::spec::{self, SpecError, check};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::config_file::{ConfigFileReader, FileError};

/// Returns each service, and its text as `--service` would take it. A string in place of a table is such a text.
pub(super) fn read_all(
    file: &ConfigFileReader<'_>,
    value: &Spanned<DeValue<'_>>,
) -> Result<Vec<(String, ServiceDefinition)>, FileError> {
    let key = || "service".to_owned();
    let no_table = |value: &Spanned<DeValue<'_>>| FileError::Type {
        place: file.place(value.span().start),
        key: key(),
        expected: "tables [[service]]",
        found: value.get_ref().type_str(),
    };
    let read = |one: &Spanned<DeValue<'_>>| {
        let (text, service) = match one.get_ref() {
            DeValue::String(text) => (text.trim().to_owned(), spec::parse_service(text.trim())),
            DeValue::Table(table) => {
                let table = ServiceTable::read(file, table)?;
                (table.text(), table.definition())
            }
            _ => return Err(no_table(one)),
        };
        let wrong = |message| FileError::Value { place: file.place(one.span().start), key: key(), message };
        Ok((text, service.map_err(|error| wrong(error.to_string()))?))
    };
    value.get_ref().as_array().ok_or_else(|| no_table(value))?.iter().map(read).collect()
}

#[derive(Default)]
struct ServiceTable {
    /// The keys of `--service` with their values, but for the checks.
    entries: Vec<(String, String)>,
    checks: Vec<WrittenCheck>,
}

enum WrittenCheck {
    Text(String),
    /// Of a table `[[service.check]]`: first `target`, then the other keys as `key=value`.
    Words(Vec<String>),
}

impl ServiceTable {
    fn read(file: &ConfigFileReader<'_>, table: &DeTable<'_>) -> Result<Self, FileError> {
        let mut service = Self::default();
        for (name, value) in table {
            let name = name.get_ref();
            match value.get_ref() {
                _ if name == "check" => {
                    let checks = one_or_all(value).iter().map(|one| read_check(file, one));
                    service.checks = checks.collect::<Result<_, _>>()?;
                }
                DeValue::Table(inner) => {
                    for (part, one) in inner {
                        service.add(file, format!("{name}.{}", part.get_ref()), one)?;
                    }
                }
                _ => one_or_all(value).iter().try_for_each(|one| service.add(file, name.to_string(), one))?,
            }
        }
        Ok(service)
    }

    fn add(&mut self, file: &ConfigFileReader<'_>, key: String, value: &Spanned<DeValue<'_>>) -> Result<(), FileError> {
        let text = file.scalar(&format!("service.{key}"), value)?;
        self.entries.push((key, text));
        Ok(())
    }

    fn definition(&self) -> Result<ServiceDefinition, SpecError> {
        let mut definition = spec::service_of_entries(&self.entries)?;
        for written in &self.checks {
            let choice = match written {
                WrittenCheck::Text(text) => check::parse_or_none(text),
                WrittenCheck::Words(words) => check::of_words_or_none(words),
            };
            choice?.add_to(&mut definition);
        }
        Ok(definition)
    }

    /// The checks come last, because all that follows one is hidden as a possible secret.
    fn text(&self) -> String {
        let checks = self.checks.iter().map(|written| match written {
            WrittenCheck::Text(text) => ("check".to_owned(), text.clone()),
            WrittenCheck::Words(words) => ("check".to_owned(), shell_words::join(words)),
        });
        spec::text_of_entries(&self.entries.iter().cloned().chain(checks).collect::<Vec<_>>())
    }
}

fn read_check(file: &ConfigFileReader<'_>, check: &Spanned<DeValue<'_>>) -> Result<WrittenCheck, FileError> {
    let DeValue::Table(table) = check.get_ref() else {
        return file.scalar("service.check", check).map(WrittenCheck::Text);
    };
    let mut words = Vec::new();
    for (name, value) in table {
        let name = name.get_ref();
        let key = format!("service.check.{name}");
        if name == "target" {
            words.insert(0, file.scalar(&key, value)?);
        } else {
            for one in one_or_all(value) {
                words.push(format!("{name}={}", file.scalar(&key, one)?));
            }
        }
    }
    Ok(WrittenCheck::Words(words))
}

fn one_or_all<'a, 'i>(value: &'a Spanned<DeValue<'i>>) -> &'a [Spanned<DeValue<'i>>] {
    value.get_ref().as_array().map_or(std::slice::from_ref(value), |array| array)
}
