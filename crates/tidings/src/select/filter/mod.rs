//! Filters: expressions that select instances. Programs, the command line and HTTP use the same language. Filters that
//! Consul also accepts have the same meaning here.
//!
//! ```text
//! filter   = and { "or" and }
//! and      = not { "and" not }
//! not      = "not" not | "(" filter ")" | match
//! match    = field ( "==" | "!=" | [ "not" ] "contains" | [ "not" ] "matches" ) value
//!          | value [ "not" ] "in" field
//!          | field "is" [ "not" ] "empty"
//! field    = word { "." word | "[" text "]" }
//! value    = "text" with Go's escapes | `raw text` | a bare word or number
//! ```
//!
//! `in` and `contains` look for an element of a list, a key of a map, or a part of a text. `matches` takes a regular
//! expression, which may match any part of the text, in linear time. `\w`, `\d` and `\s` are ASCII, as in Go.
//!
//! A value that an instance does not have, such as a missing metadata key, is empty. It equals, contains and matches
//! nothing. A field that no instance can have is an error.
//!
//! Filters on instances have these fields, in upper or lower case:
//!
//! | field | kind |
//! |---|---|
//! | `service`, `id`, `address` (`host:port`), `host`, `version`, `status` | text |
//! | `group`, `namespace`, `zone`, `protocol` | text |
//! | `member`, `member_id`, `member_state` | text |
//! | `port`, `weight` | number |
//! | `tags` | list |
//! | `meta`, `addresses`; `meta.k`, `meta["k"]`, `addresses.wan` | map; text |
//! | `ports`; `ports.admin` | map; number |
//!
//! ```
//! use tidings::select::Filter;
//!
//! let filter: Filter = r#"tags contains canary and (meta.rack == "b7" or version matches "^2\\.")"#.parse()?;
//! assert_eq!("port = 80".parse::<Filter>().unwrap_err().to_string(), "column 6: expected an operator, found \"=\"");
//! # let _ = filter;
//! # Ok::<(), tidings::select::filter::FilterError>(())
//! ```

mod instance;
mod lex;
mod parse;
pub(crate) mod schema;
mod term;

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use self::schema::{FieldKind, FieldValue, Fields, Schema};
use self::term::FieldComparison;
use tidings_core::view::ServiceInstance;

/// Limits of a filter. They are needed because filters can come from anyone who sends a request.
pub mod limits {
    /// Maximum length of a filter in bytes.
    pub const FILTER_BYTES_MAX: usize = 4_096;
    /// Maximum nesting depth of parentheses and `not`.
    pub const DEPTH_MAX: usize = 32;
    /// Maximum number of comparisons in a filter.
    pub const TERMS_MAX: usize = 128;
    /// Maximum number of regular expressions in a filter.
    pub const REGEXES_MAX: usize = 8;
    /// Maximum size of one compiled regular expression in bytes.
    pub const REGEX_BYTES_MAX: usize = 256 * 1024;
}

/// A filter expression that was parsed and checked. It is cheap to clone.
#[derive(Clone, Debug)]
pub struct Filter {
    expr: Arc<Expr>,
}

/// A filter expression, or a part of one.
#[derive(Clone, PartialEq, Debug)]
enum Expr {
    /// Two or more expressions, which must all hold.
    And(Vec<Expr>),
    /// Two or more expressions, of which at least one must hold.
    Or(Vec<Expr>),
    Not(Box<Expr>),
    Term(Box<FieldComparison>),
}

