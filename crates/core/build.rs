//! Computes a hash of the core's source. A recording contains it, so that the build that can replay the recording can
//! be found.

use std::fs;
use std::path::{Path, PathBuf};

fn main() {
    let mut files = sources(Path::new("src"));
    files.sort();
    // The dependencies of the core decide its outputs too. A published crate has no workspace around it, and cargo
    // would build it anew every time for a watched file that does not exist.
    let lock = Path::new("../../Cargo.lock");
    if lock.exists() {
        files.push(lock.to_owned());
    }
    // FNV-1a, 64 bits. The hash only distinguishes builds, so it need not be secure.
    let mut hash = 0xcbf2_9ce4_8422_2325_u64;
    for file in files {
        // A new file is noticed too, because one of these has to declare it.
        println!("cargo::rerun-if-changed={}", file.display());
        let name = file.to_string_lossy().replace('\\', "/");
        let bytes = fs::read(&file).unwrap_or_default();
        for byte in name.bytes().chain([0]).chain(bytes).chain([0]) {
            hash = (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }
    println!("cargo::rustc-env=TIDINGS_CORE_HASH={hash:016x}");
}

fn sources(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap_or_else(|error| panic!("{}: {error}", dir.display()));
    let paths = entries.map(|entry| entry.unwrap_or_else(|error| panic!("{}: {error}", dir.display())).path());
    let without_tests = paths.filter(|path| !is_only_for_tests(path));
    without_tests.flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] }).collect()
}

/// A change of such a file or folder must not compile the core and all its users again.
pub(crate) fn is_only_for_tests(path: &Path) -> bool {
    let name = path.file_stem().unwrap_or_default().to_string_lossy();
    name == "tests" || name.ends_with("_tests") || name == "golden"
}
