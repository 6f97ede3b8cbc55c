//! Parses the text of a health check: a target, then `key=value` pairs. `--service`, `--check` and the configuration
//! file use the same text.

use std::time::Duration;

use tidings_core::grammar::parse_bool;
use tidings_core::secrets::without_secrets;
use tidings_registrations::ServiceDefinition;
use tidings_registrations::checks::{
    AliasCheck, Check, CheckError, CheckKind, CommandLine, GrpcCheck, HttpCheck, Level, TlsVerification, UdpCheck,
};

use super::{nearest, parse_span};

pub const HELP: &str = "\
A health check: a target, then key=value pairs, separated by spaces and quoted as in a shell.

Targets:
  http://HOST:PORT/PATH   2xx passes, 429 warns, others are critical
  https://HOST:PORT/PATH  the same
  tcp:HOST:PORT           passes if a connection is accepted
  udp:HOST:PORT           passes if a datagram is not refused
  grpc:HOST:PORT[/NAME]   passes if grpc.health.v1 says SERVING
  ttl:TIME                needs a report at least this often
  alias:INSTANCE          the same as an instance of this agent
  member:NAME[/INSTANCE]  the same as a member, or an instance there
  'exec:COMMAND'          code 0 passes, 1 warns, others are critical
  none                    no check, not even the default one

Without a check, an instance on the agent's machine gets no calls while its port is closed.

Keys:
  interval=10s  timeout=5s  initial=critical
  id=ID  name=TEXT  notes=TEXT
  successes=1             successes in a row until the check passes
  failures=1              failures in a row until it is critical
  warnings=N              the same until it warns; by default failures
  hold=on                 after many failures, it must pass for longer
                          (off by default for ttl, alias and member)
  deregister_after=TIME   removes an instance that is critical so long

Keys for http:
  method=GET  'header=NAME: VALUE'  body=TEXT  redirects=on

Keys for https and grpc:
  tls_verify=on  tls_name=HOST  tls=off (only grpc)

Keys for udp:
  payload=TEXT  answer=off";

const TARGETS: &str = "http://..., https://..., tcp:HOST:PORT, udp:HOST:PORT, grpc:HOST:PORT[/NAME], ttl:TIME, \
                       alias:INSTANCE, member:NAME[/INSTANCE] or exec:COMMAND";

const KEYS: &[&str] = &[
    "interval",
    "timeout",
    "initial",
    "id",
    "name",
    "notes",
    "successes",
    "failures",
    "warnings",
    "hold",
    "deregister_after",
    "method",
    "header",
    "body",
    "redirects",
    "tls",
    "tls_verify",
    "tls_name",
    "payload",
    "answer",
];

