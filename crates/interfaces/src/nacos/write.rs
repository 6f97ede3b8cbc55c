//! Registers, changes and withdraws the instances of Nacos clients.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use tokio::time::Instant;

use super::NacosApi;
use super::instance::{DEFAULT_CLUSTER, DISABLED, NacosDetails, NacosInstance, whole_weight};
use super::name::NacosName;
use tidings::internal::operator::InstanceEdit;
use tidings_agent_runtime::catalog::listing::{ListedInstance, listed};
use tidings_agent_runtime::catalog::metadata::{WEIGHT, operator_weight};
use tidings_agent_runtime::checks::{Check, Level};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::grpc::limited;
use tidings_agent_runtime::services::owner::InstanceChange;
use tidings_agent_runtime::services::session::{SESSIONS_MAX, SessionError, SessionId, SessionTerms};
use tidings_agent_runtime::services::{LocalServiceError, Maintenance};
use tidings_core::ledger::{IdSpace, Retention, SharedId, StatusOverride};
use tidings_core::own::FieldChange;
use tidings_core::records::Instance;
use tidings_registrations::ledger::Removal;

/// The time without a heartbeat after which an instance is out, as in Nacos.
const BEAT_TTL: Duration = Duration::from_secs(15);

/// How often a client without a stream sends a heartbeat, and a persistent instance is checked.
pub(super) const BEAT_INTERVAL: Duration = Duration::from_secs(5);

/// Metadata with which a client sets these two times, in milliseconds.
const STATED_TTL: &str = "preserved.heart.beat.timeout";
pub(super) const STATED_INTERVAL: &str = "preserved.heart.beat.interval";

/// What an operator changes of an instance.
pub(super) struct InstanceUpdate {
    pub(super) weight: Option<f64>,
    pub(super) enabled: Option<bool>,
}

impl NacosApi {
    /// Registers an instance that lives by its heartbeats, or a persistent one.
    pub(super) async fn register(&self, name: &NacosName, stated: &NacosInstance) -> Result<(), ErrorResponse> {
        if stated.ephemeral {
            let ttl = stated_span(stated, STATED_TTL).unwrap_or(BEAT_TTL);
            return self
                .register_in_session(
                    stated.instance_of(name, Some(SessionTerms { id: session_of(name, stated), ttl }))?,
                )
                .await;
        }
        let instance = self.unless_id_is_taken(stated.instance_of(name, None)?)?;
        let check = Check::tcp(instance.address.to_string()).every(BEAT_INTERVAL).with_initial(Level::Passing);
        let check = check.with_id(&format!("nacos:{}", instance.id));
        Ok(self.http.services.register_lasting(instance, vec![check]).await?)
    }

    pub(super) async fn register_in_session(&self, instance: Instance) -> Result<(), ErrorResponse> {
        self.sessions.register(self.unless_id_is_taken(instance)?).await.map_err(|error| self.failed(error))
    }

    /// Renews an instance, which moves here if it is at another agent. Returns whether it is registered.
    pub(super) async fn renew(&self, name: &NacosName, stated: &NacosInstance) -> Result<bool, ErrorResponse> {
        let id = session_of(name, stated);
        match self.sessions.renew(id).await {
            Ok(_) => Ok(self.sessions.has_instances(id)),
            Err(SessionError::Unknown) => Ok(false),
            Err(error) => Err(self.failed(error)),
        }
    }

    /// Withdraws an instance at whatever agent. As in Nacos, it is no error if there is none.
    pub(super) async fn deregister(&self, name: &NacosName, stated: &NacosInstance) -> Result<(), ErrorResponse> {
        let found = self.find(name, stated, |one| Arc::clone(&one.instance)).await?;
        let (own, others): (Vec<_>, Vec<_>) =
            found.into_iter().partition(|instance| NacosDetails::of(instance).is_some());
        if own.is_empty() && !others.is_empty() {
            let why = "no client of Nacos has registered this instance; remove it with tidings deregister";
            return Err(self.refuse(StatusCode::CONFLICT, why));
        }
        // Callers over HTTP often leave `ephemeral` out, so an instance that is not in view may be a persistent one.
        let unseen = own.is_empty().then(|| stated.shared_id(name));
        let ids = own.iter().filter_map(|instance| SharedId::of(instance)).chain(unseen);
        let removals = ids.map(|id| Removal::Id(id, Retention::Lasting)).collect();
        Ok(self.http.services.remove_of_service(&name.service, removals, self.http.asker()).await?)
    }

    /// Changes an instance, whichever interface has registered it.
    pub(super) async fn update(
        &self,
        name: &NacosName,
        stated: &NacosInstance,
        update: InstanceUpdate,
    ) -> Result<(), ErrorResponse> {
        let mut found = self.find(name, stated, |one| (one.member.peer.id, Arc::clone(&one.instance))).await?;
        if found.is_empty() {
            let of_stopped_agent = self.http.services.current(&stated.shared_id(name));
            found.extend(of_stopped_agent.map(|copy| (copy.holder, copy.instance.unpack())));
        }
        if found.is_empty() {
            self.http.services.check_not_unseen(&stated.id(name))?;
            return Err(no_such_instance(name, stated));
        }
        let (services, asker) = (&self.http.services, self.http.asker());
        for (owner, instance) in found {
            let shared = SharedId::of(&instance).and_then(|id| services.current(&id));
            for change in changes(&instance, stated, &update)? {
                match &shared {
                    Some(copy) => services.change_shared(copy, change, asker).await?,
                    None => services.change_at(owner, &instance.id, change, asker).await?,
                };
            }
            // The instance may be registered as disabled.
            if update.enabled == Some(true) && shared.is_some() && NacosDetails::of(&instance).is_some() {
                let enable = FieldChange::Override(Some(StatusOverride::Up));
                services.state_change(Instance::clone(&instance), enable, asker).await?;
            }
        }
        Ok(())
    }

