//! Join targets: the texts that name them, and how they resolve to addresses of members. Nothing is cached.

use std::collections::VecDeque;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::NODE_LOG;
use crate::host::command;
use crate::host::machine::DEFAULT_GOSSIP;
use crate::host::tcp::look_up;
use tidings_core::grammar::{split_words, with_default_port};
use tidings_core::records::Endpoint;
use tidings_core::text_file::read_text;

/// Limit on the bytes that are read from a file of targets, or from the output of a command.
pub(crate) const TARGETS_BYTES_MAX: usize = 64 * 1024;

/// How long a command that prints targets may run.
pub(crate) const EXEC_MAX: Duration = Duration::from_secs(5);

/// Limit on addresses from one target. Further ones are ignored.
pub(crate) const TARGET_ADDRS_MAX: usize = 256;

/// The number of names of one target that are looked up at once. Each lookup takes a thread.
const LOOKUPS_AT_ONCE: usize = 32;

/// A join target: a member, or a source from which addresses of members can be read.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Target {
    /// `HOST:PORT` or `dns:NAME:PORT`: an address, or a name with any number of addresses. The default port is 7900.
    Host(String),
    /// `srv:NAME`: a DNS SRV record, which has hosts and ports.
    Service(String),
    /// `file:PATH`: a file with one `HOST:PORT` per line; `#` begins a comment.
    File(PathBuf),
    /// `exec:CMD`: a command that prints lines in the format of a `file:` target.
    Command(Vec<String>),
}

/// Why a text is not a join target.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not HOST:PORT, dns:NAME:PORT, srv:NAME, file:PATH or exec:CMD{why}")]
pub struct TargetError {
    text: String,
    why: &'static str,
}

tidings_core::debug_as_message!(TargetError);

impl FromStr for Target {
    type Err = TargetError;

    fn from_str(text: &str) -> Result<Self, TargetError> {
        let wrong = |why| TargetError { text: text.chars().take(128).collect(), why };
        let host = |host: &str, why| {
            let host = with_default_port(host, DEFAULT_GOSSIP.port());
            match host.parse::<Endpoint>() {
                Ok(endpoint) if endpoint.port != 0 => Ok(Self::Host(host.into_owned())),
                _ => Err(wrong(why)),
            }
        };
        match text.split_once(':') {
            Some(("dns", name)) => host(name, ": dns: wants NAME:PORT"),
            Some(("srv", "")) => Err(wrong(": srv: wants a name")),
            Some(("srv", _)) if cfg!(not(feature = "srv")) => Err(wrong(": built without the feature srv")),
            Some(("srv", name)) => Ok(Self::Service(name.to_owned())),
            Some(("file", "")) => Err(wrong(": file: wants a path")),
            Some(("file", path)) => Ok(Self::File(PathBuf::from(path))),
            Some(("exec", command)) => match shell_words::split(command) {
                Ok(words) if !words.is_empty() => Ok(Self::Command(words)),
                Ok(_) => Err(wrong(": exec: wants a command")),
                Err(_) => Err(wrong(": a quote is not closed")),
            },
            Some((_, rest)) if rest.starts_with("//") => Err(wrong(": it is a URL; give only the host and the port")),
            _ => host(text, ""),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Host(host) => f.write_str(host),
            Self::Service(name) => write!(f, "srv:{name}"),
            Self::File(path) => write!(f, "file:{}", path.display()),
            Self::Command(words) => write!(f, "exec:{}", shell_words::join(words)),
        }
    }
}

impl Target {
    /// The target for a message. It lacks the arguments of a command, which may hold a secret.
    pub(crate) fn shown(&self) -> String {
        match self {
            Self::Command(words) if words.len() > 1 => format!("exec:{} ...", words[0]),
            other => other.to_string(),
        }
    }