/// Why a filter could not be parsed. Columns count characters from 1.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FilterError {
    /// The filter is too long.
    #[error("a filter of {bytes} bytes, the limit is {limit}")]
    TooLong {
        /// The length of the filter in bytes.
        bytes: usize,
        /// The maximum length in bytes.
        limit: usize,
    },
    /// The filter has too many comparisons, regular expressions or nested parts.
    #[error("column {column}: {what}, the limit is {limit}")]
    TooMany {
        /// The column where the limit is exceeded.
        column: usize,
        /// Which limit is exceeded.
        what: &'static str,
        /// The highest number that is allowed.
        limit: usize,
    },
    /// The filter has a word or a character at a place where it is not allowed, or it ends in the middle of an
    /// expression.
    #[error("column {column}: expected {expected}, found {}", or_end(.found))]
    Unexpected {
        /// The column of the unexpected text.
        column: usize,
        /// What is allowed at this column.
        expected: &'static str,
        /// The unexpected text, cut to 64 characters. Empty at the end of the filter.
        found: String,
    },
    /// A quote is not closed, or an escape is unknown.
    #[error("column {column}: {what}")]
    Text {
        /// The column of the quote or the escape.
        column: usize,
        /// What is wrong.
        what: &'static str,
    },
    /// The filter names a field that does not exist.
    #[error("column {column}: no field {field:?}; there are {known}")]
    UnknownField {
        /// The column of the field.
        column: usize,
        /// The unknown field.
        field: String,
        /// A list of the fields that exist.
        known: String,
    },
    /// The operator does not work with a field of this kind.
    #[error("column {column}: {field} is {}, which {operator:?} does not take", .kind.as_str())]
    Operator {
        /// The column of the field.
        column: usize,
        /// The name of the field.
        field: String,
        /// The kind of the field.
        kind: FieldKind,
        /// The operator, as written in a filter.
        operator: &'static str,
    },
    /// The value does not fit the kind of the field, such as a word for a number.
    #[error("column {column}: {value:?} is not {}", .kind.as_str())]
    Value {
        /// The column of the value.
        column: usize,
        /// The value, cut to 64 characters.
        value: String,
        /// The kind of the field.
        kind: FieldKind,
    },
    /// A regular expression is invalid or too large.
    #[error("column {column}: {reason}")]
    Regex {
        /// The column of the regular expression.
        column: usize,
        /// What is wrong with it.
        reason: String,
    },
}

tidings_core::debug_as_message!(FilterError);

fn or_end(found: &str) -> String {
    if found.is_empty() { "the end".to_owned() } else { format!("{found:?}") }
}

impl Filter {
    /// Parses a filter for documents with this schema.
    ///
    /// # Errors
    /// See [`FilterError`].
    #[doc(hidden)]
    pub fn parse(text: &str, schema: &dyn Schema) -> Result<Self, FilterError> {
        Ok(Self { expr: Arc::new(parse::parse(text, schema)?) })
    }

    /// Whether the document matches the filter.
    #[doc(hidden)]
    pub fn holds(&self, document: &dyn Fields) -> bool {
        self.expr.holds(document)
    }
}

impl FromStr for Filter {
    type Err = FilterError;

    /// Parses a filter for instances.
    fn from_str(text: &str) -> Result<Self, FilterError> {
        Self::parse(text, &instance::InstanceSchema)
    }
}

impl PartialEq for Filter {
    fn eq(&self, other: &Self) -> bool {
        self.expr == other.expr
    }
}

impl fmt::Display for Filter {
    /// Writes the filter in a standard form. Parsing the text gives an equal filter.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.expr.write(f, 0)
    }
}

impl Expr {
    fn holds(&self, document: &dyn Fields) -> bool {
        match self {
            Self::And(all) => all.iter().all(|expr| expr.holds(document)),
            Self::Or(any) => any.iter().any(|expr| expr.holds(document)),
            Self::Not(expr) => !expr.holds(document),
            Self::Term(term) => term.holds(document),
        }
    }

    /// The precedence of the expression. Inside an expression of higher precedence it needs parentheses.
    fn precedence(&self) -> u8 {
        match self {
            Self::Or(_) => 0,
            Self::And(_) => 1,
            Self::Not(_) | Self::Term(_) => 2,
        }
    }

    fn write(&self, f: &mut fmt::Formatter<'_>, inside: u8) -> fmt::Result {
        let (all, word) = match self {
            Self::And(all) => (all, " and "),
            Self::Or(all) => (all, " or "),
            Self::Not(expr) => {
                f.write_str("not ")?;
                return expr.write(f, 2);
            }
            Self::Term(term) => return write!(f, "{term}"),
        };
        let needs_parentheses = self.precedence() < inside;
        f.write_str(if needs_parentheses { "(" } else { "" })?;
        for (n, expr) in all.iter().enumerate() {
            f.write_str(if n == 0 { "" } else { word })?;
            // `+ 1` keeps the parentheses around an `and` directly inside an `and`. So parsing gives an equal
            // expression.
            expr.write(f, self.precedence() + 1)?;
        }
        f.write_str(if needs_parentheses { ")" } else { "" })
    }
}

impl Fields for ServiceInstance {
    fn field(&self, path: &[Arc<str>]) -> FieldValue<'_> {
        instance::field(self, path)
    }
}

#[cfg(test)]
mod tests;
