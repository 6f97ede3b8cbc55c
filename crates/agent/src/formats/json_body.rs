//! Reads JSON bodies as Consul's clients write them: keys in upper or lower case, with or without underscores.

use std::time::Duration;

use serde_json::{Map, Value};

use tidings_core::grammar::parse_go_span;

/// A JSON object whose keys are found in any spelling.
#[derive(Clone, Copy, Debug)]
pub struct JsonBody<'a> {
    fields: &'a Map<String, Value>,
}

/// A request body is malformed. The text says what is wrong.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct BodyError(pub String);

impl<'a> JsonBody<'a> {
    /// Reads a value that must be an object.
    ///
    /// # Errors
    /// The value is not an object.
    pub fn of(value: &'a Value) -> Result<Self, BodyError> {
        match value {
            Value::Object(fields) => Ok(Self { fields }),
            other => Err(BodyError(format!("the body is {}, not an object", kind(other)))),
        }
    }

    /// A field that is present and not null. `name` has no underscores.
    pub fn field(&self, name: &str) -> Option<&'a Value> {
        let found = self.fields.iter().find(|(key, _)| matches_key(key, name)).map(|(_, value)| value);
        found.filter(|value| !value.is_null())
    }

    /// A text field; `None` if it is absent or empty.
    ///
    /// # Errors
    /// The field is not text.
    pub fn text(&self, name: &str) -> Result<Option<&'a str>, BodyError> {
        match self.field(name) {
            None => Ok(None),
            Some(Value::String(text)) => Ok(Some(text.as_str()).filter(|text| !text.is_empty())),
            Some(other) => Err(wrong(name, "text", other)),
        }
    }

    /// A boolean field; false if it is absent.
    ///
    /// # Errors
    /// The field is not a boolean.
    pub fn flag(&self, name: &str) -> Result<bool, BodyError> {
        match self.field(name) {
            None => Ok(false),
            Some(Value::Bool(flag)) => Ok(*flag),
            Some(other) => Err(wrong(name, "true or false", other)),
        }
    }

    /// A whole number from 0 to `max`. Text with digits counts as a number, because some clients send numbers as text.
    ///
    /// # Errors
    /// The field is not a whole number from 0 to `max`.
    pub fn number(&self, name: &str, max: u64) -> Result<Option<u64>, BodyError> {
        let Some(value) = self.field(name) else { return Ok(None) };
        let number = match value {
            Value::Number(number) => number.as_u64().or_else(|| whole_number(number.as_f64()?)),
            Value::String(text) if text.is_empty() => return Ok(None),
            Value::String(text) => text.parse().ok(),
            _ => None,
        };
        match number {
            Some(number) if number <= max => Ok(Some(number)),
            Some(number) => Err(BodyError(format!("{name} is {number}, the limit is {max}"))),
            None => Err(wrong(name, "a whole number", value)),
        }
    }

    /// A duration: text as Go parses it, or a number of nanoseconds. `None` if it is absent or zero.
    ///
    /// # Errors
    /// The field is not a duration.
    pub fn duration(&self, name: &str) -> Result<Option<Duration>, BodyError> {
        let found = match self.field(name) {
            None => return Ok(None),
            Some(Value::String(text)) if text.is_empty() => return Ok(None),
            Some(value @ Value::String(text)) => {
                parse_go_span(text).ok_or_else(|| wrong(name, "a span of time such as 10s or 1m30s", value))?
            }
            Some(Value::Number(number)) => Duration::from_nanos(number.as_u64().ok_or_else(|| {
                BodyError(format!("{name} is a span of time such as 10s, or a number of nanoseconds, not {number}"))
            })?),
            Some(other) => return Err(wrong(name, "a span of time such as 10s or 1m30s", other)),
        };
        Ok(Some(found).filter(|span| !span.is_zero()))
    }

    /// A list of texts; empty if it is absent.
    ///
    /// # Errors
    /// The field is not a list of texts.
    pub fn texts(&self, name: &str) -> Result<Vec<&'a str>, BodyError> {
        match self.field(name) {
            None => Ok(Vec::new()),
            Some(Value::Array(values)) => {
                let text = |value: &'a Value| value.as_str().ok_or_else(|| wrong(name, "a list of texts", value));
                values.iter().map(text).collect()
            }
            Some(other) => Err(wrong(name, "a list of texts", other)),
        }
    }

    /// The keys and texts of a map; empty if it is absent. The keys keep their spelling.
    ///
    /// # Errors
    /// The field is not a map of texts.
    pub fn map(&self, name: &str) -> Result<Vec<(&'a str, &'a str)>, BodyError> {
        match self.field(name) {
            None => Ok(Vec::new()),
            Some(Value::Object(fields)) => {
                let pair = |(key, value): (&'a String, &'a Value)| match value {
                    Value::Null => Ok((key.as_str(), "")),
                    Value::String(text) => Ok((key.as_str(), text.as_str())),
                    other => Err(wrong(name, "a map of texts", other)),
                };
                fields.iter().map(pair).collect()
            }
            Some(other) => Err(wrong(name, "a map of texts", other)),
        }
    }

    /// The keys and values of a map; empty if it is absent. The keys keep their spelling, and the values can be of any
    /// kind.
    ///
    /// # Errors
    /// The field is not a map.
    pub fn entries(&self, name: &str) -> Result<Vec<(&'a str, &'a Value)>, BodyError> {
        match self.field(name) {
            None => Ok(Vec::new()),
            Some(Value::Object(fields)) => Ok(fields.iter().map(|(key, value)| (key.as_str(), value)).collect()),
            Some(other) => Err(wrong(name, "a map", other)),
        }
    }

    /// A field that is an object; `None` if it is absent.
    ///
    /// # Errors
    /// The field is not an object.
    pub fn object(&self, name: &str) -> Result<Option<Self>, BodyError> {
        match self.field(name) {
            None => Ok(None),
            Some(Value::Object(fields)) => Ok(Some(Self { fields })),
            Some(other) => Err(wrong(name, "an object", other)),
        }
    }

    /// A list of objects; empty if it is absent. A single object counts as a list of one.
    ///
    /// # Errors
    /// The field is neither an object nor a list of objects.
    pub fn objects(&self, name: &str) -> Result<Vec<Self>, BodyError> {
        match self.field(name) {
            None => Ok(Vec::new()),
            Some(Value::Object(fields)) => Ok(vec![Self { fields }]),
            Some(Value::Array(values)) => {
                let object = |value: &'a Value| match value {
                    Value::Object(fields) => Ok(Self { fields }),
                    other => Err(wrong(name, "a list of objects", other)),
                };
                values.iter().filter(|value| !value.is_null()).map(object).collect()
            }
            Some(other) => Err(wrong(name, "a list of objects", other)),
        }
    }

    /// The keys that are not in `known`, whose names are in lower case without underscores, with their values.
    pub fn unknown(&self, known: &[&str]) -> impl Iterator<Item = (&'a str, &'a Value)> {
        let is_unknown = move |key: &str| !known.iter().any(|name| matches_key(key, name));
        self.fields.iter().map(|(key, value)| (key.as_str(), value)).filter(move |(key, _)| is_unknown(key))
    }
}

