//! SIGTERM and SIGINT: the first signal asks the member to leave, the second ends the process at once.

/// Receives the signals that ask the process to end: SIGTERM and SIGINT.
#[derive(Debug)]
pub struct Signals {
    #[cfg(unix)]
    terminate: tokio::signal::unix::Signal,
    #[cfg(unix)]
    interrupt: tokio::signal::unix::Signal,
}

/// A signal that was received. It contains the exit code of a process that is ended by this signal.
#[derive(Clone, Copy, Debug)]
pub struct Signal(i32);

impl Signal {
    const INTERRUPT: Self = Self(130);
    #[cfg(unix)]
    const TERMINATE: Self = Self(143);

    /// Ends the process at once, without a leave message.
    pub fn exit_now(self) -> ! {
        std::process::exit(self.0)
    }
}

impl Signals {
    /// Ends the process at once when the next signal arrives, even if the process is still waiting for the member to
    /// leave.
    pub fn exit_at_next(mut self) {
        tokio::spawn(async move { self.next().await.exit_now() });
    }
}

#[cfg(unix)]
impl Signals {
    /// Starts to receive the signals. They no longer end the process by themselves.
    ///
    /// # Errors
    /// The error of the operating system.
    ///
    /// # Panics
    /// If there is no current tokio runtime, or one without I/O.
    pub fn install() -> std::io::Result<Self> {
        use tokio::signal::unix::{SignalKind, signal};
        Ok(Self { terminate: signal(SignalKind::terminate())?, interrupt: signal(SignalKind::interrupt())? })
    }

    /// Waits for the next signal.
    pub async fn next(&mut self) -> Signal {
        tokio::select! {
            _ = self.terminate.recv() => Signal::TERMINATE,
            _ = self.interrupt.recv() => Signal::INTERRUPT,
        }
    }
}

#[cfg(not(unix))]
impl Signals {
    /// Starts to receive the signals. They no longer end the process by themselves.
    ///
    /// # Errors
    /// The error of the operating system.
    ///
    /// # Panics
    /// If there is no current tokio runtime, or one without I/O.
    pub fn install() -> std::io::Result<Self> {
        Ok(Self {})
    }

    /// Waits for the next signal.
    pub async fn next(&mut self) -> Signal {
        match tokio::signal::ctrl_c().await {
            Ok(()) => Signal::INTERRUPT,
            Err(_) => std::future::pending().await,
        }
    }
}

/// Receives SIGHUP, which asks the process to read its configuration again.
#[derive(Debug)]
pub struct Hangup {
    #[cfg(unix)]
    hangup: tokio::signal::unix::Signal,
}

impl Hangup {
    /// Starts to receive the signal. It no longer ends the process.
    ///
    /// # Errors
    /// The error of the operating system.
    ///
    /// # Panics
    /// If there is no current tokio runtime, or one without I/O.
    #[cfg(unix)]
    pub fn install() -> std::io::Result<Self> {
        Ok(Self { hangup: tokio::signal::unix::signal(tokio::signal::unix::SignalKind::hangup())? })
    }

    /// Waits for the next signal.
    #[cfg(unix)]
    pub async fn next(&mut self) {
        if self.hangup.recv().await.is_none() {
            std::future::pending::<()>().await;
        }
    }

    /// Does nothing, because this system has no SIGHUP.
    ///
    /// # Errors
    /// None.
    #[cfg(not(unix))]
    pub fn install() -> std::io::Result<Self> {
        Ok(Self {})
    }

    /// Never completes, because this system has no SIGHUP.
    #[cfg(not(unix))]
    pub async fn next(&mut self) {
        std::future::pending().await
    }
}