    /// Splits a list of targets at its commas, spaces and line ends, and checks each. The path of a `file:` target may
    /// contain spaces. An `exec:` target extends to the end, because a command may contain commas too.
    ///
    /// # Errors
    /// The first part that is no target.
    pub fn split_list(text: &str) -> Result<Vec<String>, TargetError> {
        let mut targets = Vec::new();
        let mut rest = text;
        while let Some(word) = split_words(rest).next() {
            rest = rest.trim_start_matches(|c: char| c == ',' || c.is_whitespace());
            let one = match word.split_once(':') {
                Some(("exec", _)) => rest.trim_end(),
                Some(("file", _)) => tidings_core::grammar::split_list(rest).next().unwrap_or(word),
                _ => word,
            };
            one.parse::<Self>()?;
            targets.push(one.to_owned());
            rest = &rest[one.len()..];
        }
        Ok(targets)
    }

    /// Whether this runs on a simulated host, and would need the files, the commands or the DNS of the real one.
    pub(crate) fn is_beyond_simulation(&self) -> bool {
        crate::host::is_simulated() && !matches!(self, Self::Host(_))
    }

    /// Returns the target's address if it is fixed, and `None` if it must be resolved.
    pub fn fixed(&self) -> Option<SocketAddr> {
        match self {
            Self::Host(host) => host.parse().ok(),
            Self::Service(_) | Self::File(_) | Self::Command(_) => None,
        }
    }

    /// Resolves the target to its current addresses, and logs those of its parts that have none. The error says why
    /// there are none at all.
    pub async fn resolve(&self) -> Result<Vec<SocketAddr>, String> {
        let mut lookup = self.begin_lookup().await;
        while lookup.advance().await {}
        let found = lookup.found;
        if let Some(cause) = found.cause_of_failure() {
            return Err(cause);
        }
        found.messages(self).iter().for_each(|message| tracing::warn!(target: NODE_LOG, "{message}"));
        Ok(found.addrs)
    }

    pub(super) async fn begin_lookup(&self) -> TargetLookup {
        let mut lookup = TargetLookup { has_parts: !matches!(self, Self::Host(_)), ..TargetLookup::default() };
        match self.hosts().await {
            Ok(hosts) => hosts.into_iter().for_each(|host| lookup.add(host)),
            Err(cause) => lookup.found.failures.push(cause),
        }
        lookup
    }

    /// Each `HOST:PORT` that the target names, or what is wrong with its line.
    async fn hosts(&self) -> Result<Vec<Result<String, String>>, String> {
        Ok(match self {
            Self::Host(host) => vec![Ok(host.clone())],
            #[cfg(feature = "srv")]
            Self::Service(name) => super::srv::targets_of(name).await?.into_iter().map(Ok).collect(),
            #[cfg(not(feature = "srv"))]
            Self::Service(_) => return Err("built without the feature srv".to_owned()),
            Self::File(path) => {
                let file = tokio::fs::File::open(path).await.map_err(|error| error.to_string())?;
                listed(&read_some(file).await?)
            }
            Self::Command(words) => listed(&run(words).await?),
        })
    }
}

/// The addresses of a join target.
#[derive(Clone, Default, Debug)]
pub(super) struct ResolvedTarget {
    pub(super) addrs: Vec<SocketAddr>,
    /// Why the target, or each of its lines or SRV records, gave no address.
    failures: Vec<String>,
}

impl ResolvedTarget {
    /// `None` unless a failure has left the target without any address.
    fn cause_of_failure(&self) -> Option<String> {
        let first = self.failures.first().filter(|_| self.addrs.is_empty())?;
        Some(match self.failures.len() - 1 {
            0 => first.clone(),
            more => format!("{first}, and {more} more fail"),
        })
    }

    /// What the operator is told of the failures.
    pub(super) fn messages(&self, target: &Target) -> Vec<String> {
        let target = target.shown();
        if let Some(cause) = self.cause_of_failure() {
            return vec![format!("cannot resolve {target}: {cause}")];
        }
        let mut failures = self.failures.clone();
        failures.sort();
        failures.iter().map(|failure| format!("cannot resolve {failure}; the rest of {target} is used")).collect()
    }
}

