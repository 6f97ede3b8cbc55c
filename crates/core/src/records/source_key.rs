//! The keys of imports, statements and values. They begin with a control character, so no instance can have one.

use xxhash_rust::xxh3::xxh3_128;

use super::{Key, Statement};
use crate::records::shared::PAGES_MAX;

const MARK: char = '\u{1}';

/// Ends the key of a statement. It sorts after the keys of the source's imports. So a member that publishes all its
/// records again, in the order of their keys, states that they are complete only after the last.
const STATEMENT_END: char = '\u{2}';

/// Begins the key of a page of the ledger.
const PAGE_START: &str = "\u{1}\u{3}";

// The key "\u{1}\u{4}" is reserved, like the record kind 7.

/// The key of a member's credential.
const CREDENTIAL: &str = "\u{1}\u{5}";

/// Begins the key of a value.
const VALUE_START: &str = "\u{1}\u{6}";

impl Key {
    pub(crate) fn of_value(name: &str) -> Self {
        format!("{VALUE_START}{name}").as_str().into()
    }

    /// The key under which the program has set a value, if this is the key of its record.
    pub(crate) fn value_key(&self) -> Option<&str> {
        self.as_str().strip_prefix(VALUE_START)
    }

    pub(crate) fn of_credential() -> Self {
        CREDENTIAL.into()
    }

    pub(crate) fn is_of_credential(&self) -> bool {
        self.as_str() == CREDENTIAL
    }

    /// Whether a member must have this record of an owner before it can take any other.
    pub(crate) fn introduces_owner(&self) -> bool {
        self.is_member() || self.is_of_credential()
    }

    /// The number of the page, if this is the key of one.
    pub(crate) fn page_number(&self) -> Option<u16> {
        self.as_str().strip_prefix(PAGE_START)?.parse().ok().filter(|number| *number < PAGES_MAX)
    }

    pub(crate) fn of_page(number: u16) -> Self {
        format!("{PAGE_START}{number}").as_str().into()
    }

    pub(crate) fn of_import(source: &str, service: &str, node: &str, id: &Self) -> Self {
        let hash = xxh3_128(format!("{service}\0{node}\0{}", id.as_str()).as_bytes());
        format!("{MARK}{source}{MARK}{hash:032x}").as_str().into()
    }

    pub(crate) fn of_statement(statement: &Statement) -> Self {
        match statement {
            Statement::Source(state) => Self::of_source(&state.source),
            Statement::Datacenter(_) => Self::of_source(""),
            Statement::Page(page) => Self::of_page(page.number),
        }
    }

    /// The key of the statement about a source. That about the data centre has the empty name.
    pub(crate) fn of_source(source: &str) -> Self {
        format!("{MARK}{source}{STATEMENT_END}").as_str().into()
    }

    /// Whether this is the key of an import, a statement or a value.
    pub fn is_of_source(&self) -> bool {
        self.as_str().starts_with(MARK)
    }

    /// The name of the source, if this is the key of an import.
    pub(crate) fn imported_from(&self) -> Option<&str> {
        self.as_str().strip_prefix(MARK)?.split_once(MARK).map(|(source, _)| source)
    }

    /// The name of the source, if this is the key of a statement.
    pub(crate) fn stated_source(&self) -> Option<&str> {
        self.as_str().strip_prefix(MARK)?.strip_suffix(STATEMENT_END).filter(|source| !source.contains(MARK))
    }
}
