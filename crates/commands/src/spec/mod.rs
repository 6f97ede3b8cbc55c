//! Parses the description of an instance, as `--service` and the command `update` take it: `key=value` pairs.
//!
//! Pairs are separated by commas, and in an update also by white space. A backslash before a separator, `=` or
//! another backslash makes it part of the value. `\n` is a line break.

pub mod check;
mod span;
pub mod tags;

use std::collections::BTreeSet;
use std::num::NonZeroU16;
use std::sync::Arc;

use tidings_core::records::{Endpoint, Instance, InstanceError, InstanceStatus, limits};
use tidings_core::spelling::nearest;
use tidings_registrations::{Origin, ServiceDefinition};

use self::check::CheckSpecError;
pub use self::span::parse_span;

pub const HELP: &str = "\
A service instance, as comma-separated key=value pairs. name and addr are required:
  name=web             the name of the service
  addr=HOST:PORT       the address; :PORT is at the member
  id=ID                unique here; default: name@member:port
  tag=T                repeatable
  weight=N             0 to 65535; default: 1
  status=S             starting, passing (the default), warning,
                       critical, draining, maintenance:REASON
  version=V  zone=Z  group=G  namespace=N  protocol=P
  port.NAME=PORT       a further port
  address.TAG=H:P      a further address
  meta.K=V             metadata
  check=CHECK          a health check; repeatable
  warning_weight=N     the weight while its status is warning

NAME:PORT and 'NAME HOST:PORT' are short for name and addr. \\, is a comma, \\\\ a backslash, \\n a line break, and \
\\= an equals sign in a key.";

/// The allowed keys, as error messages list them.
const KEYS: &[&str] = &[
    "name",
    "addr",
    "id",
    "tag",
    "weight",
    "version",
    "zone",
    "group",
    "namespace",
    "protocol",
    "status",
    "port.NAME",
    "address.TAG",
    "meta.K",
    "check",
    "warning_weight",
];

