//! Runs a check once and returns its result. Earlier results do not matter here.

mod accepting;
#[cfg(unix)]
mod command;
mod grpc;
mod http;
mod socket;

use std::io;
use std::sync::OnceLock;
use std::time::Duration;

use rustls::ClientConfig;
use tokio::task::JoinSet;

pub(crate) use self::accepting::KnownListeners;
use super::{Check, CheckKind, CheckOutcome, Function, Level, TlsVerification};
use crate::connector::{self, ClientStream, ClientTls, ConnectError, is_resource_shortage};

/// An error during a run: either of this machine or of the checked service.
#[derive(PartialEq, Eq, Debug)]
enum RunError {
    /// This machine has no file descriptor, port or memory left. This error says nothing about the checked service.
    Local(String),
    Remote(String),
}

impl RunError {
    fn of(error: &io::Error) -> Self {
        if is_resource_shortage(error) { Self::Local(error.to_string()) } else { Self::Remote(error.to_string()) }
    }

    /// Returns the result of a run that ended with this error: critical, or [`NotRun`] if this machine caused it.
    /// `what` names the attempt in the text.
    fn outcome(self, what: &str) -> Result<CheckOutcome, NotRun> {
        match self {
            Self::Local(error) => Err(NotRun(format!("{what}: {error}"))),
            Self::Remote(error) => Ok(CheckOutcome::critical(format!("{what}: {error}"))),
        }
    }
}

impl From<String> for RunError {
    fn from(error: String) -> Self {
        Self::Remote(error)
    }
}

impl From<&str> for RunError {
    fn from(error: &str) -> Self {
        Self::Remote(error.to_owned())
    }
}

/// A check could not run because this machine lacks a resource. Holds the reason.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct NotRun(pub(crate) String);

/// Opens a new connection for a run, as a new client would.
async fn connect(
    host: &str,
    port: u16,
    tls: Option<&TlsVerification>,
    protocol: &[u8],
) -> Result<Box<dyn ClientStream>, RunError> {
    let client_tls = match tls {
        Some(tls) => Some(ClientTls { config: tls_config(tls)?, server_name: tls.server_name.as_deref(), protocol }),
        None => None,
    };
    connector::connect(host, port, client_tls).await.map_err(|error| match error {
        ConnectError::Tcp(error) => RunError::of(&error),
        error => RunError::Remote(error.to_string()),
    })
}

/// The authorities of the system are read once per process.
fn tls_config(tls: &TlsVerification) -> Result<&'static ClientConfig, RunError> {
    static VERIFYING: OnceLock<ClientConfig> = OnceLock::new();
    static UNVERIFIED: OnceLock<ClientConfig> = OnceLock::new();
    if tls.skips_verify {
        return Ok(UNVERIFIED.get_or_init(connector::unverified_config));
    }
    if let Some(config) = VERIFYING.get() {
        return Ok(config);
    }
    let config = connector::verifying_config(None, None).map_err(|error| RunError::Local(error.to_string()))?;
    Ok(VERIFYING.get_or_init(|| config))
}

