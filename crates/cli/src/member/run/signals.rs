//! The signals that `tidings run` catches for its program, and which of them stop it.

use std::fmt::Display;
use std::task::Poll;

use rustix::process::Signal;
#[cfg(target_os = "linux")]
use signal_hook::iterator::{SignalsInfo, exfiltrator::WithRawSiginfo};
use tokio::signal::unix::{self, SignalKind};

use super::tree::Process;

/// The signals that are caught. Each can be the stop signal.
const CAUGHT: [(&str, Signal); 7] = [
    ("TERM", Signal::TERM),
    ("INT", Signal::INT),
    ("HUP", Signal::HUP),
    ("QUIT", Signal::QUIT),
    ("USR1", Signal::USR1),
    ("USR2", Signal::USR2),
    ("WINCH", Signal::WINCH),
];

/// Reads a signal as Docker's `STOPSIGNAL` and `kill` take it: `QUIT`, `SIGQUIT` or `3`.
pub(super) fn parse_stop_signal(text: &str) -> Result<Signal, String> {
    let upper = text.trim().to_ascii_uppercase();
    let word = upper.strip_prefix("SIG").unwrap_or(&upper);
    let found = CAUGHT.iter().find(|(name, signal)| *name == word || upper.parse() == Ok(signal.as_raw()));
    let names = || CAUGHT.map(|(name, _)| name).join(", ");
    found.map(|(_, signal)| *signal).ok_or_else(|| format!("must be one of {}, not {text:?}", names()))
}

/// The name of a caught signal, such as `SIGTERM`.
pub(super) fn name_of(signal: Signal) -> String {
    let name = CAUGHT.iter().find(|(_, known)| *known == signal);
    name.map_or_else(|| format!("signal {}", signal.as_raw()), |(name, _)| format!("SIG{name}"))
}

/// Whether a process ignores a signal. Without `/proc`, nothing counts as ignored.
fn is_ignored_by(process: impl Display, signal: Signal) -> bool {
    let status = std::fs::read(format!("/proc/{process}/status")).unwrap_or_default();
    let status = String::from_utf8_lossy(&status);
    let mask = status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
    mask.is_some_and(|mask| (mask >> (signal.as_raw() - 1)) & 1 == 1)
}

/// A shell keeps SIGINT from its background jobs in this way, so that signal cannot stop them.
pub(super) fn ignores_interrupt(process: &Process) -> bool {
    is_ignored_by(process.id.number, Signal::INT)
}

/// A signal that `tidings run` has got.
#[derive(Clone, Copy, Debug)]
pub(super) struct ArrivedSignal {
    pub(super) signal: Signal,
    /// Whether a key such as Ctrl-C has sent it, to the whole process group.
    is_typed: bool,
}

impl ArrivedSignal {
    pub(super) fn has_reached(self, process: &Process) -> bool {
        self.is_typed && process.is_in_own_group()
    }
}

/// Receives the signals for the program.
pub(super) struct ProgramSignals {
    caught: Vec<(Signal, unix::Signal)>,
    /// Names the sender of SIGINT or SIGQUIT, which tokio does not.
    #[cfg(target_os = "linux")]
    senders: SignalsInfo<WithRawSiginfo>,
    stop_signal: Option<Signal>,
    /// A shell starts its background jobs so, to keep Ctrl-C from them.
    was_interrupt_ignored: bool,
}

impl ProgramSignals {
    pub(super) fn install(stop_signal: Option<Signal>) -> std::io::Result<Self> {
        let was_interrupt_ignored = is_ignored_by("self", Signal::INT);
        let catch = |&(_, signal): &(_, Signal)| Ok((signal, unix::signal(SignalKind::from_raw(signal.as_raw()))?));
        Ok(Self {
            // Handlers run in the order of their registration, so the sender is known when tokio reports a signal.
            #[cfg(target_os = "linux")]
            senders: SignalsInfo::new([Signal::INT.as_raw(), Signal::QUIT.as_raw()])?,
            caught: CAUGHT.iter().map(catch).collect::<std::io::Result<_>>()?,
            stop_signal,
            was_interrupt_ignored,
        })
    }

    pub(super) async fn next(&mut self) -> ArrivedSignal {
        let signal = std::future::poll_fn(|context| {
            let mut all = self.caught.iter_mut();
            let arrived = all.find_map(|(signal, caught)| caught.poll_recv(context).is_ready().then_some(*signal));
            arrived.map_or(Poll::Pending, Poll::Ready)
        })
        .await;
        ArrivedSignal { signal, is_typed: [Signal::INT, Signal::QUIT].contains(&signal) && self.is_from_terminal() }
    }

    #[cfg(target_os = "linux")]
    fn is_from_terminal(&mut self) -> bool {
        self.senders.pending().last().is_some_and(|sender| sender.si_code == nix::libc::SI_KERNEL)
    }

    /// Other systems do not name the sender reliably.
    #[cfg(not(target_os = "linux"))]
    fn is_from_terminal(&mut self) -> bool {
        std::io::IsTerminal::is_terminal(&std::io::stdin())
    }

    /// Whether a signal stops the program with this id. SIGINT does not, if it is still ignored as it was at the start.
    pub(super) fn stops(&self, signal: Signal, program: Option<u32>) -> bool {
        let is_ignored = || self.was_interrupt_ignored && program.is_none_or(|id| is_ignored_by(id, signal));
        signal == Signal::TERM || Some(signal) == self.stop_signal || (signal == Signal::INT && !is_ignored())
    }

    /// The signal that the program gets after this one has asked it to stop.
    pub(super) fn graceful(&self, arrived: Signal) -> Signal {
        self.stop_signal.unwrap_or(arrived)
    }

    /// Waits for a signal that stops the program. Drops the others, because the program has not started yet.
    pub(super) async fn before_start(&mut self) -> Signal {
        loop {
            let signal = self.next().await.signal;
            if self.stops(signal, None) {
                return signal;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stop_signal_is_read_as_images_state_it() {
        for text in ["QUIT", "SIGQUIT", "sigquit", " quit\r", "3"] {
            assert_eq!(parse_stop_signal(text), Ok(Signal::QUIT), "{text:?}");
        }
        for text in ["KILL", "9", "", "SIG", "SIG3", "0"] {
            assert!(parse_stop_signal(text).is_err_and(|why| why.contains("WINCH")), "{text:?}");
        }
    }
}
