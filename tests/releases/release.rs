//! The frozen folders of the releases, and the comparison with their lists. The simulator's tests use this file too.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tempfile::TempDir;

/// The variable that names a release whose lists are to be written, not compared. Only `freeze.py` sets it.
const FREEZE: &str = "FREEZE_RELEASE";

/// The variable with the folder of that release's own programs.
const FREEZE_PROGRAMS: &str = "FREEZE_PROGRAMS";

/// Lines such as `flags: tidings node --bind`. The part before the colon is their kind.
pub(crate) type Facts = BTreeSet<String>;

/// The program that can show a fact.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Program {
    Agent,
    Simulator,
}

impl Program {
    pub(crate) fn of(fact: &str) -> Self {
        let kinds = ["scenarios:", "results:", "recordings:", "simulator:"];
        let is_simulator = fact.contains("tidings-sim") || kinds.iter().any(|kind| fact.starts_with(kind));
        if is_simulator { Self::Simulator } else { Self::Agent }
    }
}

/// A folder `tests/releases/COMMIT`.
pub(crate) struct Release {
    pub(crate) commit: String,
    pub(crate) dir: PathBuf,
    /// The members, requests and commands with which the lists of the release were made.
    pub(crate) plan: Value,
}

/// The names that the user docs of the last release show, in `tests/releases`.
const NAMES: &str = "documented/names.txt";

impl Release {
    /// Every release in `tests/releases` of the repository at `root`.
    pub(crate) fn all(root: &Path) -> Vec<Self> {
        let release = |dir: PathBuf| Self {
            commit: name_of(&dir),
            plan: serde_json::from_slice(&fs::read(dir.join("plan.json")).expect("a plan")).expect("JSON"),
            dir,
        };
        let is_release = |path: &PathBuf| path.is_dir() && name_of(path).chars().all(|c| c.is_ascii_hexdigit());
        let all: Vec<_> = entries(&root.join("tests/releases")).into_iter().filter(is_release).map(release).collect();
        assert!(all.len() >= 2, "the releases are not where this test looks");
        all
    }

    /// The newest release: the one that is being frozen, or else the last one in `checksums.txt`.
    pub(crate) fn last(root: &Path) -> Self {
        let listed = fs::read_to_string(root.join("tests/releases/checksums.txt")).expect("it is there");
        let last_listed = listed.lines().last().and_then(|line| line.split(' ').next()).expect("it has a release");
        let commit = std::env::var(FREEZE).unwrap_or(last_listed.to_owned());
        Self::all(root).into_iter().find(|release| release.commit == commit).expect("it has a folder")
    }

    /// Runs `check` for all releases side by side. A panic names the release, as its thread.
    pub(crate) fn check_each(root: &Path, check: fn(Self)) {
        std::thread::scope(|threads| {
            for release in Self::all(root) {
                let thread = std::thread::Builder::new().name(release.commit.clone());
                thread.spawn_scoped(threads, move || check(release)).expect("a thread starts");
            }
        });
    }

    /// The program to run: the one that was `built` for the test, or the release's own while it is being frozen.
    pub(crate) fn program(&self, built: &str) -> PathBuf {
        if !self.is_being_frozen() {
            return built.into();
        }
        Path::new(&std::env::var_os(FREEZE_PROGRAMS).expect("freeze.py sets both")).join(name_of(Path::new(built)))
    }

    /// A copy that programs may change. Only its owner can read it, as the agent requires of keys.
    pub(crate) fn copy(&self) -> TempDir {
        let copy = tempfile::tempdir().expect("a temporary directory");
        for name in files_below(&self.dir) {
            let to = copy.path().join(&name);
            fs::create_dir_all(to.parent().expect("it is in the copy")).expect("it is made");
            let mut options = fs::OpenOptions::new();
            std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
            let mut file = options.write(true).create_new(true).open(to).expect("it is made");
            file.write_all(&fs::read(self.dir.join(name)).expect("it is there")).expect("it is written");
        }
        copy
    }

    /// The texts of a list of the plan.
    pub(crate) fn planned(&self, list: &str) -> impl Iterator<Item = &str> {
        self.plan[list].as_array().expect("a list").iter().map(|text| text.as_str().expect("text"))
    }

    /// Fails if a fact about the stored data is not among those `found`.
    #[track_caller]
    pub(crate) fn require_data(&self, program: Program, found: &Facts) {
        self.require(&self.dir.join("data.txt"), program, found);
    }

    /// Fails if a documented name is not among those `found`.
    #[track_caller]
    pub(crate) fn require_names(&self, program: Program, found: &Facts) {
        self.require(&self.dir.with_file_name(NAMES), program, found);
    }

    /// Compares the lines of `list` that `program` must show. Those that begin with `#` cannot be restored.
    #[track_caller]
    fn require(&self, list: &Path, program: Program, found: &Facts) {
        if self.is_being_frozen() {
            let mut file = fs::OpenOptions::new().create(true).append(true).open(list).expect("it can be written");
            return found.iter().for_each(|fact| writeln!(file, "{fact}").expect("it is written"));
        }
        let text = fs::read_to_string(list).expect("the release has this list");
        let is_required = |line: &&str| !line.starts_with('#') && Program::of(line) == program;
        let frozen: Facts = text.lines().filter(is_required).map(str::to_owned).collect();
        assert!(!frozen.is_empty(), "{list:?} is empty");
        let lost: String = frozen.difference(found).map(|fact| format!("\n  {fact}")).collect();
        assert!(
            lost.is_empty(),
            "users of {} rely on these lines of {list:?}, which no longer hold:{lost}",
            self.commit
        );
    }

    fn is_being_frozen(&self) -> bool {
        std::env::var(FREEZE).is_ok_and(|commit| commit == self.commit)
    }
}

/// The paths of all files below `dir`, relative to it and sorted.
pub(crate) fn files_below(dir: &Path) -> Vec<String> {
    let below = |path: PathBuf| match path.is_dir() {
        true => files_below(&path).iter().map(|file| format!("{}/{file}", name_of(&path))).collect(),
        false => vec![name_of(&path)],
    };
    let mut files: Vec<String> = entries(dir).into_iter().flat_map(below).collect();
    files.sort();
    files
}

fn entries(dir: &Path) -> Vec<PathBuf> {
    fs::read_dir(dir).expect("it is a directory").map(|entry| entry.expect("it can be read").path()).collect()
}

fn name_of(path: &Path) -> String {
    path.file_name().expect("it has a name").to_string_lossy().into_owned()
}
