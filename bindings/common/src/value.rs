//! The values that pass between a language and Rust.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::{Object, Task};

/// A value of either side. Those from `Span` on only come from Rust.
#[derive(Debug)]
pub enum Value {
    /// `None`, or `null`. As an argument, also `undefined`.
    Null,
    /// True or false.
    Bool(bool),
    /// A number. Python gets a whole one as an `int`.
    Number(f64),
    /// Text.
    Text(String),
    /// `bytes`, or a `Buffer`.
    Bytes(Bytes),
    /// A list or an array.
    List(Vec<Value>),
    /// A `dict` or an object, with the user's keys.
    Map(Vec<(String, Value)>),
    /// Seconds in Python, and milliseconds in Node.js.
    Span(Duration),
    /// The name of a class of Python, and its fields. Node.js gets a plain object.
    Record(&'static str, Vec<(&'static str, Value)>),
    /// Something with methods.
    Object(Object),
    /// A result that is not there yet.
    Task(Task),
}

impl Value {
    /// How deep the lists and maps of an argument may be. This ends the conversion of one that contains itself.
    pub const DEPTH_MAX: usize = 4;

    pub(crate) fn list<T: Into<Self>>(items: impl IntoIterator<Item = T>) -> Self {
        Self::List(items.into_iter().map(Into::into).collect())
    }

    pub(crate) fn map<K: AsRef<str>, V: Into<Self>>(pairs: impl IntoIterator<Item = (K, V)>) -> Self {
        Self::Map(pairs.into_iter().map(|(key, value)| (key.as_ref().to_owned(), value.into())).collect())
    }

    /// What a message calls this value. It leaves text out, which may be a secret.
    pub(crate) fn described(&self) -> String {
        match self {
            Self::Null => "nothing".to_owned(),
            Self::Bool(is_true) => is_true.to_string(),
            Self::Number(number) => number.to_string(),
            Self::Text(_) => "text".to_owned(),
            Self::Bytes(_) => "bytes".to_owned(),
            Self::List(_) => "a list".to_owned(),
            Self::Map(_) | Self::Span(_) | Self::Record(..) | Self::Object(_) | Self::Task(_) => "an object".to_owned(),
        }
    }
}

macro_rules! value_from {
    ($($from:ty => $convert:expr,)*) => {$(
        impl From<$from> for Value {
            fn from(from: $from) -> Self {
                $convert(from)
            }
        }
    )*};
}

value_from! {
    () => |()| Self::Null,
    bool => Self::Bool,
    u16 => |number: u16| Self::Number(number.into()),
    u32 => |number: u32| Self::Number(number.into()),
    u64 => |number| Self::Number(number as f64),
    String => Self::Text,
    &str => |text: &str| Self::Text(text.to_owned()),
    &Arc<str> => |text: &str| Self::Text(text.to_owned()),
    Bytes => Self::Bytes,
    Duration => Self::Span,
    Object => Self::Object,
    Task => Self::Task,
}

impl<T: Into<Self>> From<Option<T>> for Value {
    fn from(optional: Option<T>) -> Self {
        optional.map_or(Self::Null, Into::into)
    }
}
