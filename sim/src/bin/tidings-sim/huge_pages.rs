//! Huge pages for the memory of this program.

#[cfg(all(target_os = "linux", target_env = "gnu"))]
use std::{env, process};

/// Restarts this program with an allocator that asks for huge pages. A large world reads memory in no particular order,
/// and without huge pages almost half of the run time went into address translation.
///
/// glibc reads this setting from the environment only, when a process starts. Without huge pages the simulation is
/// slower, but its results are the same.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
pub(crate) fn take_huge_pages() {
    use std::os::unix::process::CommandExt;

    const TUNABLES: &str = "GLIBC_TUNABLES";
    const WISH: &str = "glibc.malloc.hugetlb";
    let known = env::var(TUNABLES).unwrap_or_default();
    if known.contains(WISH) {
        return;
    }
    let wish = if known.is_empty() { format!("{WISH}=1") } else { format!("{known}:{WISH}=1") };
    if let Ok(program) = env::current_exe() {
        let mut anew = process::Command::new(program);
        let mut args = env::args_os();
        if let Some(name) = args.next() {
            anew.arg0(name);
        }
        // `exec` returns only if it failed. The program then continues without huge pages.
        let _ = anew.args(args).env(TUNABLES, wish).exec();
    }
}

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
pub(crate) fn take_huge_pages() {}
