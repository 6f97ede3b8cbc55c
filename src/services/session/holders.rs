//! Sends a client's change to every member that holds a copy of its instance.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tokio::task::JoinSet;
use tokio::time::Instant;

use super::copies::GOSSIP_WAIT;
use super::ended::{RegistrationId, Withdrawal};
use crate::catalog::listing::owner_answers;
use crate::services::owner::{Asker, ChangeError, InstanceChange};
use crate::services::{LocalServiceError, LocalServices, SERVICES_LOG};
use tidings::driver::operator::{CopyWithdrawal, InstanceEdit};
use tidings_core::membership::NodeId;
use tidings_core::records::Instance;
use tidings_core::view::{Service, ServiceInstance};

/// A copy that is to be withdrawn.
pub(super) struct UnwantedCopy {
    pub(super) copy: ServiceInstance,
    pub(super) is_replaced: bool,
    pub(super) withdrawal: Withdrawal,
}

impl UnwantedCopy {
    /// Whether the client must hear of it if the holder does not answer. A member that is gone would never answer, and
    /// the replaced copy of a silent one is usually what its client has left after a crash.
    pub(super) fn needs_answer(&self) -> bool {
        let is_gone = self.copy.member.has_ended || (!self.copy.is_present && !self.copy.is_kept());
        owner_answers(&self.copy) || !(is_gone || self.is_replaced)
    }
}

impl LocalServices {
    /// Waits until what a client has told another agent before `asked_at` should be known here.
    pub(crate) async fn wait_for_gossip(&self, asked_at: Instant) {
        if self.registry().members().len() > 1 {
            tokio::time::sleep_until(asked_at + GOSSIP_WAIT).await;
        }
    }

    /// Withdraws all copies of these instances, at all members.
    ///
    /// # Errors
    /// The first failure of a holder. The other holders have withdrawn their copies.
    pub(crate) async fn withdraw_everywhere(
        &self,
        instances: impl IntoIterator<Item = Arc<Instance>>,
        asker: Asker,
    ) -> Result<(), ChangeError> {
        let unwanted = instances.into_iter().flat_map(|instance| self.unwanted_copies(&instance, asker)).collect();
        self.withdraw_copies(unwanted).await
    }

    /// Edits an instance at all members that hold it. `edit` is given each copy.
    ///
    /// # Errors
    /// The first failure of a holder. The copy that counts is edited first.
    pub(crate) async fn edit_everywhere(
        &self,
        instance: &Instance,
        edit: impl Fn(&Instance) -> InstanceEdit + Clone + Send + 'static,
        asker: Asker,
    ) -> Result<(), ChangeError> {
        let mut copies = self.shared.copies(instance).into_iter();
        let latest = copies.next().ok_or_else(|| LocalServiceError::unknown(&instance.id))?;
        self.edit_copy(latest, edit.clone(), asker).await?;
        for replaced in copies.filter(owner_answers) {
            match self.edit_copy(replaced, edit.clone(), asker).await {
                Err(error) if error.is_no_such_instance() => {}
                result => result?,
            }
        }
        Ok(())
    }

    /// All copies of an instance, each to be deregistered.
    pub(super) fn unwanted_copies(&self, instance: &Instance, asker: Asker) -> Vec<UnwantedCopy> {
        let withdrawal = Withdrawal { closes_session: false, asker };
        let ranked = self.shared.copies(instance).into_iter().enumerate();
        ranked.map(|(rank, copy)| UnwantedCopy { copy, is_replaced: rank > 0, withdrawal }).collect()
    }