/// Why the description of an instance or an update was refused. Nothing was registered or changed.
#[derive(Debug, thiserror::Error)]
pub enum SpecError {
    #[error("{part:?} is not key=value; allowed keys: {}", KEYS.join(", "))]
    NoValue { part: String },
    #[error("{text:?} is not SERVICE:PORT, SERVICE HOST:PORT, or pairs such as name=web,addr=127.0.0.1:8080")]
    NoPort { text: String },
    #[error("unknown key {key:?}{}; allowed: {}", did_you_mean(.key), KEYS.join(", "))]
    UnknownKey { key: String },
    /// The rest may be secret, so it is not shown.
    #[error("a comma after a check is followed by no known key; write \\, for a comma in a check")]
    CommaInCheck,
    #[error("{key} is given twice; only tag and check may be repeated")]
    Twice { key: String },
    #[error("{key} is missing; name and addr are required")]
    Missing { key: &'static str },
    #[error("{key}={value:?}: {allowed}")]
    Value { key: String, value: String, allowed: String },
    #[error(
        "\"\\{character}\" is no escape: after a backslash comes a separator, =, a backslash, or n for a line break"
    )]
    Escape { character: char },
    #[error("the text ends with a single backslash; write two for a backslash")]
    EscapedEnd,
    #[error("no key=value is given; allowed keys: {}", KEYS.join(", "))]
    Nothing,
    #[error("{key} cannot be changed; withdraw the instance and register another")]
    Fixed { key: &'static str },
    #[error("{key} cannot be removed, every instance needs it")]
    Required { key: &'static str },
    #[error(transparent)]
    Instance(#[from] InstanceError),
    #[error(transparent)]
    Check(#[from] CheckSpecError),
}

/// Parses the description of an instance with its checks, and validates it.
pub fn parse_service(spec: &str) -> Result<ServiceDefinition, SpecError> {
    if !spec.contains('=') {
        return match spec.trim().rsplit_once(char::is_whitespace) {
            Some((service, address)) => parse_service_address(service.trim_end(), address),
            None => parse_service_port(spec.trim()),
        };
    }
    definition(&read_pairs(split(spec, |c| c == ',')?)?)
}

/// Like [`parse_service`], for keys and values that are already apart, as in a table of the configuration.
pub fn service_of_entries(entries: &[(String, String)]) -> Result<ServiceDefinition, SpecError> {
    let pairs = entries.iter().map(|(key, value)| Ok((SpecKey::parse(key)?, value.clone())));
    definition(&without_repeats(pairs.collect::<Result<_, SpecError>>()?)?)
}

/// The text that [`parse_service`] takes for these keys and values.
pub fn text_of_entries(entries: &[(String, String)]) -> String {
    // A line break would end the value: in the environment variable of `--service`, it separates two services.
    let escaped = |text: &str| text.replace('\\', "\\\\").replace(',', "\\,").replace('\n', "\\n");
    let pair = |(key, value): &(String, String)| format!("{}={}", escaped(key).replace('=', "\\="), escaped(value));
    entries.iter().map(pair).collect::<Vec<_>>().join(",")
}

fn definition(pairs: &[(SpecKey, String)]) -> Result<ServiceDefinition, SpecError> {
    let find = |wanted: &SpecKey| pairs.iter().find(|(field, _)| field == wanted).map(|(_, value)| value);
    let name = find(&SpecKey::Name).ok_or(SpecError::Missing { key: "name" })?;
    let addr = find(&SpecKey::Addr).ok_or(SpecError::Missing { key: "addr" })?;
    let mut instance = Instance::new(name.as_str(), endpoint(&SpecKey::Addr, addr)?)?;
    for (field, value) in pairs {
        match field {
            SpecKey::Name | SpecKey::Addr => {}
            // An empty id would be replaced by the default id, which the user cannot have meant.
            SpecKey::Id if value.is_empty() => return Err(InstanceError::Empty { what: "instance id" }.into()),
            SpecKey::Id => instance = instance.with_id(value),
            _ => set(&mut instance, field, value)?,
        }
    }
    instance.check()?;
    let mut definition = with_default_check(instance);
    for (field, value) in pairs {
        match field {
            SpecKey::Check => check::parse_or_none(value)?.add_to(&mut definition),
            SpecKey::WarningWeight => definition.warning_weight = Some(weight(field, value)?),
            _ => {}
        }
    }
    Ok(definition)
}

/// Parses the short form `SERVICE HOST:PORT` of an instance.
pub fn parse_service_address(service: &str, address: &str) -> Result<ServiceDefinition, SpecError> {
    let instance = Instance::new(service, endpoint(&SpecKey::Addr, address)?)?;
    instance.check()?;
    Ok(with_default_check(instance))
}

fn with_default_check(instance: Instance) -> ServiceDefinition {
    let mut definition = ServiceDefinition::new(instance, Origin::Program);
    definition.has_default_check = true;
    definition
}

/// Parses the short form `SERVICE:PORT` of an instance at the address of the member.
fn parse_service_port(text: &str) -> Result<ServiceDefinition, SpecError> {
    let port = text.split_once(':').and_then(|(service, port)| Some((service, port.parse::<NonZeroU16>().ok()?)));
    let (service, port) = port.ok_or_else(|| SpecError::NoPort { text: cut(text) })?;
    parse_service_address(service, &format!(":{port}"))
}

/// A change to an instance. Each key has its new value; an empty value removes it.
#[derive(Debug)]
pub struct Update {
    pairs: Vec<(SpecKey, String)>,
}

impl Update {
    /// Parses the arguments of the command `update`: the id of the instance and the pairs.
    pub fn parse(arguments: &str) -> Result<(String, Self), SpecError> {
        let parts = split(arguments, |c| c == ',' || c.is_whitespace())?;
        let mut parts = parts.into_iter();
        let id = parts.next().ok_or(SpecError::Missing { key: "INSTANCE" })?.text;
        let pairs = read_pairs(parts.collect())?;
        if pairs.is_empty() {
            return Err(SpecError::Nothing);
        }
        for (field, value) in &pairs {
            match field {
                SpecKey::Id => return Err(SpecError::Fixed { key: "id" }),
                SpecKey::Check => return Err(SpecError::Fixed { key: "check" }),
                SpecKey::WarningWeight => return Err(SpecError::Fixed { key: "warning_weight" }),
                SpecKey::Name if value.is_empty() => return Err(SpecError::Required { key: "name" }),
                SpecKey::Addr if value.is_empty() => return Err(SpecError::Required { key: "addr" }),
                _ => {}
            }
        }
        Ok((id, Self { pairs }))
    }

    /// Returns the changed instance, after validating it.
    pub fn apply(&self, instance: &Instance) -> Result<Instance, SpecError> {
        let mut after = instance.clone();
        if self.pairs.iter().any(|(field, _)| *field == SpecKey::Tag) {
            after.tags.clear();
        }
        for (field, value) in &self.pairs {
            if value.is_empty() {
                unset(&mut after, field);
            } else {
                set(&mut after, field, value)?;
            }
        }
        after.check()?;
        Ok(after)
    }
}

/// A key of a `key=value` pair.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum SpecKey {
    Name,
    Addr,
    Id,
    Tag,
    Weight,
    Version,
    Zone,
    Group,
    Namespace,
    Protocol,
    Status,
    Port(String),
    Address(String),
    Meta(String),
    Check,
    WarningWeight,
}

impl SpecKey {
    fn parse(key: &str) -> Result<Self, SpecError> {
        Ok(match key {
            "name" => Self::Name,
            "addr" => Self::Addr,
            "id" => Self::Id,
            "tag" => Self::Tag,
            "weight" => Self::Weight,
            "version" => Self::Version,
            "zone" => Self::Zone,
            "group" => Self::Group,
            "namespace" => Self::Namespace,
            "protocol" => Self::Protocol,
            "status" => Self::Status,
            "check" => Self::Check,
            "warning_weight" => Self::WarningWeight,
            _ => match key.split_once('.') {
                Some(("port", name)) => Self::Port(name.to_owned()),
                Some(("address", tag)) => Self::Address(tag.to_owned()),
                Some(("meta", key)) => Self::Meta(key.to_owned()),
                _ => return Err(SpecError::UnknownKey { key: key.chars().take(64).collect() }),
            },
        })
    }

    /// Returns the key as text.
    fn key(&self) -> String {
        match self {
            Self::Name => "name".to_owned(),
            Self::Addr => "addr".to_owned(),
            Self::Id => "id".to_owned(),
            Self::Tag => "tag".to_owned(),
            Self::Weight => "weight".to_owned(),
            Self::Version => "version".to_owned(),
            Self::Zone => "zone".to_owned(),
            Self::Group => "group".to_owned(),
            Self::Namespace => "namespace".to_owned(),
            Self::Protocol => "protocol".to_owned(),
            Self::Status => "status".to_owned(),
            Self::Port(name) => format!("port.{name}"),
            Self::Address(tag) => format!("address.{tag}"),
            Self::Meta(key) => format!("meta.{key}"),
            Self::Check => "check".to_owned(),
            Self::WarningWeight => "warning_weight".to_owned(),
        }
    }

    fn refuse(&self, value: &str, allowed: impl Into<String>) -> SpecError {
        SpecError::Value { key: self.key(), value: value.chars().take(64).collect(), allowed: allowed.into() }
    }
}

fn set(instance: &mut Instance, field: &SpecKey, value: &str) -> Result<(), SpecError> {
    let text = || Arc::<str>::from(value);
    match field {
        SpecKey::Name => instance.service = text(),
        SpecKey::Addr => instance.address = endpoint(field, value)?,
        // The callers handle these keys: `parse_service` sets their values, and an update cannot change them.
        SpecKey::Id | SpecKey::Check | SpecKey::WarningWeight => {}
        SpecKey::Tag => {
            instance.tags.insert(text());
        }
        SpecKey::Weight => instance.weight = weight(field, value)?,
        SpecKey::Version => instance.version = Some(text()),
        SpecKey::Zone => instance.zone = Some(text()),
        SpecKey::Group => instance.group = Some(text()),
        SpecKey::Namespace => instance.namespace = Some(text()),
        SpecKey::Protocol => instance.protocol = Some(text()),
        SpecKey::Status => {
            let (word, reason) = value.split_at(value.find(':').unwrap_or(value.len()));
            instance.status = (word.trim().to_ascii_lowercase() + reason).parse()?;
        }
        SpecKey::Port(name) => {
            let allowed = || field.refuse(value, "a port is a number from 0 to 65535");
            instance.ports.insert(Arc::from(name.as_str()), value.trim().parse().map_err(|_| allowed())?);
        }
        SpecKey::Address(tag) => {
            instance.addresses.insert(Arc::from(tag.as_str()), endpoint(field, value)?);
        }
        SpecKey::Meta(key) => {
            instance.meta.insert(Arc::from(key.as_str()), text());
        }
    }
    Ok(())
}

fn unset(instance: &mut Instance, field: &SpecKey) {
    match field {
        SpecKey::Version => instance.version = None,
        SpecKey::Zone => instance.zone = None,
        SpecKey::Group => instance.group = None,
        SpecKey::Namespace => instance.namespace = None,
        SpecKey::Protocol => instance.protocol = None,
        SpecKey::Weight => instance.weight = Instance::WEIGHT_DEFAULT,
        SpecKey::Status => instance.status = InstanceStatus::default(),
        SpecKey::Port(name) => drop(instance.ports.remove(name.as_str())),
        SpecKey::Address(tag) => drop(instance.addresses.remove(tag.as_str())),
        SpecKey::Meta(key) => drop(instance.meta.remove(key.as_str())),
        // `apply` has removed the old tags already. `Update::parse` refuses to remove the values of the other keys.
        SpecKey::Tag | SpecKey::Name | SpecKey::Addr | SpecKey::Id | SpecKey::Check | SpecKey::WarningWeight => {}
    }
}

fn endpoint(field: &SpecKey, value: &str) -> Result<Endpoint, SpecError> {
    let allowed = "allowed is HOST:PORT, such as 127.0.0.1:8080, [::1]:8080 or db.example:5432, or :PORT at the member";
    Endpoint::parse_with_wildcard(value.trim()).map_err(|_| field.refuse(value, allowed))
}

fn weight(field: &SpecKey, value: &str) -> Result<u32, SpecError> {
    let allowed = || format!("a weight is a whole number from 0 to {}", limits::WEIGHT_MAX);
    let weight = value.trim().parse().map_err(|_| field.refuse(value, allowed()))?;
    if weight > limits::WEIGHT_MAX { Err(field.refuse(value, allowed())) } else { Ok(weight) }
}

/// The text between two separators, with its escapes resolved.
#[derive(Default)]
struct SpecPart {
    text: String,
    /// The position of the first `=` that was not escaped.
    key_end: Option<usize>,
}

/// Splits `text` at the separators and resolves escapes. Blank parts are left out.
fn split(text: &str, is_separator: impl Fn(char) -> bool) -> Result<Vec<SpecPart>, SpecError> {
    let mut parts = vec![SpecPart::default()];
    let mut characters = text.chars();
    while let Some(c) = characters.next() {
        let part = parts.last_mut().expect("one from the start");
        if c == '\\' {
            match characters.next() {
                Some(next) if next == '\\' || next == '=' || is_separator(next) => part.text.push(next),
                Some('n') => part.text.push('\n'),
                Some(character) => return Err(SpecError::Escape { character }),
                None => return Err(SpecError::EscapedEnd),
            }
        } else if is_separator(c) {
            parts.push(SpecPart::default());
        } else {
            part.key_end = part.key_end.or((c == '=').then_some(part.text.len()));
            part.text.push(c);
        }
    }
    parts.retain(|part| !part.text.trim().is_empty());
    Ok(parts)
}

fn read_pairs(parts: Vec<SpecPart>) -> Result<Vec<(SpecKey, String)>, SpecError> {
    let mut pairs = Vec::new();
    for SpecPart { text, key_end } in parts {
        let is_key = |end: usize| SpecKey::parse(text[..end].trim_start()).is_ok();
        let is_near_key = |end: usize| !did_you_mean(text[..end].trim_start()).is_empty();
        if matches!(pairs.last(), Some((SpecKey::Check, _)))
            && !key_end.is_some_and(|end| is_key(end) || is_near_key(end))
        {
            return Err(SpecError::CommaInCheck);
        }
        let key_end = key_end.ok_or_else(|| SpecError::NoValue { part: cut(&text) })?;
        pairs.push((SpecKey::parse(text[..key_end].trim_start())?, text[key_end + 1..].to_owned()));
    }
    without_repeats(pairs)
}

fn without_repeats(pairs: Vec<(SpecKey, String)>) -> Result<Vec<(SpecKey, String)>, SpecError> {
    let mut seen = BTreeSet::new();
    match pairs.iter().find(|(field, _)| !matches!(field, SpecKey::Tag | SpecKey::Check) && !seen.insert(field)) {
        Some((field, _)) => Err(SpecError::Twice { key: field.key() }),
        None => Ok(pairs),
    }
}

fn cut(text: &str) -> String {
    text.chars().take(64).collect()
}

fn did_you_mean(key: &str) -> String {
    let prefixed = KEYS.iter().filter_map(|k| k.split_once('.')).find(|(prefix, _)| *prefix == key);
    if let Some((prefix, rest)) = prefixed {
        return format!(", did you mean {prefix}.{rest}?");
    }
    let (prefix, rest) = key.split_once('.').map_or((key, None), |(prefix, rest)| (prefix, Some(rest)));
    let nearest = nearest(
        prefix,
        KEYS.iter().filter_map(|k| match (k.split_once('.'), rest) {
            (Some((known, _)), Some(_)) => Some(known),
            (None, None) => Some(*k),
            _ => None,
        }),
    );
    match (nearest, rest) {
        (Some(known), Some(rest)) => format!(", did you mean {known}.{rest}?"),
        (Some(known), None) => format!(", did you mean {known}?"),
        (None, _) => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_instance(spec: &str) -> Result<Instance, SpecError> {
        parse_service(spec).map(|definition| definition.instance)
    }

    fn refusal(spec: &str) -> String {
        parse_instance(spec).expect_err(spec).to_string()
    }

    #[test]
    fn a_spec_can_say_everything_that_an_instance_carries() {
        let instance = parse_instance(
            "name=web,addr=127.0.0.1:8080,id=web-1,tag=v1,tag=eu,weight=10,version=1.2.0,zone=a,group=vip,\
             namespace=prod,protocol=http,status=maintenance:disk swap,port.admin=9090,address.wan=[::1]:80,meta.k=v",
        )
        .unwrap();
        let expected = Instance::new("web", "127.0.0.1:8080".parse::<Endpoint>().unwrap())
            .unwrap()
            .with_id("web-1")
            .with_tag("v1")
            .with_tag("eu")
            .with_weight(10)
            .with_version("1.2.0")
            .with_zone("a")
            .with_group("vip")
            .with_namespace("prod")
            .with_protocol("http")
            .with_status(InstanceStatus::Maintenance("disk swap".into()))
            .with_port("admin", 9090)
            .with_address("wan", "[::1]:80".parse::<Endpoint>().unwrap())
            .with_meta("k", "v");
        assert_eq!(instance, expected);
    }

    #[test]
    fn the_short_forms_have_a_name_and_an_address() {
        let short = parse_service_port("web:8080").expect("it is right").instance;
        assert_eq!(short, parse_instance("name=web,addr=0.0.0.0:8080").unwrap());
        assert_eq!(parse_service_address("web", ":8080").expect("it is right").instance, short);
        for wrong in ["web", "python3", ":80", "web:", "web:0", "web:http", "web:10.0.0.7:80", "a/b:80", "web:65536"] {
            assert!(parse_service_port(wrong).is_err(), "{wrong}");
        }
        assert!(parse_service_address("web", "10.0.0.7").unwrap_err().to_string().contains("HOST:PORT"));
    }

    #[test]
    fn a_backslash_takes_the_meaning_of_a_comma_away() {
        let instance = parse_instance(r"name=web,addr=h:1,meta.list=a\,b=c\\\n,tag=x").unwrap();
        assert_eq!(&*instance.meta["list"], "a,b=c\\\n");
        assert!(refusal(r"name=web,addr=h:1,tag=a\d").contains(r"\d"));
        assert!(refusal("name=web,addr=h:1,tag=a\\").contains("single backslash"));
    }

    #[test]
    fn a_refusal_names_the_key_the_value_and_what_is_allowed() {
        let cases = [
            ("name=web,addr=h:1,wieght=3", vec!["\"wieght\"", "did you mean weight?", "allowed: name, addr"]),
            ("name=web,addr=h:1,nmae=3", vec!["did you mean name?"]),
            ("name=web,addr=h:1,meat.k=3", vec!["did you mean meta.k?"]),
            ("name=web,addr=h:1,port=3", vec!["did you mean port.NAME?"]),
            ("name=web,addr=h:1,colour=red", vec!["\"colour\"; allowed"]),
            ("name=web,addr=h:1,weight=heavy", vec!["weight=\"heavy\"", "0 to 65535"]),
            ("name=web,addr=h:1,weight=65536", vec!["weight=\"65536\"", "0 to 65535"]),
            ("name=web,addr=h:1,port.a=65536", vec!["port.a=\"65536\"", "0 to 65535"]),
            ("name=web,addr=h", vec!["addr=\"h\"", "HOST:PORT"]),
            ("name=web,addr=h:1,address.wan=x", vec!["address.wan=\"x\"", "HOST:PORT"]),
            ("name=web,addr=h:1,status=pasing", vec!["\"pasing\"", "starting, passing"]),
            ("name=web,addr=h:1,zone=", vec!["zone is empty"]),
            ("name=web,addr=h:1,id=", vec!["instance id is empty"]),
            ("name=web,addr=h:1,name=api", vec!["name is given twice"]),
            ("name=web,addr=h:1,web", vec!["\"web\" is not key=value"]),
            ("", vec!["not SERVICE:PORT"]),
            ("addr=h:1", vec!["name is missing"]),
            ("name=web", vec!["addr is missing"]),
            ("name=a/b,addr=h:1", vec!["\"a/b\"", "'/'"]),
        ];
        for (spec, parts) in cases {
            let refusal = refusal(spec);
            for part in parts {
                assert!(refusal.contains(part), "{spec:?} gave {refusal:?} without {part:?}");
            }
        }
    }

    #[test]
    fn an_update_replaces_all_tags_and_removes_what_is_empty() {
        let before = parse_instance("name=web,addr=h:1,tag=a,tag=b,zone=z,weight=7,meta.k=v,meta.l=w").unwrap();
        let (id, update) = Update::parse(r"web-1 tag=c tag=d,zone= weight= meta.k= meta.m=two\ words").unwrap();
        let after = update.apply(&before).unwrap();
        assert_eq!(id, "web-1");
        let expected = parse_instance("name=web,addr=h:1,tag=c,tag=d,meta.l=w,meta.m=two words").unwrap();
        assert_eq!(after, expected);
        let (_, update) = Update::parse("web-1 tag=").unwrap();
        assert!(update.apply(&before).unwrap().tags.is_empty());
    }

    #[test]
    fn an_update_that_would_break_an_instance_is_refused() {
        let parse = |text: &str| Update::parse(text).expect_err(text).to_string();
        assert!(parse("").contains("INSTANCE is missing"));
        assert!(parse("web-1").contains("no key=value"));
        assert!(parse("web-1 id=other").contains("id cannot be changed"));
        assert!(parse("web-1 addr=").contains("addr cannot be removed"));
        assert!(parse("web-1 zone=a zone=b").contains("given twice"));
        let before = parse_instance("name=web,addr=h:1").unwrap();
        let (_, update) = Update::parse("web-1 name=a/b").unwrap();
        assert!(update.apply(&before).is_err());
    }
}
