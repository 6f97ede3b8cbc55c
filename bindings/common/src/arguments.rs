//! Reads the arguments of a method, with errors that name them.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::{Error, ErrorKind, Value};

/// The longest timeout or interval: a year.
const SPAN_MAX: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// The arguments of one call, in order.
pub(crate) struct Arguments(pub(crate) std::vec::IntoIter<Value>);

/// A type that an argument can have.
pub(crate) trait FromValue: Sized {
    /// `name` is what the user calls the argument.
    fn from_value(value: Value, name: &str) -> Result<Self, Error>;
}

/// The entries of a map.
pub(crate) struct Entries<T>(pub(crate) Vec<(String, T)>);

impl Arguments {
    pub(crate) fn take<T: FromValue>(&mut self, name: &str) -> Result<T, Error> {
        T::from_value(self.0.next().unwrap_or(Value::Null), name)
    }
}

pub(crate) fn wrong_type(name: &str, expected: &str, value: &Value) -> Error {
    ErrorKind::Type.with(format_args!("{name} must be {expected}, not {}", value.described()))
}

impl FromValue for Value {
    fn from_value(value: Value, _: &str) -> Result<Self, Error> {
        Ok(value)
    }
}

impl FromValue for bool {
    fn from_value(value: Value, name: &str) -> Result<Self, Error> {
        if let Value::Bool(is_true) = value { Ok(is_true) } else { Err(wrong_type(name, "true or false", &value)) }
    }
}

impl FromValue for String {
    fn from_value(value: Value, name: &str) -> Result<Self, Error> {
        if let Value::Text(text) = value { Ok(text) } else { Err(wrong_type(name, "text", &value)) }
    }
}

impl FromValue for Arc<str> {
    fn from_value(value: Value, name: &str) -> Result<Self, Error> {
        String::from_value(value, name).map(Self::from)
    }
}

impl FromValue for Bytes {
    fn from_value(value: Value, name: &str) -> Result<Self, Error> {
        match value {
            Value::Bytes(bytes) => Ok(bytes),
            Value::Text(text) => Ok(text.into()),
            other => Err(wrong_type(name, "bytes or text", &other)),
        }
    }
}

/// Both packages pass seconds.
impl FromValue for Duration {
    fn from_value(value: Value, name: &str) -> Result<Self, Error> {
        let Value::Number(seconds) = value else { return Err(wrong_type(name, "a number", &value)) };
        let span = Self::try_from_secs_f64(seconds).ok().filter(|span| *span <= SPAN_MAX);
        span.ok_or_else(|| ErrorKind::Invalid.with(format_args!("{name} must be from 0 to a year, not {seconds} s")))
    }
}

fn whole_number(value: &Value, name: &str, max: u32) -> Result<u32, Error> {
    let &Value::Number(number) = value else { return Err(wrong_type(name, "a number", value)) };
    match number.fract() == 0.0 && (0.0..=f64::from(max)).contains(&number) {
        true => Ok(number as u32),
        false => {
            Err(ErrorKind::Invalid.with(format_args!("{name} must be a whole number from 0 to {max}, not {number}")))
        }
    }
}

impl FromValue for u32 {
    fn from_value(value: Value, name: &str) -> Result<Self, Error> {
        whole_number(&value, name, Self::MAX)
    }
}

impl FromValue for u16 {
    fn from_value(value: Value, name: &str) -> Result<Self, Error> {
        whole_number(&value, name, Self::MAX.into()).map(|number| number as Self)
    }
}

impl<T: FromValue> FromValue for Option<T> {
    fn from_value(value: Value, name: &str) -> Result<Self, Error> {
        if matches!(value, Value::Null) { Ok(None) } else { T::from_value(value, name).map(Some) }
    }
}

/// A list that is left out is empty.
impl<T: FromValue> FromValue for Vec<T> {
    fn from_value(value: Value, name: &str) -> Result<Self, Error> {
        match value {
            Value::Null => Ok(Self::new()),
            Value::List(items) => items.into_iter().map(|one| T::from_value(one, &format!("each of {name}"))).collect(),
            other => Err(wrong_type(name, "a list", &other)),
        }
    }
}

/// A map that is left out is empty.
impl<T: FromValue> FromValue for Entries<T> {
    fn from_value(value: Value, name: &str) -> Result<Self, Error> {
        let read = |(key, value): (String, Value)| {
            let value = T::from_value(value, &format!("{key:?} of {name}"))?;
            Ok((key, value))
        };
        match value {
            Value::Null => Ok(Self(Vec::new())),
            Value::Map(entries) => entries.into_iter().map(read).collect::<Result<_, _>>().map(Self),
            other => Err(wrong_type(name, "a mapping", &other)),
        }
    }
}