    /// Asks all holders at once, so that a silent one delays no other. This goes on if the client stops waiting.
    pub(super) async fn withdraw_copies(&self, unwanted: Vec<UnwantedCopy>) -> Result<(), ChangeError> {
        self.shared.follow_copies();
        let mut by_holder: BTreeMap<NodeId, Vec<UnwantedCopy>> = BTreeMap::new();
        for one in unwanted {
            by_holder.entry(one.copy.member.peer.id).or_default().push(one);
        }
        let withdraw = |shared| async move {
            let mut holders = JoinSet::new();
            for copies in by_holder.into_values() {
                holders.spawn(Self { shared: Arc::clone(&shared) }.withdraw_at_one_holder(copies));
            }
            let (ended, results): (Vec<_>, Vec<_>) = holders.join_all().await.into_iter().unzip();
            Self { shared }.note_ended(ended.into_iter().flatten());
            Ok(results.into_iter().collect())
        };
        self.run_to_completion(withdraw).await?
    }

    /// Asks each member once to withdraw its copy of a registration that has ended.
    pub(super) fn withdraw_returned(&self, service: &Service) {
        for copy in service.all().iter().filter(|copy| owner_answers(copy)) {
            let Some(withdrawal) = self.shared.ended().take_request(copy) else { continue };
            let services = self.clone();
            let copy = copy.clone();
            tokio::spawn(self.registry().panics().clone().contained("withdraws a copy that came back", async move {
                // The holder may have a later registration that this agent has not seen yet.
                let only_at = Some(copy.instance.registered_at);
                if let Err(error) = services.withdraw_copy(&copy, withdrawal, only_at).await {
                    let id = &copy.instance.id;
                    tracing::warn!(target: SERVICES_LOG, %id, %error, "a withdrawn instance is back until its lease ends");
                }
            }));
        }
    }

    /// Stops at the first failure. Returns the copies that count as withdrawn.
    async fn withdraw_at_one_holder(self, copies: Vec<UnwantedCopy>) -> (Vec<UnwantedCopy>, Result<(), ChangeError>) {
        let mut ended = Vec::new();
        for one in copies {
            if one.needs_answer()
                && let Err(error) = self.withdraw_copy(&one.copy, one.withdrawal, None).await
            {
                return (ended, Err(error));
            }
            ended.push(one);
        }
        (ended, Ok(()))
    }

    async fn withdraw_copy(
        &self,
        copy: &ServiceInstance,
        withdrawal: Withdrawal,
        registered_at: Option<u64>,
    ) -> Result<(), ChangeError> {
        let change =
            InstanceChange::WithdrawCopy(CopyWithdrawal { closes_session: withdrawal.closes_session, registered_at });
        match self.change_at(copy.member.peer.id, &copy.instance.id, change, withdrawal.asker).await {
            Ok(_) | Err(ChangeError::Local(LocalServiceError::NotSaved(_))) => Ok(()),
            Err(error) if error.is_no_such_instance() => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Remembers these registrations, and withdraws the copies of them that have appeared in the meantime.
    fn note_ended(&self, copies: impl Iterator<Item = UnwantedCopy>) {
        let mut services = BTreeSet::new();
        for one in copies {
            let asked = one.needs_answer().then_some(one.copy.member.peer.id);
            self.shared.ended().insert_withdrawn(RegistrationId::of(&one.copy), one.withdrawal, asked);
            services.insert(Arc::clone(&one.copy.instance.service));
        }
        let reader = self.shared.reader();
        for service in services.iter().filter_map(|name| reader.service(name)) {
            self.withdraw_returned(&service);
        }
    }

    async fn edit_copy(
        &self,
        copy: ServiceInstance,
        edit: impl Fn(&Instance) -> InstanceEdit + Send + 'static,
        asker: Asker,
    ) -> Result<(), ChangeError> {
        let holder = copy.member.peer.id;
        if holder == self.registry().id() {
            // Here, no registration can come between reading the instance and changing it.
            self.update(&copy.instance.id, move |instance| edit(instance).apply(instance)).await?;
        } else {
            let change = InstanceChange::Edit(edit(&copy.instance));
            self.change_at(holder, &copy.instance.id, change, asker).await?;
        }
        Ok(())
    }
}