/// One lookup of all hosts of a target, side by side.
#[derive(Default, Debug)]
pub(super) struct TargetLookup {
    pub(super) found: ResolvedTarget,
    has_parts: bool,
    waiting: VecDeque<String>,
    under_way: JoinSet<(String, io::Result<Vec<SocketAddr>>)>,
    has_begun: bool,
}

impl TargetLookup {
    fn add(&mut self, host: Result<String, String>) {
        match host.map(|host| host.parse().map_err(|_| host)) {
            Ok(Ok(addr)) => self.found.addrs.push(addr),
            Ok(Err(name)) => self.waiting.push_back(name),
            Err(failure) => self.found.failures.push(failure),
        }
    }

    /// Waits for the next result, but for none if the plain addresses are news. Returns whether more will follow.
    pub(super) async fn advance(&mut self) -> bool {
        while self.under_way.len() < LOOKUPS_AT_ONCE
            && let Some(host) = self.waiting.pop_front()
        {
            self.under_way.spawn(async move {
                let found = look_up(&host).await;
                (host, found)
            });
        }
        if std::mem::replace(&mut self.has_begun, true) {
            match self.under_way.join_next().await.and_then(Result::ok) {
                Some((_, Ok(addrs))) => self.found.addrs.extend(addrs),
                Some((host, Err(error))) if self.has_parts => self.found.failures.push(format!("{host:?}: {error}")),
                Some((_, Err(error))) => self.found.failures.push(error.to_string()),
                None => {}
            }
        }
        self.found.addrs.truncate(TARGET_ADDRS_MAX);
        self.found.addrs.len() < TARGET_ADDRS_MAX && self.under_way.len() + self.waiting.len() > 0
    }
}

/// The hosts in the lines of a list. A line that is wrong costs only itself.
fn listed(text: &str) -> Vec<Result<String, String>> {
    let lines = text.lines().map(|line| line.split('#').next().unwrap_or_default().trim());
    // Only hosts are allowed, because a list that names other lists could name itself.
    let host = |line: &str| match line.parse() {
        Ok(Target::Host(host)) => Ok(host),
        Ok(_) => Err(format!("{line:?}: a list holds only HOST:PORT")),
        Err(error) => Err(format!("{line:?}: {error}")),
    };
    lines.filter(|line| !line.is_empty()).map(host).collect()
}

/// Runs a command without a shell and returns its output.
async fn run(words: &[String]) -> Result<String, String> {
    let (program, arguments) = words.split_first().ok_or("no command")?;
    // Dropping the group kills the processes that the command has left running.
    let (mut child, _group) =
        command::start(command::prepared(program, arguments)).map_err(|error| error.to_string())?;
    let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
    let work = async {
        // Both pipes are read together, so that the command never waits because one of them is full.
        let (out, complaint) = tokio::join!(read_pipe(stdout), read_pipe(stderr));
        let status = child.wait().await.map_err(|error| error.to_string())?;
        // A command with too much output fails because its pipe is closed. The error to report is then the limit on the
        // output.
        if status.success() || out.is_err() {
            return out;
        }
        let complaint = complaint.unwrap_or_default();
        Err(format!("{status}: {}", complaint.trim().chars().take(512).collect::<String>()))
    };
    timeout(EXEC_MAX, work).await.unwrap_or_else(|_| Err(format!("did not end within {} s", EXEC_MAX.as_secs())))
}

async fn read_pipe(pipe: Option<impl AsyncRead + Unpin>) -> Result<String, String> {
    match pipe {
        Some(pipe) => read_some(pipe).await,
        None => Ok(String::new()),
    }
}

