//! Passes each report about a service to the readers of that service alone.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::mpsc;

use tidings::registry::Lagged;
use tidings_core::effect::{Event, Report};

/// The most reports that wait for one reader, as for a reader of all events.
const WAITING_MAX: usize = 4_096;

/// The service, and a number that tells its readers apart.
type QueueKey = (Arc<str>, u64);

#[derive(Default)]
pub(super) struct ReportQueues {
    queues: BTreeMap<QueueKey, (mpsc::Sender<Report>, Arc<LostReports>)>,
    opened: u64,
    is_closed: bool,
}

/// The reader's end of a queue.
pub(super) struct ReportQueue {
    key: QueueKey,
    reports: mpsc::Receiver<Report>,
    lost: Arc<LostReports>,
}

/// How many reports are missing behind those that wait. No further ones are queued until the reader is told so.
#[derive(Default)]
struct LostReports {
    count: AtomicU64,
    has_grown: tokio::sync::Notify,
}

impl LostReports {
    fn add(&self, count: u64) {
        self.count.fetch_add(count, Ordering::SeqCst);
        self.has_grown.notify_one();
    }
}

impl ReportQueues {
    pub(super) fn open(&mut self, service: &str) -> ReportQueue {
        self.opened += 1;
        let (key, lost) = ((Arc::from(service), self.opened), Arc::<LostReports>::default());
        let (sender, reports) = mpsc::channel(WAITING_MAX);
        if !self.is_closed {
            self.queues.insert(key.clone(), (sender, Arc::clone(&lost)));
        }
        ReportQueue { key, reports, lost }
    }

    pub(super) fn close(&mut self, queue: &ReportQueue) {
        self.queues.remove(&queue.key);
    }

    /// Ends all queues, behind the reports that they have.
    pub(super) fn close_all(&mut self) {
        self.is_closed = true;
        self.queues.clear();
    }

    pub(super) fn pass_on(&self, report: &Result<Report, Lagged>) {
        let report = match report {
            _ if self.queues.is_empty() => return,
            Ok(report) => report,
            Err(Lagged(count)) => return self.queues.values().for_each(|(_, lost)| lost.add(*count)),
        };
        for service in services_of(report).into_iter().flatten().map(Arc::<str>::from) {
            for (_, (sender, lost)) in self.queues.range((Arc::clone(&service), 0)..=(service, u64::MAX)) {
                if lost.count.load(Ordering::SeqCst) > 0 || sender.try_send(report.clone()).is_err() {
                    lost.add(1);
                }
            }
        }
    }
}

/// The services that a report is about. An instance may have moved from one to another.
fn services_of(report: &Report) -> [Option<&str>; 2] {
    match report {
        Report::Up { instance, .. } | Report::Down { instance, .. } => [Some(instance.service()), None],
        Report::Changed { before, instance, .. } => {
            [Some(instance.service()), Some(before.service()).filter(|before| *before != instance.service())]
        }
        Report::Event(Event::MassDrop { service, .. } | Event::MassDropOver { service }) => [Some(service), None],
        Report::Event(_) | Report::HandOver { .. } => [None, None],
    }
}

impl ReportQueue {
    pub(super) async fn next(&mut self) -> Option<Result<Report, Lagged>> {
        loop {
            if self.lost.count.load(Ordering::SeqCst) > 0 && self.reports.is_empty() {
                return Some(Err(Lagged(self.lost.count.swap(0, Ordering::SeqCst))));
            }
            tokio::select! {
                biased;
                report = self.reports.recv() => return report.map(Ok),
                () = self.lost.has_grown.notified() => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_slow_reader_is_told_at_which_place_it_has_lost_how_many_reports() {
        let mut queues = ReportQueues::default();
        let [mut slow, other] = ["web", "db"].map(|service| queues.open(service));
        let report = Ok(Report::Event(Event::MassDropOver { service: "web".into() }));
        (0..WAITING_MAX + 2).for_each(|_| queues.pass_on(&report));
        for _ in 0..WAITING_MAX {
            assert!(slow.next().await.unwrap().is_ok());
        }
        assert!(matches!(slow.next().await, Some(Err(Lagged(2)))));
        queues.pass_on(&report);
        assert!(slow.next().await.unwrap().is_ok() && other.reports.is_empty());
    }
}
