//! The fields of the documents to which a filter can be applied.

use std::borrow::Cow;
use std::sync::Arc;

/// A document with named fields, to which a filter can be applied.
pub trait Fields {
    /// The value of the field at this path. The path for `meta.rack` is `["meta", "rack"]`.
    fn field(&self, path: &[Arc<str>]) -> FieldValue<'_>;

    /// If the path leads through a list of objects, the value of the field in each of them. As in Consul, a comparison
    /// then holds if it holds for one object, also if its operator is negated.
    fn field_of_each(&self, _path: &[Arc<str>]) -> Option<Vec<FieldValue<'_>>> {
        None
    }
}

/// The value of a field.
#[derive(Clone, PartialEq, Debug)]
pub enum FieldValue<'a> {
    /// The document does not have the field.
    Absent,
    /// Text.
    Text(Cow<'a, str>),
    /// A whole number.
    Number(i64),
    /// A Boolean.
    Bool(bool),
    /// The elements of a list, or the keys of a map. For a field of [`FieldKind::Text`], these are several texts, and a
    /// comparison holds if it holds for one of them.
    Texts(Vec<Cow<'a, str>>),
}

/// The type of a field. It decides which operators the field allows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FieldKind {
    /// A text. It allows every operator.
    Text,
    /// A whole number. It allows `==` and `!=`.
    Number,
    /// `true` or `false`. It allows `==` and `!=`.
    Bool,
    /// A list of texts. It allows `in`, `contains` and `is empty`.
    List,
    /// A map. It allows `in` and `contains`, which look for a key, and `is empty`.
    Map,
}

impl FieldKind {
    pub(super) const fn as_str(self) -> &'static str {
        match self {
            Self::Text => "text",
            Self::Number => "a number",
            Self::Bool => "true or false",
            Self::List => "a list",
            Self::Map => "a map",
        }
    }
}

/// The fields that one type of document has.
pub trait Schema {
    /// The kind of the field at this path; `None` if there is no such field.
    fn kind(&self, path: &[Arc<str>]) -> Option<FieldKind>;

    /// A list of all fields, for error messages.
    fn known(&self) -> &str;
}