/// A value of metadata as text. Clients also put numbers and booleans there.
pub fn as_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Parses a request body as JSON. An empty one becomes an empty object.
///
/// # Errors
/// The body is not valid JSON.
pub fn parse(bytes: &[u8]) -> Result<Value, BodyError> {
    if bytes.iter().all(u8::is_ascii_whitespace) {
        return Ok(Value::Object(Map::new()));
    }
    serde_json::from_slice(bytes).map_err(|error| BodyError(format!("the body is no JSON: {error}")))
}

fn whole_number(number: f64) -> Option<u64> {
    // Whole numbers below 2^53 are exact as floats.
    (number.fract() == 0.0 && (0.0..9_007_199_254_740_992.0).contains(&number)).then_some(number as u64)
}

fn matches_key(key: &str, name: &str) -> bool {
    if key.len() < name.len() {
        return false;
    }
    let mut left = name.bytes().map(|byte| byte.to_ascii_lowercase());
    key.bytes().filter(|byte| *byte != b'_' && *byte != b'-').all(|byte| left.next() == Some(byte.to_ascii_lowercase()))
        && left.next().is_none()
}

fn wrong(name: &str, expected: &str, found: &Value) -> BodyError {
    let found = match found {
        Value::String(text) => format!("{:?}", text.chars().take(64).collect::<String>()),
        other => kind(other).to_owned(),
    };
    BodyError(format!("{name} is {expected}, not {found}"))
}

const fn kind(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "true or false",
        Value::Number(_) => "a number",
        Value::String(_) => "text",
        Value::Array(_) => "a list",
        Value::Object(_) => "an object",
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_key_is_found_in_every_spelling() {
        for key in
            ["DeregisterCriticalServiceAfter", "deregister_critical_service_after", "deregistercriticalserviceafter"]
        {
            let value = json!({ key: "90m" });
            let span = JsonBody::of(&value).unwrap().duration("deregistercriticalserviceafter").unwrap();
            assert_eq!(span, Some(Duration::from_secs(5_400)), "{key}");
        }
        let value = json!({ "grpc_use_tls": true, "TTL": 10_000_000_000u64, "Port": 80.0, "port": "81" });
        let body = JsonBody::of(&value).unwrap();
        assert!(body.flag("grpcusetls").unwrap());
        assert_eq!(body.duration("ttl").unwrap(), Some(Duration::from_secs(10)));
        assert_eq!(body.number("port", 65_535).unwrap(), Some(80));
        assert_eq!(body.field("tt"), None);
        assert_eq!(body.field("ttls"), None);
    }

    #[test]
    fn null_is_absent_and_a_wrong_kind_is_named() {
        let value = json!({ "Tags": null, "Meta": ["a"], "Check": 1, "Name": "" });
        let body = JsonBody::of(&value).unwrap();
        assert!(body.texts("tags").unwrap().is_empty() && body.text("name").unwrap().is_none());
        assert_eq!(body.map("meta").unwrap_err().to_string(), "meta is a map of texts, not a list");
        assert!(body.objects("check").is_err() && body.object("check").is_err());
        assert!(JsonBody::of(&json!([1])).is_err());
        assert_eq!(body.unknown(&["tags", "meta", "check"]).collect::<Vec<_>>(), [("Name", &json!(""))]);
    }

    #[test]
    fn an_empty_body_is_an_empty_object() {
        assert_eq!(parse(b" \n").unwrap(), json!({}));
        assert!(parse(b"{").unwrap_err().to_string().contains("no JSON"));
    }

    proptest::proptest! {
        #[test]
        fn no_body_panics(bytes in proptest::collection::vec(proptest::num::u8::ANY, 0..200)) {
            if let Ok(value) = parse(&bytes) && let Ok(body) = JsonBody::of(&value) {
                let _ = (body.text("a"), body.duration("a"), body.number("a", 1), body.texts("a"), body.map("a"));
            }
        }
    }
}
