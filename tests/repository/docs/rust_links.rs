//! Keeps the Rust names in the guide to the library working as links, in both places where that page is read.
//!
//! In the repository, a definition at the end of the page leads to the source file. rustdoc reads other definitions
//! before the page, and the first one counts. These lead to the item, so rustdoc refuses a name that does not exist.

use std::collections::BTreeSet;

use regex_lite::Regex;

use super::prose;
use crate::page::keep;
use crate::support::files::{File, files, none, root};

const MARK: &str = "<!-- Generated: UPDATE_DOCS=1 cargo test reference -->\n";

#[test]
fn every_rust_name_in_the_guide_to_the_library_is_a_link() {
    let is_rust = |code: &str| {
        let is_word = code.chars().all(|c| c.is_alphanumeric() || c == '_');
        let is_type = is_word && code.starts_with(char::is_uppercase) && code.contains(char::is_lowercase);
        is_type || code.ends_with("()") || (code.contains("::") && code != "::")
    };
    let (guide, mut breaches, mut links) = (guide(), Vec::new(), 0);
    for (line, text) in prose(&guide) {
        let parts: Vec<&str> = text.split('`').collect();
        for pair in parts.as_chunks::<2>().0.iter() {
            let (before, code) = (pair[0], pair[1]);
            links += usize::from(before.ends_with('['));
            if !before.ends_with('[') && is_rust(code) {
                breaches.push(guide.breach(line, format!("write [`{code}`]")));
            }
        }
    }
    assert!(links > 30, "found only {links} links: this test looks in the wrong place");
    none("every Rust name in docs/reference/library.md is a link", breaches);
}

#[test]
fn every_reference_to_a_rust_name_leads_to_its_source() {
    let guide = guide();
    let (text, _) = guide.text.split_once(MARK).expect("the definitions follow this mark");
    let link = Regex::new(r"\[`([\w:]+)`\][^(]").expect("it is valid");
    let names: BTreeSet<&str> = link.captures_iter(text).filter_map(|found| Some(found.get(1)?.as_str())).collect();
    let sources = library_sources();
    let to_source = |name: &&str| {
        let source = source_of(name, &sources).unwrap_or_else(|| panic!("no source file defines {name}"));
        format!("[`{name}`]: ../../{}\n", source.name)
    };
    keep(&root().join(&guide.name), &format!("{text}{MARK}\n{}", names.iter().map(to_source).collect::<String>()));
    let to_items: String = names.iter().map(|name| format!("[`{name}`]: {name}\n")).collect();
    keep(&root().join("crates/tidings/src/guide_links.txt"), &to_items);
}

/// The doctests import the types of this list, but no code can name a generic method without calling it.
#[test]
fn the_rust_names_that_the_last_release_documents_exist() {
    let names = std::fs::read_to_string(root().join("tests/releases/documented/rust-names.txt")).expect("it is there");
    let sources = library_sources();
    let gone: Vec<&str> = names.lines().filter(|name| source_of(name, &sources).is_none()).collect();
    assert!(gone.is_empty(), "programs for the last release use these names: {gone:?}");
}

fn library_sources() -> Vec<File> {
    let mut sources: Vec<File> =
        ["crates/tidings/src", "crates/core/src"].iter().flat_map(|dir| files(dir, ".rs")).collect();
    // These types have the names of the async ones, which a name without a module means.
    sources.sort_by_key(|file| file.name.contains("/blocking/"));
    sources
}

fn guide() -> File {
    files("docs", "library.md").pop().expect("it is there")
}

/// The file that defines a module, a type, or a method, a field or a variant of a type.
fn source_of<'s>(name: &str, sources: &'s [File]) -> Option<&'s File> {
    let parts: Vec<&str> = name.split("::").collect();
    let (modules, item) = parts.split_at(parts.iter().take_while(|part| part.starts_with(char::is_lowercase)).count());
    let is_within = |file: &&File| {
        let path = file.name.trim_end_matches(".rs").trim_end_matches("/mod");
        modules.last().is_none_or(|module| match item {
            [] => path.ends_with(&format!("/{module}")),
            _ => path.split('/').any(|part| part == *module),
        })
    };
    let having = |patterns: &[String]| {
        let patterns: Vec<Regex> = patterns.iter().map(|pattern| Regex::new(pattern).expect("it is valid")).collect();
        let is_named = |file: &&File| item.iter().all(|part| file.text.contains(part));
        let mut candidates = sources.iter().filter(is_within).filter(is_named);
        candidates.find(|file| patterns.iter().all(|pattern| pattern.is_match(&file.text)))
    };
    let definition = |owner: &str| format!(r"pub (struct|enum|trait|type) {owner}\b");
    match item {
        [] => having(&[]),
        [owner] => having(&[definition(owner)]),
        [owner, member, ..] => {
            having(&[format!(r"impl(<.*>)? {owner}\b"), format!(r"pub (const |async )*fn {member}\b")])
                .or_else(|| having(&[definition(owner), format!(r"(?m)^ +(pub )?{member}\b")]))
        }
    }
}
