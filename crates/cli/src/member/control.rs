//! Control commands on standard input: reads them line by line and executes them. Each answer is a line of JSON.

use std::io::{BufRead, BufReader, Read as _};
use std::sync::Arc;
use std::time::Duration;

use tidings::registry::{Drained, KeyError, Registry};
use tidings_agent_runtime::checks::{CheckOutcome, Level};
use tidings_agent_runtime::dns::{DnsCountersHandle, DnsStats};
use tidings_agent_runtime::services::{
    ExistingInstance, LocalServiceError, LocalServices, Maintenance, Origin, ServiceDefinition,
};
use tidings_core::grammar::split_words;
use tidings_core::membership::Member;
use tidings_core::records::{Instance, Key, MemberTags, TagError};
use tidings_core::spelling;
use tidings_core::text_file::decode_text;
use tokio::sync::mpsc;

use crate::keys::{self, KeysCommand};
use crate::parse_span;
use tidings_commands::exit::{CliFailure, Exit, chain};
use tidings_commands::output::jsonl::{self, OwnMember};
use tidings_commands::output::view::ShownView;
use tidings_commands::spec::{self, SpecError, Update};

/// Largest size of a command line in bytes. The largest record fits, even if every comma in it is escaped.
const LINE_BYTES_MAX: usize = 128 * 1024;

/// The maximum number of lines that are read ahead while a command is executed. Further input waits in the pipe.
const LINES_WAITING_MAX: usize = 256;

const COMMANDS: &[&str] = &[
    "register",
    "replace",
    "update",
    "withdraw",
    "report",
    "checks",
    "maintenance",
    "drain",
    "leave",
    "view",
    "stats",
    "explain",
    "forget",
    "keys",
    "tags",
];

/// A parsed control command.
#[derive(Debug)]
enum ControlCommand {
    Register(Box<ServiceDefinition>, ExistingInstance),
    Update {
        id: String,
        update: Update,
    },
    Withdraw {
        id: String,
    },
    Report {
        check: String,
        outcome: CheckOutcome,
    },
    Checks,
    /// Sets the maintenance of an instance, or of the whole member if `id` is `None`. If `maintenance` is `None`, the
    /// maintenance ends.
    Maintenance {
        id: Option<String>,
        maintenance: Option<Maintenance>,
    },
    Tags {
        set: MemberTags,
        remove: Vec<String>,
    },
    Drain,
    Leave,
    View,
    Stats,
    Explain {
        member: String,
    },
    Forget {
        member: String,
    },
    Keys(KeysCommand),
}