async fn read_some(from: impl AsyncRead + Unpin) -> Result<String, String> {
    let mut bytes = Vec::new();
    let read = from.take(TARGETS_BYTES_MAX as u64 + 1).read_to_end(&mut bytes).await;
    read.map_err(|error| error.to_string())?;
    read_text(&bytes[..], TARGETS_BYTES_MAX as u64).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn target(text: &str) -> Target {
        text.parse().unwrap_or_else(|error| panic!("{error}"))
    }

    #[test]
    fn every_kind_of_target_is_read_and_shown_as_it_was_written() {
        for text in ["127.0.0.1:1", "[::1]:2", "seed.example:3", "srv:_t._udp.example", "file:/a/b", "exec:list 'a b'"]
        {
            assert_eq!(target(text).to_string(), text);
        }
        assert_eq!(target("dns:seed.example:3"), Target::Host("seed.example:3".into()));
        assert_eq!(target("exec:list 'a b'"), Target::Command(vec!["list".into(), "a b".into()]));
        for wrong in ["", "7901", "127.0.0.1:0", "dns:", "srv:", "file:", "exec:", "exec:'", "dns:a:b"] {
            let error = wrong.parse::<Target>().unwrap_err().to_string();
            assert!(error.contains(&format!("{wrong:?}")), "{error}");
        }
    }

    #[test]
    fn targets_are_separated_by_commas_spaces_or_line_ends() {
        let split = Target::split_list("a:1 b, file:/my seeds\n[::1],\n exec:list a,b\n").expect("all are targets");
        assert_eq!(split, ["a:1", "b", "file:/my seeds", "[::1]", "exec:list a,b"]);
        assert_eq!(target("b"), Target::Host("b:7900".into()));
    }

    #[tokio::test]
    async fn a_list_may_have_comments_and_a_wrong_line_costs_only_itself() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let path = dir.path().join("seeds");
        std::fs::write(&path, "\u{feff}127.0.0.1\n# all\n127.0.0.1:1 # one\r\n\r\nno where\nfile:/other\n[::1]:2\n")
            .expect("it is written");
        let found = target(&format!("file:{}", path.display())).resolve().await.expect("it can be read");
        assert_eq!(found, ["127.0.0.1:7900", "127.0.0.1:1", "[::1]:2"].map(|addr| addr.parse().unwrap()));
        std::fs::write(&path, vec![b'#'; TARGETS_BYTES_MAX + 1]).expect("it is written");
        let error = Target::File(path.clone()).resolve().await.unwrap_err();
        assert!(error.contains("64 KiB"), "{error}");
        assert!(Target::File(dir.path().join("none")).resolve().await.is_err());
    }

    #[cfg(unix)]
    #[tokio::test]
    async fn a_command_is_bounded_and_what_it_complains_of_is_told() {
        assert_eq!(target("exec:echo 127.0.0.1:5").resolve().await, Ok(vec!["127.0.0.1:5".parse().unwrap()]));
        let error = target("exec:sh -c 'echo broken >&2; exit 3'").resolve().await.unwrap_err();
        assert!(error.contains("broken") && error.contains('3'), "{error}");
        let error = target("exec:head -c 70000 /dev/zero").resolve().await.unwrap_err();
        assert!(error.contains("64 KiB"), "{error}");
        assert!(target("exec:/no/such/command").resolve().await.is_err());
    }

    #[cfg(unix)]
    #[tokio::test(start_paused = true)]
    async fn a_command_that_does_not_end_is_given_up() {
        let error = target("exec:sleep 1000").resolve().await.unwrap_err();
        assert!(error.contains("5 s"), "{error}");
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn what_a_command_left_running_ends_with_it() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let left = dir.path().join("left");
        let script = format!("sleep 1000 >/dev/null 2>&1 & echo $! > {}; echo 127.0.0.1:5", left.display());
        let command = Target::Command(["sh", "-c", &script].map(str::to_owned).to_vec());
        assert_eq!(command.resolve().await, Ok(vec!["127.0.0.1:5".parse().unwrap()]));
        let stat = format!("/proc/{}/stat", std::fs::read_to_string(left).expect("it is there").trim());
        // A killed process that is not waited for yet is a zombie.
        let lives = || std::fs::read_to_string(&stat).is_ok_and(|stat| !stat.contains(") Z "));
        crate::registry::fixture::eventually("it is killed", async || !lives()).await;
    }
}
