//! Waits until a service has an instance, with or without a tokio runtime.

use std::sync::Arc;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use super::{PickError, ServiceClient};

/// How often [`ServiceClient::wait_ready`] checks whether there is an instance.
const READY_EVERY: Duration = Duration::from_millis(10);

impl ServiceClient {
    /// Waits until there is an instance to call. This works with any executor. Outside a tokio runtime, a thread keeps
    /// the time while the future waits.
    ///
    /// # Errors
    /// Why there is no instance, after `within` has passed or the member has stopped. The error comes at once if the
    /// thread cannot be started.
    pub async fn wait_ready(&self, within: Duration) -> Result<(), PickError> {
        let start = Instant::now();
        let mut ticker = None;
        loop {
            let Err(error) = self.picker().candidates() else { return Ok(()) };
            if matches!(error, PickError::Stopped(_)) || start.elapsed() >= within {
                return Err(error);
            }
            if tokio::runtime::Handle::try_current().is_ok() {
                sleep(READY_EVERY).await;
                continue;
            }
            ticker = ticker.or_else(ThreadTicker::start);
            ticker.as_ref().ok_or(error)?.ticks.notified().await;
        }
    }
}

/// A thread that ticks every [`READY_EVERY`], until this value is dropped.
struct ThreadTicker {
    ticks: Arc<Notify>,
    _stop: Sender<()>,
}

impl ThreadTicker {
    fn start() -> Option<Self> {
        let (stop, stopped) = channel();
        let ticks = Arc::new(Notify::new());
        let ticker = Self { ticks: Arc::clone(&ticks), _stop: stop };
        let run = move || {
            while stopped.recv_timeout(READY_EVERY) == Err(RecvTimeoutError::Timeout) {
                ticks.notify_one();
            }
        };
        std::thread::Builder::new().name("tidings-ready".to_owned()).spawn(run).ok().map(|_| ticker)
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Poll, Wake, Waker};

    use super::*;
    use crate::select::Picker;
    use crate::select::discovery::{Discovery, InMemory};
    use crate::select::fixture::instance;

    struct Woken(Sender<()>);

    impl Wake for Woken {
        fn wake(self: Arc<Self>) {
            let _ = self.0.send(());
        }
    }

    /// An executor without tokio. It calls `on_pending` whenever the future waits.
    fn block_on<F: Future>(future: F, mut on_pending: impl FnMut()) -> F::Output {
        let (wake, woken) = channel();
        let (waker, mut future) = (Waker::from(Arc::new(Woken(wake))), pin!(future));
        loop {
            if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
                return output;
            }
            on_pending();
            woken.recv_timeout(Duration::from_secs(60)).expect("the future is woken");
        }
    }

    fn client(memory: &InMemory) -> ServiceClient {
        ServiceClient::new(Picker::new(memory.reader(), "web"))
    }

    fn unknown() -> Result<(), PickError> {
        Err(PickError::UnknownService { name: "web".into() })
    }

    #[tokio::test(start_paused = true)]
    async fn waiting_for_a_service_ends_with_the_reason() {
        let start = Instant::now();
        assert_eq!(client(&InMemory::new()).wait_ready(Duration::from_secs(2)).await, unknown());
        assert_eq!(start.elapsed(), Duration::from_secs(2));
    }

    #[test]
    fn without_tokio_the_wait_ends_with_an_instance() {
        let memory = InMemory::new();
        let register = || drop(memory.register(instance("web")).unwrap());
        assert_eq!(block_on(client(&memory).wait_ready(Duration::MAX), register), Ok(()));
    }

    #[test]
    fn without_tokio_the_wait_lasts_its_time_and_does_not_spin() {
        let (start, mut polls) = (Instant::now(), 0);
        assert_eq!(block_on(client(&InMemory::new()).wait_ready(READY_EVERY * 5), || polls += 1), unknown());
        assert!(start.elapsed() >= READY_EVERY * 5 && polls <= 5, "{polls} polls in {:?}", start.elapsed());
    }
}
