//! One comparison in a filter: a field, an operator and a value.

use std::fmt;
use std::sync::Arc;

use regex_lite::{Regex, RegexBuilder};

use super::limits::REGEX_BYTES_MAX;
use super::{FieldKind, FieldValue, Fields};

/// How a field is compared.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Operator {
    Equal,
    NotEqual,
    Contains,
    NotContains,
    Matches,
    NotMatches,
    IsEmpty,
    IsNotEmpty,
}

impl Operator {
    pub(super) const fn as_str(self) -> &'static str {
        match self {
            Self::Equal => "==",
            Self::NotEqual => "!=",
            Self::Contains => "contains",
            Self::NotContains => "not contains",
            Self::Matches => "matches",
            Self::NotMatches => "not matches",
            Self::IsEmpty => "is empty",
            Self::IsNotEmpty => "is not empty",
        }
    }

    /// Whether the operator is the negation of another one. If a field is absent, every negated operator holds for it,
    /// except `is not empty`.
    const fn is_negated(self) -> bool {
        matches!(self, Self::NotEqual | Self::NotContains | Self::NotMatches | Self::IsNotEmpty)
    }

    pub(super) const fn takes(self, kind: FieldKind) -> bool {
        match self {
            Self::Equal | Self::NotEqual => matches!(kind, FieldKind::Text | FieldKind::Number | FieldKind::Bool),
            Self::Matches | Self::NotMatches => matches!(kind, FieldKind::Text),
            Self::Contains | Self::NotContains | Self::IsEmpty | Self::IsNotEmpty => {
                matches!(kind, FieldKind::Text | FieldKind::List | FieldKind::Map)
            }
        }
    }
}

/// What a field is compared with.
#[derive(Clone, Debug)]
pub(super) enum Operand {
    /// The operator takes no value.
    None,
    Text(Arc<str>),
    Number(i64),
    Bool(bool),
    Regex(Box<Regex>),
}

impl PartialEq for Operand {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::None, Self::None) => true,
            (Self::Text(a), Self::Text(b)) => a == b,
            (Self::Number(a), Self::Number(b)) => a == b,
            (Self::Bool(a), Self::Bool(b)) => a == b,
            (Self::Regex(a), Self::Regex(b)) => a.as_str() == b.as_str(),
            _ => false,
        }
    }
}

#[derive(Clone, PartialEq, Debug)]
pub(super) struct FieldComparison {
    pub(super) field: Box<[Arc<str>]>,
    pub(super) operator: Operator,
    pub(super) value: Operand,
}

/// Compiles a regular expression, with a size limit. The error says what is wrong.
pub(super) fn regex(text: &str) -> Result<Regex, String> {
    let built = RegexBuilder::new(text).size_limit(REGEX_BYTES_MAX).build();
    built.map_err(|error| error.to_string())
}

impl FieldComparison {
    pub(super) fn holds(&self, document: &dyn Fields) -> bool {
        let holds_for = |field: &FieldValue<'_>| self.is_met(field) != self.operator.is_negated();
        match document.field_of_each(&self.field) {
            Some(each) => each.iter().any(holds_for),
            None => holds_for(&document.field(&self.field)),
        }
    }

    /// Whether the comparison holds if a negation of the operator is ignored.
    fn is_met(&self, field: &FieldValue<'_>) -> bool {
        match (self.operator, field, &self.value) {
            (Operator::IsEmpty | Operator::IsNotEmpty, field, _) => match field {
                FieldValue::Absent => true,
                FieldValue::Text(text) => text.is_empty(),
                FieldValue::Texts(texts) => texts.is_empty(),
                FieldValue::Number(_) | FieldValue::Bool(_) => false,
            },
            (Operator::Equal | Operator::NotEqual, FieldValue::Text(a), Operand::Text(b)) => **a == **b,
            (Operator::Equal | Operator::NotEqual, FieldValue::Texts(texts), Operand::Text(one)) => {
                texts.iter().any(|text| **text == **one)
            }
            (Operator::Matches | Operator::NotMatches, FieldValue::Texts(texts), Operand::Regex(regex)) => {
                texts.iter().any(|text| regex.is_match(text))
            }
            (Operator::Equal | Operator::NotEqual, FieldValue::Number(a), Operand::Number(b)) => a == b,
            (Operator::Equal | Operator::NotEqual, FieldValue::Bool(a), Operand::Bool(b)) => a == b,
            (Operator::Contains | Operator::NotContains, FieldValue::Text(text), Operand::Text(part)) => {
                text.contains(&**part)
            }
            (Operator::Contains | Operator::NotContains, FieldValue::Texts(texts), Operand::Text(one)) => {
                texts.iter().any(|text| **text == **one)
            }
            (Operator::Matches | Operator::NotMatches, FieldValue::Text(text), Operand::Regex(regex)) => {
                regex.is_match(text)
            }
            // The field is absent, or its value does not fit the schema.
            _ => false,
        }
    }
}

impl fmt::Display for FieldComparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_field(f, &self.field)?;
        write!(f, " {}", self.operator.as_str())?;
        match &self.value {
            Operand::None => Ok(()),
            Operand::Text(text) => f.write_str(" ").and_then(|()| write_text(f, text)),
            Operand::Regex(regex) => f.write_str(" ").and_then(|()| write_text(f, regex.as_str())),
            Operand::Number(number) => write!(f, " {number}"),
            Operand::Bool(yes) => write!(f, " {yes}"),
        }
    }
}

/// Writes a field as a filter contains it. Keys are written in brackets and quotes, because they may contain any
/// character.
pub(super) fn write_field(f: &mut impl fmt::Write, field: &[Arc<str>]) -> fmt::Result {
    for (n, part) in field.iter().enumerate() {
        if n == 0 {
            f.write_str(part)?;
        } else {
            f.write_str("[")?;
            write_text(f, part)?;
            f.write_str("]")?;
        }
    }
    Ok(())
}

fn write_text(f: &mut impl fmt::Write, text: &str) -> fmt::Result {
    f.write_char('"')?;
    for c in text.chars() {
        match c {
            '"' => f.write_str("\\\"")?,
            '\\' => f.write_str("\\\\")?,
            '\n' => f.write_str("\\n")?,
            '\r' => f.write_str("\\r")?,
            '\t' => f.write_str("\\t")?,
            c => f.write_char(c)?,
        }
    }
    f.write_char('"')
}
