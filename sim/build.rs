//! Lists the scenarios of the library and those of the regressions, so that the program contains them.

use std::path::Path;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    write_list("scenarios", "library.rs")?;
    write_list("tests/regressions", "regressions.rs")
}

fn write_list(folder: &str, list: &str) -> io::Result<()> {
    println!("cargo::rerun-if-changed={folder}");
    let mut names = Vec::new();
    for entry in fs::read_dir(folder)? {
        let file = entry?.file_name();
        names.extend(file.to_string_lossy().strip_suffix(".toml").map(str::to_owned));
    }
    names.sort();
    let entry = |name: &String| {
        format!(r#"("{name}", include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/{folder}/{name}.toml")))"#)
    };
    let entries: Vec<String> = names.iter().map(entry).collect();
    let out = env::var_os("OUT_DIR").expect("cargo sets it");
    fs::write(Path::new(&out).join(list), format!("&[{}]", entries.join(",\n")))
}