/// Runs a check once, for at most its timeout. If the future is dropped, nothing continues to run.
///
/// # Errors
/// [`NotRun`]: this machine lacks a resource, so the state of the service is unknown.
pub(crate) async fn run(check: &Check, listeners: &mut KnownListeners) -> Result<CheckOutcome, NotRun> {
    let once = async {
        match &check.kind {
            CheckKind::Http(http) => http::probe(http).await,
            CheckKind::Tcp { addr } if check.is_of_own_program => accepting::probe(addr, check, listeners).await,
            CheckKind::Tcp { addr } => socket::tcp(addr).await,
            // Without an answer, a UDP check may pass. Therefore `udp` limits the wait for the answer itself.
            CheckKind::Udp(udp) => socket::udp(udp, check.timeout).await,
            CheckKind::Grpc(grpc) => grpc::probe(grpc).await,
            #[cfg(unix)]
            CheckKind::Command(line) => command::run(line).await,
            #[cfg(not(unix))]
            CheckKind::Command(_) => Ok(CheckOutcome::critical("commands are run on Unix only")),
            CheckKind::Function(function) => Ok(call(function).await),
            kind => Ok(CheckOutcome::critical(format!("a check of kind {} is not run", kind.as_str()))),
        }
    };
    let limit = match &check.kind {
        CheckKind::Udp(_) => check.timeout + UDP_SLACK,
        _ => check.timeout,
    };
    let outcome = match tokio::time::timeout(limit, once).await {
        Ok(outcome) => outcome?,
        Err(_) => {
            CheckOutcome::critical(format!("{}: no result within {:?}", describe_target(&check.kind), check.timeout))
        }
    };
    // The veto comes after the run, so that it knows the listener that has answered.
    let outcome = match &check.veto {
        Some(veto) => with_veto(outcome, call(veto).await),
        None => outcome,
    };
    if outcome.level != Level::Critical {
        return Ok(outcome);
    }
    // Without a free file descriptor, names cannot be resolved and certificates are not trusted, and the errors do not
    // tell why. Opening a file shows whether a descriptor is free.
    match std::fs::File::open("/dev/null") {
        Err(error) if is_resource_shortage(&error) => Err(NotRun(format!("{}: {error}", describe_target(&check.kind)))),
        _ => Ok(outcome),
    }
}

fn with_veto(outcome: CheckOutcome, veto: CheckOutcome) -> CheckOutcome {
    match (outcome.level, veto.level) {
        (_, Level::Critical) => veto,
        (Level::Critical, Level::Warning) => CheckOutcome::critical(format!("{}; {}", outcome.output, veto.output)),
        _ => outcome,
    }
}

/// How much later than its timeout a UDP check is aborted, so that it can return its own result first.
const UDP_SLACK: Duration = Duration::from_millis(50);

fn describe_target(kind: &CheckKind) -> String {
    match kind {
        CheckKind::Http(http) => format!("HTTP {} {}", http.method, http.shown_url()),
        CheckKind::Tcp { addr } => format!("TCP connect {addr}"),
        CheckKind::Udp(udp) => format!("UDP {}", udp.addr),
        CheckKind::Grpc(grpc) => format!("gRPC {}", grpc.addr),
        CheckKind::Command(line) => format!("command {}", line.program),
        kind => kind.as_str().to_owned(),
    }
}

/// Calls the function of a check. If the function panics, the result is critical, and the next run calls the function
/// again.
async fn call(function: &Function) -> CheckOutcome {
    // A `JoinSet` aborts its task when it is dropped.
    let mut task = JoinSet::new();
    let function = function.clone();
    task.spawn(async move { function.call().await });
    match task.join_next().await {
        Some(Ok(outcome)) => CheckOutcome::new(outcome.level, outcome.output),
        Some(Err(error)) => CheckOutcome::critical(format!("the function ended without a result: {error}")),
        None => CheckOutcome::critical("the function was not called"),
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;
    use crate::checks::UdpCheck;

    #[test]
    fn a_local_resource_shortage_is_not_a_failed_check() {
        let fault = |code: i32| RunError::of(&io::Error::from_raw_os_error(code));
        let no_more_files = fault(rustix::io::Errno::MFILE.raw_os_error());
        assert!(matches!(no_more_files.outcome("TCP"), Err(NotRun(why)) if why.starts_with("TCP: ")));
        let refused = fault(rustix::io::Errno::CONNREFUSED.raw_os_error());
        assert_eq!(refused.outcome("TCP").map(|outcome| outcome.level), Ok(Level::Critical));
    }

    #[test]
    fn a_udp_check_whose_name_is_not_resolved_in_time_is_critical() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().max_blocking_threads(1).build();
        runtime.expect("a runtime").block_on(async {
            // Names are resolved on the only blocking thread, which waits until `busy` is dropped.
            let (busy, wait) = std::sync::mpsc::channel::<()>();
            tokio::task::spawn_blocking(move || wait.recv());
            let udp = UdpCheck { addr: "localhost:9".to_owned(), payload: String::new(), must_answer: false };
            let outcome =
                run(&Check::new(CheckKind::Udp(udp)).within(Duration::from_millis(10)), &mut KnownListeners::default())
                    .await;
            assert_eq!(outcome.map(|outcome| outcome.level), Ok(Level::Critical));
            drop(busy);
        });
    }
}