/// Why the text of a health check was refused.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CheckSpecError {
    #[error("a check has a quote that does not end")]
    Quote,
    /// The rest may be secret, so it is not shown.
    #[error("the value of {key} has a space, or is followed by an unknown key; quote it, as in 'header=NAME: VALUE'")]
    Unquoted { key: String },
    #[error("a check must begin with its target, not {text:?}; targets: {TARGETS}")]
    Target { text: String },
    #[error("{word:?} is not key=value; allowed keys of a check: {}", KEYS.join(", "))]
    NoValue { word: String },
    #[error("unknown key {key:?} of a check{hint}; allowed: {}", KEYS.join(", "))]
    UnknownKey { key: String, hint: String },
    #[error("{key}={value:?} of a check: {allowed}")]
    Value { key: String, value: String, allowed: String },
    #[error("{key} does not belong to a check of kind {kind}")]
    NotOfKind { key: String, kind: &'static str },
    #[error(transparent)]
    Check(#[from] CheckError),
}

/// A check, or the word `none`.
#[derive(Clone, Debug)]
pub struct CheckChoice(Option<Check>);

impl CheckChoice {
    /// Gives a service the check, or takes its default check.
    pub fn add_to(self, definition: &mut ServiceDefinition) {
        definition.has_default_check &= self.0.is_some();
        definition.checks.extend(self.0);
    }
}

/// Parses a check, or the word `none`.
pub fn parse_or_none(text: &str) -> Result<CheckChoice, CheckSpecError> {
    of_words_or_none(&split(text)?)
}

/// Like [`parse_or_none`], for words that are already apart, as in a table of the configuration.
pub fn of_words_or_none(words: &[String]) -> Result<CheckChoice, CheckSpecError> {
    Ok(CheckChoice((words != ["none"]).then(|| of_words(words)).transpose()?))
}

/// Parses the text of a health check, and validates the check.
pub fn parse(text: &str) -> Result<Check, CheckSpecError> {
    of_words(&split(text)?)
}

fn split(text: &str) -> Result<Vec<String>, CheckSpecError> {
    shell_words::split(text).map_err(|_| CheckSpecError::Quote)
}

fn of_words(words: &[String]) -> Result<Check, CheckSpecError> {
    let Some((target, words)) = words.split_first() else {
        return Err(CheckSpecError::Target { text: String::new() });
    };
    let mut check = Check::new(kind(target)?);
    let mut secret_key = None;
    for word in words {
        let pair = word.split_once('=');
        let is_key = |(key, _): (&str, &str)| nearest(key, KEYS.iter().copied()).is_some();
        if let Some(key) = secret_key.filter(|_| !pair.is_some_and(is_key)) {
            return Err(CheckSpecError::Unquoted { key });
        }
        let (key, value) = pair.ok_or_else(|| CheckSpecError::NoValue { word: cut(word) })?;
        set(&mut check, key, value)?;
        secret_key = ["header", "body", "payload"].contains(&key).then(|| key.to_owned());
    }
    // Without `warnings=`, the check goes from passing directly to critical.
    if !words.iter().any(|word| word.starts_with("warnings=")) {
        check.failures_before_warning = check.failures_before_critical;
    }
    check.check()?;
    Ok(check)
}

fn kind(target: &str) -> Result<CheckKind, CheckSpecError> {
    if ["http://", "https://"].iter().any(|scheme| target.starts_with(scheme)) {
        return Ok(CheckKind::Http(HttpCheck::new(target)));
    }
    let unknown = || CheckSpecError::Target { text: cut(&without_secrets(target)) };
    let (word, rest) = target.split_once(':').filter(|(_, rest)| !rest.is_empty()).ok_or_else(unknown)?;
    let split = || match rest.split_once('/') {
        Some((first, second)) => (first.to_owned(), Some(second.to_owned())),
        None => (rest.to_owned(), None),
    };
    Ok(match &*word.to_ascii_lowercase() {
        "tcp" => CheckKind::Tcp { addr: rest.to_owned() },
        "udp" => CheckKind::Udp(UdpCheck { addr: rest.to_owned(), payload: String::new(), must_answer: false }),
        "grpc" => {
            let (addr, service) = split();
            CheckKind::Grpc(GrpcCheck { addr, service: service.unwrap_or_default(), tls: None })
        }
        "ttl" => CheckKind::Ttl { ttl: span("ttl", rest)? },
        "alias" => CheckKind::Alias(AliasCheck { instance: Some(rest.to_owned()), member: None }),
        "member" => {
            let (member, instance) = split();
            CheckKind::Alias(AliasCheck { instance, member: Some(member) })
        }
        "exec" => {
            let words = self::split(rest)?;
            let (program, args) = words.split_first().ok_or_else(unknown)?;
            CheckKind::Command(CommandLine { program: program.clone(), args: args.to_vec() })
        }
        _ => return Err(unknown()),
    })
}

fn set(check: &mut Check, key: &str, value: &str) -> Result<(), CheckSpecError> {
    match key {
        "interval" => check.interval = span(key, value)?,
        "timeout" => {
            check.timeout = span(key, value)?;
            check.states_default_timeout = check.timeout == tidings_registrations::checks::TIMEOUT;
        }
        "initial" => check.initial = value.to_ascii_lowercase().parse::<Level>()?,
        "id" => check.id = value.into(),
        "name" => check.name = value.into(),
        "notes" => check.notes = value.into(),
        "successes" => check.successes_before_passing = number(key, value)?,
        "failures" => check.failures_before_critical = number(key, value)?,
        "warnings" => check.failures_before_warning = number(key, value)?,
        "hold" => check.hold_down = is_on(key, value)?.then(Default::default),
        "deregister_after" => check.deregister_critical_after = Some(span(key, value)?),
        _ if KEYS.contains(&key) => return set_of_kind(&mut check.kind, key, value),
        _ => {
            let hint = nearest(key, KEYS.iter().copied()).map(|known| format!(", did you mean {known}?"));
            return Err(CheckSpecError::UnknownKey { key: cut(key), hint: hint.unwrap_or_default() });
        }
    }
    Ok(())
}

fn set_of_kind(kind: &mut CheckKind, key: &str, value: &str) -> Result<(), CheckSpecError> {
    match (kind, key) {
        (CheckKind::Http(http), "method") => http.method = value.to_owned(),
        (CheckKind::Http(http), "body") => http.body = value.to_owned(),
        (CheckKind::Http(http), "redirects") => http.follows_redirects = is_on(key, value)?,
        (CheckKind::Http(http), "header") => {
            let wrong = || refuse(key, "...", "allowed is NAME: VALUE");
            let (name, value) = value.split_once(':').ok_or_else(wrong)?;
            http.headers.entry(name.trim().to_owned()).or_default().push(value.trim().to_owned());
        }
        (CheckKind::Http(http), "tls_verify") => http.tls.skips_verify = !is_on(key, value)?,
        (CheckKind::Http(http), "tls_name") => http.tls.server_name = Some(value.to_owned()),
        (CheckKind::Grpc(grpc), "tls") => grpc.tls = is_on(key, value)?.then(TlsVerification::default),
        (CheckKind::Grpc(grpc), "tls_verify") => {
            grpc.tls.get_or_insert_default().skips_verify = !is_on(key, value)?;
        }
        (CheckKind::Grpc(grpc), "tls_name") => grpc.tls.get_or_insert_default().server_name = Some(value.to_owned()),
        (CheckKind::Udp(udp), "payload") => udp.payload = value.to_owned(),
        (CheckKind::Udp(udp), "answer") => udp.must_answer = is_on(key, value)?,
        (kind, _) => return Err(CheckSpecError::NotOfKind { key: key.to_owned(), kind: kind.as_str() }),
    }
    Ok(())
}

fn span(key: &str, value: &str) -> Result<Duration, CheckSpecError> {
    parse_span(value).map_err(|error| refuse(key, value, &error))
}

fn number(key: &str, value: &str) -> Result<u32, CheckSpecError> {
    value.parse().map_err(|_| refuse(key, value, "allowed is a whole number"))
}

fn is_on(key: &str, value: &str) -> Result<bool, CheckSpecError> {
    parse_bool(value).map_err(|_| refuse(key, value, "allowed is on or off"))
}

fn refuse(key: &str, value: &str, allowed: &str) -> CheckSpecError {
    CheckSpecError::Value { key: key.to_owned(), value: cut(value), allowed: allowed.to_owned() }
}

fn cut(text: &str) -> String {
    text.chars().take(64).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn every_kind_of_check_can_be_written() {
        for (text, word) in [
            ("http://h:1/x", "http"),
            ("https://h/x tls_verify=off tls_name=n method=POST body=b 'header=A: b' redirects=off", "http"),
            ("tcp:h:1 interval=1s timeout=200ms successes=2 failures=3 warnings=2 hold=off", "tcp"),
            ("udp:[::1]:1 payload=x answer=on", "udp"),
            ("grpc:h:1/shop tls=on", "grpc"),
            ("ttl:15s initial=passing deregister_after=10m id=beat", "ttl"),
            ("alias:web-1", "alias"),
            ("member:b/web-1 name='the other' notes=''", "alias"),
            ("'exec:test -e \"/run/a b\"' interval=5s", "command"),
        ] {
            let check = parse(text).unwrap_or_else(|error| panic!("{text}: {error}"));
            assert_eq!(check.kind.as_str(), word, "{text}");
        }
        let CheckKind::Command(line) = parse("'exec:test -e \"a b\"'").unwrap().kind else { panic!("a command") };
        assert_eq!((line.program.as_str(), line.args), ("test", vec!["-e".to_owned(), "a b".to_owned()]));
        let CheckKind::Http(http) = parse("http://h/ 'header=A: b' header=a:c").unwrap().kind else { panic!("http") };
        assert_eq!(http.headers["A"], ["b"]);
        let check = parse("tcp:h:1 failures=3").unwrap();
        assert_eq!((check.failures_before_warning, check.failures_before_critical), (3, 3));
        let check = parse("tcp:h:1 warnings=2 failures=3").unwrap();
        assert_eq!((check.failures_before_warning, check.failures_before_critical), (2, 3));
    }

    #[test]
    fn what_is_wrong_with_a_check_is_named() {
        for (text, needle) in [
            ("", "must begin with its target"),
            ("ftp://h", "must begin with its target"),
            ("tcp:", "must begin"),
            ("tcp:h", "tcp \"h\" is not HOST:PORT"),
            ("ttl:15", "ttl=\"15\""),
            ("tcp:h:1 intreval=1s", "did you mean interval?"),
            ("tcp:h:1 interval", "not key=value"),
            ("tcp:h:1 interval=1", "is no duration"),
            ("tcp:h:1 method=GET", "method does not belong to a check of kind tcp"),
            ("tcp:h:1 failures=0", "failures_before"),
            ("tcp:h:1 initial=well", "passing, warning or critical"),
            ("tcp:h:1 'x", "quote"),
            ("http://h header=x", "NAME: VALUE"),
            ("udp:h:1 answer=perhaps", "on or off"),
        ] {
            let error = parse(text).expect_err(text).to_string();
            assert!(error.contains(needle), "{text}: {error}");
        }
    }

    #[test]
    fn the_help_names_every_key() {
        for key in KEYS {
            assert!(HELP.contains(&format!("{key}=")), "{key}");
        }
    }

    proptest! {
        #[test]
        fn parsing_any_text_does_not_panic(text in "[a-z:/=' .0-9]{0,60}") {
            let _ = parse(&text);
        }
    }
}