/// Why a control command failed. The registered instances did not change.
#[derive(Debug, thiserror::Error)]
enum ControlError {
    #[error("the line has more than {LINE_BYTES_MAX} bytes, which is the limit; it was dropped")]
    LineTooLong,
    #[error("the line is not UTF-8; it was dropped")]
    NotText,
    #[error("unknown command {word:?}{suggestion}; allowed: {}", COMMANDS.join(", "))]
    Unknown { word: String, suggestion: String },
    #[error("{command} takes {takes}")]
    Arguments { command: &'static str, takes: &'static str },
    #[error(transparent)]
    Spec(#[from] SpecError),
    #[error("no instance {id:?} is registered here; registered are: {known}")]
    NoInstance { id: String, known: String },
    #[error("no member {name:?} is known{suggestion}")]
    NoMember { name: String, suggestion: String },
    #[error(transparent)]
    Key(#[from] KeyError),
    #[error(transparent)]
    Service(#[from] LocalServiceError),
    #[error(transparent)]
    Tag(#[from] TagError),
    #[error("{0}")]
    Registry(String),
}

/// A line of the input, or the reason why it could not be read.
#[derive(Debug)]
pub(crate) struct ControlLine(Result<String, ControlError>);

/// Whether the node continues after a command.
#[derive(Debug)]
pub(crate) enum AfterCommand {
    Continue,
    /// The member has left the cluster. The process ends with this result.
    Left(Result<(), CliFailure>),
}

/// Returns an error if the timeout ended the drain before it was complete.
pub(crate) fn drain_result(drained: &Drained) -> Result<(), CliFailure> {
    if drained.is_clean() {
        return Ok(());
    }
    let silent: Vec<&str> = drained.unconfirmed.iter().map(|member| &*member.name).collect();
    Err(CliFailure::new(Exit::Forced, format!("left without a confirmation from {}", silent.join(", "))))
}

/// Starts a thread that reads lines from standard input. The thread ends with the process, because a read cannot be
/// interrupted.
pub(crate) fn read_stdin() -> ControlLines {
    let (lines, waiting) = mpsc::channel(LINES_WAITING_MAX);
    std::thread::spawn(move || {
        let mut stdin = BufReader::new(std::io::stdin());
        while let Ok(Some(line)) = read_line(&mut stdin) {
            if lines.blocking_send(ControlLine(line)).is_err() {
                break;
            }
        }
    });
    ControlLines { waiting, next: None }
}

/// The lines of the input.
pub(crate) struct ControlLines {
    waiting: mpsc::Receiver<ControlLine>,
    /// A line that was taken from `waiting`, and must be executed alone.
    next: Option<ControlLine>,
}

impl ControlLines {
    /// The next lines that can be executed together: one command, or the registrations that wait in a row. One after
    /// another they would reach the member so slowly on a busy machine that each travels as a rumor.
    ///
    /// They begin in their order, because the runtime has one thread. So of two with one id, the first wins.
    ///
    /// Returns `None` once the input has ended. The future can be dropped without losing a line.
    pub(crate) async fn next_together(&mut self) -> Option<Vec<ControlLine>> {
        let first = match self.next.take() {
            None => self.waiting.recv().await,
            taken => taken,
        };
        let mut lines = vec![first?];
        while lines[0].is_registration() && lines.len() < LINES_WAITING_MAX {
            self.next = self.waiting.try_recv().ok();
            let Some(line) = self.next.take_if(|line| line.is_registration()) else { break };
            lines.push(line);
        }
        Some(lines)
    }
}

impl ControlLine {
    fn is_registration(&self) -> bool {
        self.0.as_ref().is_ok_and(|line| split_word(line).0 == "register")
    }
}

/// Reads the next line, without its line break. `None` at the end of the input.
fn read_line(input: &mut impl BufRead) -> std::io::Result<Option<Result<String, ControlError>>> {
    let mut bytes = Vec::new();
    let limit = u64::try_from(LINE_BYTES_MAX).unwrap_or(u64::MAX);
    if input.by_ref().take(limit + 1).read_until(b'\n', &mut bytes)? == 0 {
        return Ok(None);
    }
    if bytes.last() == Some(&b'\n') {
        bytes.pop();
    } else if bytes.len() > LINE_BYTES_MAX {
        input.skip_until(b'\n')?;
        return Ok(Some(Err(ControlError::LineTooLong)));
    }
    Ok(Some(decode_text(&bytes).map_err(|_| ControlError::NotText)))
}

/// Executes control commands for one running node.
#[derive(Debug)]
pub(crate) struct Control<'a> {
    registry: &'a Registry,
    services: &'a LocalServices,
    dns: Option<&'a DnsCountersHandle>,
    me: &'a OwnMember,
    drain_timeout: Duration,
}

impl<'a> Control<'a> {
    pub(crate) fn new(
        registry: &'a Registry,
        services: &'a LocalServices,
        dns: Option<&'a DnsCountersHandle>,
        me: &'a OwnMember,
        drain_timeout: Duration,
    ) -> Self {
        Self { registry, services, dns, me, drain_timeout }
    }

    /// Executes a command and returns the line to answer with. An empty line has no answer.
    pub(crate) async fn execute(&self, line: ControlLine) -> (Option<String>, AfterCommand) {
        let line = match line.0 {
            Ok(line) => line,
            Err(error) => return (Some(jsonl::error(None, &error.to_string())), AfterCommand::Continue),
        };
        let line = line.trim();
        if line.is_empty() {
            return (None, AfterCommand::Continue);
        }
        let (answer, next) = self.try_execute(line).await.unwrap_or_else(|error| {
            let (word, _) = split_word(line);
            let known = COMMANDS.iter().find(|command| **command == word);
            (jsonl::error(known.copied(), &error.to_string()), AfterCommand::Continue)
        });
        (Some(answer), next)
    }

    async fn try_execute(&self, line: &str) -> Result<(String, AfterCommand), ControlError> {
        let answer = match ControlCommand::parse(line)? {
            ControlCommand::Register(definition, existing) => {
                let instance = &self.services.register(*definition, existing).await?.instance;
                jsonl::answer("registered", &instance.service, instance.id.as_str())
            }
            ControlCommand::Update { id, update } => self.update(&id, &update).await?,
            ControlCommand::Withdraw { id } => {
                let key = self.registered_key(&id)?;
                let withdrawn = self.services.deregister(&key).await?;
                jsonl::answer("withdrawn", &withdrawn.instance.service, &id)
            }
            ControlCommand::Report { check, outcome } => {
                self.services.report(&check, outcome).await?;
                jsonl::reported(&check)
            }
            ControlCommand::Checks => jsonl::checks(&self.services.checks()),
            ControlCommand::Maintenance { id, maintenance } => {
                let is_on = maintenance.is_some();
                match &id {
                    Some(id) => self.services.set_maintenance(&self.registered_key(id)?, maintenance).await?,
                    None => self.services.set_member_maintenance(maintenance).await?,
                }
                jsonl::maintenance(id.as_deref(), is_on)
            }
            ControlCommand::Tags { set, remove } => {
                let tags = self.registry.change_tags(set, remove).await;
                jsonl::tags(&tags.map_err(|e| ControlError::Registry(chain(&e)))?)
            }
            ControlCommand::Leave => {
                self.registry.leave().await.map_err(|e| ControlError::Registry(chain(&e)))?;
                return Ok((jsonl::left(self.me), AfterCommand::Left(Ok(()))));
            }
            ControlCommand::Drain => {
                let drained = self.registry.drain(self.drain_timeout).await;
                let drained = drained.map_err(|e| ControlError::Registry(chain(&e)))?;
                return Ok((jsonl::drained(self.me, &drained), AfterCommand::Left(drain_result(&drained))));
            }
            ControlCommand::View => jsonl::view(&ShownView::of(self.registry, &self.me.cluster)),
            ControlCommand::Stats => {
                let stats = self.registry.seam().member_stats().await.map_err(|e| ControlError::Registry(chain(&e)))?;
                let dns = self.dns.map(DnsCountersHandle::read);
                let dns = dns.iter().flat_map(DnsStats::each);
                jsonl::stats(stats.each().chain(self.services.stats().each()).chain(dns))
            }
            ControlCommand::Explain { member } => self.explain(&member).await?,
            ControlCommand::Forget { member } => {
                let member = self.member(&member)?;
                self.registry.forget(member.peer.id).await.map_err(|e| ControlError::Registry(chain(&e)))?;
                jsonl::forgotten(&member)
            }
            ControlCommand::Keys(command) => command.execute(self.registry).await.map_err(ControlError::Registry)?,
        };
        Ok((answer, AfterCommand::Continue))
    }

    async fn update(&self, id: &str, update: &Update) -> Result<String, ControlError> {
        let key = self.registered_key(id)?;
        let before =
            self.services.instance(&key).ok_or_else(|| LocalServiceError::UnknownInstance { id: id.to_owned() })?;
        // The update must start from the registered status and weight. The current status follows from the checks; if
        // it were registered, the instance could never pass again.
        let said = Instance::clone(&before.instance).with_status(before.own_status.clone()).with_weight(before.weight);
        let after = update.apply(&said)?;
        let service = Arc::clone(&after.service);
        self.services.update(&key, |instance| *instance = after).await?;
        Ok(jsonl::answer("updated", &service, id))
    }

    /// Finds a member by its name or id.
    fn member(&self, name: &str) -> Result<Arc<Member>, ControlError> {
        let members = self.registry.members();
        let found = members.iter().find(|member| *member.name == *name || member.peer.id.to_string() == name);
        found.cloned().ok_or_else(|| {
            let nearest = spelling::nearest(name, members.iter().map(|member| &*member.name));
            let suggestion = nearest.map(|known| format!(", did you mean {known}?")).unwrap_or_default();
            ControlError::NoMember { name: name.chars().take(64).collect(), suggestion }
        })
    }

    async fn explain(&self, name: &str) -> Result<String, ControlError> {
        let member = self.member(name)?;
        let explanation =
            self.registry.seam().explain(member.peer.id).await.map_err(|e| ControlError::Registry(chain(&e)))?;
        let gone = || ControlError::NoMember { name: name.to_owned(), suggestion: String::new() };
        Ok(jsonl::explanation(&explanation.ok_or_else(gone)?))
    }

    fn registered_key(&self, id: &str) -> Result<Key, ControlError> {
        const NAMED_MAX: usize = 8;
        let key = Key::from(id);
        if self.services.instance(&key).is_some() {
            return Ok(key);
        }
        let all = self.services.first_ids(NAMED_MAX + 1);
        let mut known: Vec<_> = all.iter().take(NAMED_MAX).map(Key::as_str).collect();
        match all.len() {
            0 => known.push("none"),
            1..=NAMED_MAX => {}
            _ => known.push("..."),
        }
        Err(ControlError::NoInstance { id: id.chars().take(64).collect(), known: known.join(", ") })
    }
}

impl ControlCommand {
    fn parse(line: &str) -> Result<Self, ControlError> {
        let (word, rest) = split_word(line);
        let alone = |command, wanted| {
            if rest.is_empty() { Ok(wanted) } else { Err(ControlError::Arguments { command, takes: "no argument" }) }
        };
        match word {
            "register" if rest.is_empty() => {
                Err(ControlError::Arguments { command: "register", takes: "a SPEC, as for --service" })
            }
            "register" => Ok(Self::Register(Box::new(spec::parse_service(rest)?), ExistingInstance::Refuse)),
            "replace" if rest.is_empty() => {
                Err(ControlError::Arguments { command: "replace", takes: "a SPEC, as for --service" })
            }
            "replace" => {
                let mut definition = spec::parse_service(rest)?;
                definition.origin = Origin::Client;
                Ok(Self::Register(Box::new(definition), ExistingInstance::Replace))
            }
            "update" if rest.is_empty() => {
                Err(ControlError::Arguments { command: "update", takes: "INSTANCE key=value ..." })
            }
            "update" => Update::parse(rest).map(|(id, update)| Self::Update { id, update }).map_err(Into::into),
            "withdraw" if rest.is_empty() => Err(ControlError::Arguments { command: "withdraw", takes: "an INSTANCE" }),
            "withdraw" => Ok(Self::Withdraw { id: rest.to_owned() }),
            "report" => Self::parse_report(rest),
            "checks" => alone("checks", Self::Checks),
            "maintenance" => Self::parse_maintenance(rest),
            "tags" => match split_word(rest) {
                ("set", tags) if !tags.is_empty() => Ok(Self::Tags { set: tags.parse()?, remove: Vec::new() }),
                ("remove", keys) if !keys.is_empty() => Ok(Self::Tags {
                    set: MemberTags::default(),
                    remove: split_words(keys).map(str::to_owned).collect(),
                }),
                _ => Err(ControlError::Arguments { command: "tags", takes: "set KEY=VALUE,... or remove KEY,..." }),
            },
            "drain" => alone("drain", Self::Drain),
            "leave" => alone("leave", Self::Leave),
            "view" => alone("view", Self::View),
            "stats" => alone("stats", Self::Stats),
            "explain" if rest.is_empty() => {
                Err(ControlError::Arguments { command: "explain", takes: "a MEMBER, by its name or id" })
            }
            "explain" => Ok(Self::Explain { member: rest.to_owned() }),
            "forget" if rest.is_empty() => {
                Err(ControlError::Arguments { command: "forget", takes: "a MEMBER, by its name or id" })
            }
            "forget" => Ok(Self::Forget { member: rest.to_owned() }),
            "keys" => match KeysCommand::parse(rest) {
                Ok(Some(command)) => Ok(Self::Keys(command)),
                Ok(None) => Err(ControlError::Arguments { command: "keys", takes: keys::TAKES }),
                Err(error) => Err(ControlError::Key(error)),
            },
            _ => {
                let nearest = spelling::nearest(word, COMMANDS.iter().copied());
                let suggestion = nearest.map(|known| format!(", did you mean {known}?")).unwrap_or_default();
                Err(ControlError::Unknown { word: word.chars().take(64).collect(), suggestion })
            }
        }
    }
}

impl ControlCommand {
    fn parse_report(rest: &str) -> Result<Self, ControlError> {
        const TAKES: &str = "CHECK passing|warning|critical [TEXT]";
        let (check, rest) = split_word(rest);
        let (level, text) = split_word(rest);
        match level.parse::<Level>() {
            Ok(level) => Ok(Self::Report { check: check.to_owned(), outcome: CheckOutcome::new(level, text) }),
            Err(_) => Err(ControlError::Arguments { command: "report", takes: TAKES }),
        }
    }

    fn parse_maintenance(rest: &str) -> Result<Self, ControlError> {
        const TAKES: &str = "on|off INSTANCE|member; after on also for=TIME and a reason, both optional";
        let wrong = || ControlError::Arguments { command: "maintenance", takes: TAKES };
        let (switch, rest) = split_word(rest);
        let (id, rest) = split_word(rest);
        if id.is_empty() {
            return Err(wrong());
        }
        let id = (id != "member").then(|| id.to_owned());
        let maintenance = match switch {
            "off" if rest.is_empty() => None,
            "on" => {
                let (word, after) = split_word(rest);
                let span = word.strip_prefix("for=").map(parse_span).transpose().map_err(|_| wrong())?;
                let maintenance = Maintenance::new(if span.is_some() { after } else { rest });
                Some(span.map_or(maintenance.clone(), |span| maintenance.ends_after(span)))
            }
            _ => return Err(wrong()),
        };
        Ok(Self::Maintenance { id, maintenance })
    }
}

fn split_word(line: &str) -> (&str, &str) {
    let (word, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
    (word, rest.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(mut input: &[u8]) -> Vec<Result<String, String>> {
        let next = || read_line(&mut input).unwrap().map(|line| line.map_err(|e| e.to_string()));
        std::iter::from_fn(next).collect()
    }

    #[test]
    fn a_line_at_the_limit_is_read_and_a_longer_one_is_dropped_whole() {
        let fits = "x".repeat(LINE_BYTES_MAX);
        let input = format!("{fits}\n{fits}x\n{fits}{fits}{fits}\nview\n{fits}");
        let read = lines(input.as_bytes());
        assert_eq!(read.len(), 5);
        assert_eq!(read[0], Ok(fits.clone()));
        for line in &read[1..3] {
            assert!(line.as_ref().unwrap_err().contains("131072 bytes"));
        }
        assert_eq!(read[3], Ok("view".to_owned()));
        assert_eq!(read[4], Ok(fits), "the last line may have no end");
    }

    #[test]
    fn a_line_that_is_not_text_costs_only_itself() {
        let read = lines(b"\xff\n\xef\xbb\xbfstats\n\nx");
        assert!(read[0].as_ref().unwrap_err().contains("UTF-8"));
        assert_eq!(read[1..], [Ok("stats".to_owned()), Ok(String::new()), Ok("x".to_owned())]);
    }

    #[test]
    fn an_unknown_command_is_told_what_is_allowed() {
        let refusal = |line: &str| ControlCommand::parse(line).expect_err(line).to_string();
        assert!(refusal("regsiter name=web").contains("did you mean register?"));
        assert!(refusal("jump").ends_with(
            "withdraw, report, checks, maintenance, drain, leave, view, stats, explain, forget, keys, tags"
        ));
        assert!(refusal("leave now").contains("leave takes no argument"));
        assert!(refusal("withdraw").contains("withdraw takes an INSTANCE"));
        assert!(refusal("register").contains("register takes a SPEC"));
        assert!(refusal("update").contains("INSTANCE key=value"));
        assert!(refusal("report web well").contains("passing|warning|critical"));
        assert!(refusal("maintenance web").contains("on|off"));
        assert!(refusal("maintenance on web for=long").contains("for=TIME"));
        let Ok(ControlCommand::Maintenance { id: Some(id), maintenance: Some(maintenance) }) =
            ControlCommand::parse("maintenance on web for=5m disk swap")
        else {
            panic!("a maintenance");
        };
        assert_eq!((id.as_str(), &*maintenance.reason, maintenance.until_ms.is_some()), ("web", "disk swap", true));
        assert!(refusal("register name=web").contains("addr is missing"));
    }
}
