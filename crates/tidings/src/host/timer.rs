//! The one timer of a member's loop.
//!
//! tokio's timer wakes a thread twice for most sleeps: first to move the entry to a finer level of its wheel, and then
//! when it is due. On Linux, the loop therefore uses a timer of the kernel.

use super::clock::MemberClock;
use tidings_core::time::Time;

/// Wakes one task at the time that it has named last.
#[derive(Debug)]
pub(crate) struct LoopTimer {
    clock: MemberClock,
    /// `None` if the system refuses one, as a sandbox may, and in a simulation.
    #[cfg(target_os = "linux")]
    kernel: Option<linux::KernelTimer>,
}

impl LoopTimer {
    /// Must be called within a tokio runtime.
    pub(crate) fn new(clock: MemberClock) -> Self {
        Self {
            clock,
            #[cfg(target_os = "linux")]
            kernel: (!super::is_simulated()).then(linux::KernelTimer::new).and_then(Result::ok),
        }
    }

    /// Completes at `due`, or never without one. The future can be dropped at any time.
    pub(crate) async fn sleep_until(&mut self, due: Option<Time>) {
        let Some(due) = due else { return std::future::pending().await };
        #[cfg(target_os = "linux")]
        if let Some(kernel) = &mut self.kernel
            && kernel.sleep_until(due, self.clock).await.is_ok()
        {
            return;
        }
        tokio::time::sleep_until(self.clock.instant(due)).await;
    }
}

#[cfg(target_os = "linux")]
mod linux {
    use std::io;
    use std::os::fd::AsFd as _;
    use std::time::Duration;

    use nix::sys::timerfd::{ClockId, Expiration, TimerFd, TimerFlags, TimerSetTimeFlags};
    use tokio::net::unix::pipe;

    use super::{MemberClock, Time};

    /// The shortest sleep. Zero would stop the timer, and a time in the past must not make the loop spin.
    const SLEEP_MIN: Duration = Duration::from_micros(250);

    #[derive(Debug)]
    pub(super) struct KernelTimer {
        timer: TimerFd,
        /// The timer's file, which becomes readable as a pipe does. `AsyncFd` would need unsafe code.
        expiries: pipe::Receiver,
        /// Most turns of the loop name the same time again, which then needs no system call.
        set_for: Option<Time>,
    }

    impl KernelTimer {
        pub(super) fn new() -> io::Result<Self> {
            let timer = TimerFd::new(ClockId::CLOCK_MONOTONIC, TimerFlags::TFD_NONBLOCK | TimerFlags::TFD_CLOEXEC)?;
            let expiries = pipe::Receiver::from_owned_fd_unchecked(timer.as_fd().try_clone_to_owned()?)?;
            Ok(Self { timer, expiries, set_for: None })
        }

        pub(super) async fn sleep_until(&mut self, due: Time, clock: MemberClock) -> io::Result<()> {
            loop {
                if self.set_for != Some(due) {
                    let after = Expiration::OneShot(due.since(clock.now()).max(SLEEP_MIN).into());
                    self.timer.set(after, TimerSetTimeFlags::empty())?;
                    self.set_for = Some(due);
                }
                self.expiries.readable().await?;
                // This only clears the readiness. The file is never read, because setting the timer empties it.
                let _ = self.expiries.try_io(|| Err::<(), _>(io::ErrorKind::WouldBlock.into()));
                self.set_for = None;
                // The timer may have expired for an earlier sleep, which was dropped.
                if clock.now() >= due {
                    return Ok(());
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;

    const MOMENT: Duration = Duration::from_millis(20);
    const PATIENCE: Duration = Duration::from_secs(30);

    #[tokio::test]
    async fn a_dropped_sleep_neither_shortens_nor_lengthens_the_next() {
        let clock = MemberClock::start();
        let mut timer = LoopTimer::new(clock);
        for dropped in [MOMENT, 2 * PATIENCE] {
            let _ = timeout(Duration::ZERO, timer.sleep_until(Some(clock.now() + dropped))).await;
            assert!(timeout(2 * MOMENT, timer.sleep_until(None)).await.is_err());
            let due = clock.now() + MOMENT;
            timeout(PATIENCE, timer.sleep_until(Some(due))).await.expect("it is due");
            assert!(clock.now() >= due);
            timeout(PATIENCE, timer.sleep_until(Some(due))).await.expect("it is past");
        }
    }
}
