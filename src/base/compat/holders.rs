//! Agents of 0.1.2 read no statements. They withdraw a replica that a later one replaces, but must be asked to withdraw
//! one that was removed. Agents of 0.1.1 cannot be asked.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::services::owner::{Asker, ChangeError, InstanceChange};
use crate::services::{LocalServices, SERVICES_LOG};
use tidings::driver::operator::CopyWithdrawal;
use tidings_core::ledger::Replica;
use tidings_core::membership::NodeId;
use tidings_writes::StrayReplica;

/// The pause before a holder is asked again. It doubles while the holder keeps a removed replica, up to the maximum.
const ASK_AGAIN_AFTER: Duration = Duration::from_millis(250);
const ASK_AGAIN_AFTER_MAX: Duration = Duration::from_secs(60);

/// Has the old holders among those of `replicas` withdraw them, if they answer. Their refusal is the client's answer.
pub(crate) async fn ask_to_withdraw(
    services: &LocalServices,
    replicas: &[Replica],
    asker: Asker,
) -> Result<(), ChangeError> {
    ask(services, replicas, false, asker).await
}

/// Like [`ask_to_withdraw`], and the holders close the session of the replicas too.
pub(crate) async fn ask_to_close(
    services: &LocalServices,
    replicas: &[Replica],
    asker: Asker,
) -> Result<(), ChangeError> {
    ask(services, replicas, true, asker).await
}

async fn ask(
    services: &LocalServices,
    replicas: &[Replica],
    closes_session: bool,
    asker: Asker,
) -> Result<(), ChangeError> {
    for replica in replicas.iter().filter(|replica| !replica.holder_reads_statements && replica.has_live_holder()) {
        // The holder may have a later registration that this agent has not seen yet.
        let which = CopyWithdrawal { closes_session, registered_at: Some(replica.instance.unpack().registered_at) };
        match services
            .change_at(replica.holder, replica.instance.id(), InstanceChange::WithdrawCopy(which), asker)
            .await
        {
            Err(error) if !error.is_no_such_instance() => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

/// Asks the old holders that have come back with removed replicas, as long as `services` returns the agent. `news` is
/// notified when there may be further replicas, and at the end.
pub(crate) async fn keep_withdrawing_strays(services: impl Fn() -> Option<LocalServices>, news: &Notify) {
    let mut requests = StrayRequests::default();
    while let Some(wait) = services().map(|services| requests.send_due(&services)) {
        let _ = tokio::time::timeout(wait.unwrap_or(ASK_AGAIN_AFTER_MAX), news.notified()).await;
    }
}

/// The requests to old holders that have come back with removed replicas.
#[derive(Default)]
struct StrayRequests(BTreeMap<NodeId, StrayRequest>);

struct StrayRequest {
    task: JoinHandle<()>,
    sent_at: Instant,
    pause: Duration,
}

impl StrayRequests {
    /// Asks the holders whose turn it is. Returns when to call this again; `None` if no holder has such a replica.
    fn send_due(&mut self, services: &LocalServices) -> Option<Duration> {
        let mut by_holder: BTreeMap<NodeId, Vec<StrayReplica>> = BTreeMap::new();
        for stray in services.with_writes(|writes| writes.ledger_mut().stray_replicas()) {
            by_holder.entry(stray.replica.holder).or_default().push(stray);
        }
        self.0.retain(|holder, _| by_holder.contains_key(holder));
        for (holder, replicas) in by_holder {
            let pause = match self.0.get(&holder) {
                Some(last) if !last.task.is_finished() || last.sent_at.elapsed() < last.pause => continue,
                Some(last) => (2 * last.pause).min(ASK_AGAIN_AFTER_MAX),
                None => ASK_AGAIN_AFTER,
            };
            let task = tokio::spawn(withdraw_strays(services.clone(), replicas, pause == ASK_AGAIN_AFTER_MAX));
            self.0.insert(holder, StrayRequest { task, sent_at: Instant::now(), pause });
        }
        self.0.values().map(|request| request.pause).min()
    }
}

async fn withdraw_strays(services: LocalServices, mut replicas: Vec<StrayReplica>, warns: bool) {
    // A refusal for want of a token must not hold up the other requests.
    replicas.sort_by_key(|stray| !stray.has_token);
    let ask_all = async {
        for StrayReplica { replica, has_token } in &replicas {
            ask_to_withdraw(&services, std::slice::from_ref(replica), Asker { has_token: *has_token }).await?;
        }
        Ok::<_, ChangeError>(())
    };
    if let (Err(error), true) = (ask_all.await, warns) {
        tracing::warn!(target: SERVICES_LOG, %error, count = replicas.len(),
            "a member keeps instances that were removed; members of 0.1.2 and before still list them");
    }
}
