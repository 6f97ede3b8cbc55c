//! Finds the files of the repository, for tests that read them as text, and lists what is wrong in them.

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};

/// A line that breaks a rule.
pub struct Breach {
    file: String,
    line: usize,
    what: String,
}

impl fmt::Display for Breach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.file, self.line, self.what)
    }
}

/// A file of the repository.
pub struct File {
    /// The path below the root, with slashes.
    pub name: String,
    /// The content.
    pub text: String,
}

impl File {
    /// The lines with their numbers, which begin with 1.
    pub fn lines(&self) -> impl Iterator<Item = (usize, &str)> {
        self.text.lines().enumerate().map(|(index, line)| (index + 1, line))
    }

    /// Says what is wrong in a line.
    pub fn breach(&self, line: usize, what: impl Into<String>) -> Breach {
        Breach { file: self.name.clone(), line, what: what.into() }
    }
}

/// The root of the repository.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this package is in crates/")
}

/// Every file below `dir` whose name ends with `ending`, except build output, hidden files, links, and the frozen
/// files of releases.
pub fn files(dir: &str, ending: &str) -> Vec<File> {
    let mut found = Vec::new();
    let mut dirs = vec![root().join(dir)];
    while let Some(dir) = dirs.pop() {
        // A directory that does not exist has no files.
        let Ok(entries) = fs::read_dir(&dir) else { continue };
        let mut paths: Vec<PathBuf> = entries.map(|entry| entry.expect("entries can be read").path()).collect();
        paths.sort();
        for path in paths {
            let name = path.file_name().expect("entries have names").to_string_lossy().into_owned();
            if path.is_dir() {
                let is_hidden = name.starts_with('.') && name != ".ci" && name != ".github";
                let is_frozen = dir == root().join("tests/releases");
                let is_generated = name == "target" || name == "node_modules";
                if !is_generated && !is_hidden && !is_frozen {
                    dirs.push(path);
                }
            } else if name.ends_with(ending) && !path.is_symlink() {
                let text = fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
                let name =
                    path.strip_prefix(root()).expect("it lies under the root").to_string_lossy().replace('\\', "/");
                found.push(File { name, text });
            }
        }
    }
    found.sort_by(|a, b| a.name.cmp(&b.name));
    found
}

/// Fails if there are breaches, and lists them.
#[track_caller]
pub fn none(rule: &str, breaches: Vec<Breach>) {
    let list: String = breaches.iter().map(|breach| format!("\n  {breach}")).collect();
    assert!(breaches.is_empty(), "{rule}:{list}");
}