    /// Something of each instance with the address and the cluster of `stated`.
    pub(super) async fn find<T>(
        &self,
        name: &NacosName,
        stated: &NacosInstance,
        take: impl Fn(ListedInstance<'_>) -> T,
    ) -> Result<Vec<T>, ErrorResponse> {
        let (id, address) = (stated.id(name), stated.address());
        let is_meant = |instance: &Instance| match NacosDetails::of(instance) {
            Some(details) => instance.id == id || (instance.address == address && details.cluster == stated.cluster()),
            None => instance.address == address && stated.cluster() == DEFAULT_CLUSTER,
        };
        let found = || -> Vec<T> {
            let service = self.http.reader.service(&name.service);
            let instances =
                service.iter().flat_map(listed).filter(|one| name.takes(&one.instance) && is_meant(&one.instance));
            instances.filter(|one| one.is_accounted_for() || IdSpace::of(&one.instance).is_some()).map(&take).collect()
        };
        if found().is_empty() {
            // The client may have registered at another agent just now.
            self.http.services.wait_for_gossip(Instant::now()).await;
        }
        match found() {
            none if none.is_empty() && self.http.knows_nothing() => Err(self.http.cannot_tell()),
            found => Ok(found),
        }
    }

    fn unless_id_is_taken(&self, instance: Instance) -> Result<Instance, LocalServiceError> {
        match self.http.services.instance(&instance.id) {
            Some(local) if NacosDetails::of(&local.instance).is_none() => {
                Err(LocalServiceError::IdInUse { id: instance.id.to_string() })
            }
            _ => Ok(instance),
        }
    }

    fn failed(&self, error: SessionError) -> ErrorResponse {
        match error {
            SessionError::Instance(error) => error.into(),
            SessionError::TooMany => self.limited("sessions", SESSIONS_MAX),
            SessionError::Unknown | SessionError::Exists => ErrorResponse::new(StatusCode::CONFLICT, error.to_string()),
        }
    }

    pub(super) fn limited(&self, what: &str, limit: usize) -> ErrorResponse {
        ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, limited(&self.http.counters, what, limit).message())
    }
}

pub(super) fn no_such_instance(name: &NacosName, stated: &NacosInstance) -> ErrorResponse {
    let (service, address, cluster) = (name.with_group(), stated.address(), stated.cluster());
    ErrorResponse::not_found(format!("{service:?} has no instance at {address} in the cluster {cluster:?}"))
}

pub(super) fn stated_span(stated: &NacosInstance, key: &str) -> Option<Duration> {
    let (_, value) = stated.metadata_entries().find(|(name, _)| *name == key)?;
    value.trim().parse::<u32>().ok().filter(|millis| *millis > 0).map(|millis| Duration::from_millis(millis.into()))
}

/// A heartbeat names only its instance, so the session follows from that.
fn session_of(name: &NacosName, stated: &NacosInstance) -> SessionId {
    xxhash_rust::xxh3::xxh3_64(stated.id(name).as_str().as_bytes()).cast_signed()
}

/// The weight and the maintenance are those of an operator, so they survive the next registration, as in Nacos.
fn changes(
    instance: &Instance,
    stated: &NacosInstance,
    update: &InstanceUpdate,
) -> Result<Vec<InstanceChange>, ErrorResponse> {
    // A client may send back what an agent has added to the metadata.
    let added_weight = operator_weight(instance).map(|weight| weight.to_string());
    let is_added = |key: &str, value| key.starts_with("tidings-") || (key == WEIGHT && Some(value) == added_weight);
    let entries = stated.metadata_entries().filter(|(key, value)| !is_added(key, value.clone()));
    let mut edit = InstanceEdit {
        meta: entries.map(|(key, value)| (key.into(), value.into())).collect(),
        ..InstanceEdit::default()
    };
    let mut changes = Vec::new();
    if let Some(weight) = update.weight {
        changes.push(FieldChange::WeightField(whole_weight(weight)?).into());
        if weight.fract() != 0.0 || instance.meta.contains_key(Instance::FRACTIONAL_WEIGHT) {
            edit.meta.push((Instance::FRACTIONAL_WEIGHT.into(), weight.to_string().into()));
        }
    }
    if let Some(enabled) = update.enabled {
        changes.push(FieldChange::Maintenance((!enabled).then(|| Maintenance::new(DISABLED).into())).into());
    }
    // Only the edit needs the holder. It comes first, so that a request without the holder changes nothing.
    let edit = (edit != InstanceEdit::default()).then_some(InstanceChange::Edit(edit));
    Ok(edit.into_iter().chain(changes).collect())
}
