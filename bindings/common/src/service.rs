//! Finds the instances of one service, and picks among them.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use tidings::blocking::AsyncSource;
use tidings::internal::KeyOwners;
use tidings::registry::{LookupScope, ServiceInstance};
use tidings::select::shard::Replicas;
use tidings::select::{Candidate, Pick};
use tidings::{Call, Outcome, Registry, Service, ServiceClient, ServiceWatch};
use tokio::time::{Instant, timeout_at};

use crate::arguments::{Arguments, FromValue};
use crate::choice::{ChosenClients, InstanceChoice, read_failover};
use crate::member::task_of;
use crate::object::{Methods, no_method};
use crate::process::{Process, lock};
use crate::stream::stream;
use crate::{Error, ErrorKind, Object, Task, Value, exchange, records};

struct ServiceHandle {
    registry: Registry,
    name: String,
    client: ServiceClient,
    /// Whether a call with a key may go only to its owner.
    needs_owner: bool,
    /// Mocks then stand in for the instances, so there are none to wait for.
    is_passing_through: bool,
    /// The result of the last lookup, and a number that changes with it.
    looked_up: Mutex<(Option<Arc<Service>>, u32)>,
}

/// Gives the service at once, and then after each change.
struct Snapshots {
    watch: ServiceWatch,
    client: ServiceClient,
    has_begun: bool,
}

struct OpenPick {
    candidate: Arc<Candidate>,
    /// `None` once its outcome is reported.
    pick: Mutex<Option<Pick>>,
}

pub(crate) fn open(
    registry: &Registry,
    clients: &ChosenClients,
    is_passing_through: bool,
    arguments: &mut Arguments,
) -> Result<Object, Error> {
    let name: String = arguments.take("service")?;
    let namespace: Option<String> = arguments.take("namespace")?;
    let group: Option<String> = arguments.take("group")?;
    let registry = registry.scoped(LookupScope::of(namespace.as_deref(), group.as_deref()));
    let client = clients.of(&registry, (name.clone(), namespace, group), InstanceChoice::read(arguments)?)?;
    let client = client.with_failover(read_failover(arguments)?).map_err(|error| ErrorKind::Invalid.with(error))?;
    let needs_owner = arguments.take::<Option<_>>("only_owner")?.unwrap_or(false);
    let looked_up = Mutex::default();
    Ok(Object::new(ServiceHandle { registry, name, client, needs_owner, is_passing_through, looked_up }))
}

/// The healthy instances that the caller has chosen.
fn chosen<'a>(service: &'a Service, client: &ServiceClient) -> impl Iterator<Item = &'a ServiceInstance> {
    service.healthy().iter().filter(|one| client.picker().selector().mismatch(one).is_none())
}

fn listed(service: &Service, client: &ServiceClient) -> Value {
    Value::list(chosen(service, client).map(records::instance))
}

/// Fails with the picker's reason if the caller has chosen none of the healthy instances.
fn require_chosen(service: &Service, client: &ServiceClient) -> Result<(), Error> {
    if chosen(service, client).next().is_some() {
        return Ok(());
    }
    client.picker().candidates()?;
    Err(ErrorKind::NoInstance.with(format_args!("no chosen instance of {:?} is healthy", service.name())))
}

impl ServiceHandle {
    fn read_call(&self, arguments: &mut Arguments) -> Result<Call, Error> {
        let with_key = if self.needs_owner { Call::to_owner } else { Call::by_key };
        Ok(arguments.take::<Option<Bytes>>("key")?.map_or_else(Call::new, |key| with_key(&key)))
    }

    fn replicas(&self, arguments: &mut Arguments) -> Result<Replicas, Error> {
        let key: Bytes = arguments.take("key")?;
        let service = self.registry.scoped(LookupScope::all()).lookup(&self.name)?;
        let found = KeyOwners::of(&service, self.client.picker().selector()).replicas(&key)?;
        let nobody = || ErrorKind::NoInstance.with(format_args!("no instance of {:?} owns keys", self.name));
        found.filter(|found| !found.holders[0].is_out_of_reach()).ok_or_else(nobody)
    }

    /// A number and the healthy instances; nothing if the caller has those of this number already.
    fn lookup(&self, known: Option<u32>) -> Result<Value, Error> {
        let service = self.registry.lookup(&self.name)?;
        let (last, number) = &mut *lock(&self.looked_up);
        if !last.as_ref().is_some_and(|last| Arc::ptr_eq(last, &service)) {
            require_chosen(&service, &self.client)?;
            (*last, *number) = (Some(Arc::clone(&service)), number.wrapping_add(1));
        }
        Ok((known != Some(*number)).then(|| Value::list([(*number).into(), listed(&service, &self.client)])).into())
    }

    fn discover(&self, timeout: Duration) -> Value {
        if self.is_passing_through {
            let known = listed(self.registry.watch(&self.name).current(), &self.client);
            return Task::new(async { Ok(known) }).into();
        }
        let name = self.name.clone();
        let client = self.client.clone();
        task_of(&self.registry, async move |registry| {
            let deadline = Instant::now() + timeout;
            let mut watch = registry.watch(&name);
            loop {
                let service = registry.discover(&name, deadline.duration_since(Instant::now())).await?;
                let Err(none_chosen) = require_chosen(&service, &client) else { return Ok(listed(&service, &client)) };
                let change = async { timeout_at(deadline, watch.changed()).await };
                Process::current().timers()?.around(change).await.map_err(|_| none_chosen)??;
            }
        })
    }
}

impl Methods for ServiceHandle {
    fn call(&self, method: &str, arguments: &mut Arguments) -> Result<Value, Error> {
        Ok(match method {
            "lookup" => self.lookup(arguments.take("known")?)?,
            "discover" => self.discover(arguments.take("timeout")?),
            "watch" => {
                let watch = self.registry.watch(&self.name);
                stream(Snapshots { watch, client: self.client.clone(), has_begun: false }, |instances| instances).into()
            }
            "owner" => records::instance(&self.replicas(arguments)?.holders[0]),
            "replicas" => records::replicas(&self.replicas(arguments)?),
            "pick" => {
                let pick = self.client.pick_for(&self.read_call(arguments)?)?;
                let address = pick.address().to_string();
                let open = OpenPick { candidate: Arc::clone(pick.candidate()), pick: Mutex::new(Some(pick)) };
                Value::List(vec![address.into(), Object::new(open).into()])
            }
            "exchange" => {
                let is_repeatable = arguments.take("idempotent")?;
                let call = self.read_call(arguments)?;
                exchange::begin(self.client.clone(), if is_repeatable { call.idempotent() } else { call })?
            }
            _ => return Err(no_method(method)),
        })
    }
}

impl AsyncSource for Snapshots {
    type Item = Value;

    async fn next_item(&mut self) -> Option<Value> {
        if std::mem::replace(&mut self.has_begun, true) {
            self.watch.changed().await.ok()?;
        }
        Some(listed(self.watch.current(), &self.client))
    }
}

impl Methods for OpenPick {
    fn call(&self, method: &str, arguments: &mut Arguments) -> Result<Value, Error> {
        match method {
            "instance" => return Ok(records::instance(self.candidate.offered())),
            "finish" => {
                let told: Value = arguments.take("outcome")?;
                let is_status = matches!(told, Value::Number(_));
                let outcome = Outcome::from_value(told, "outcome")?;
                if let Some(pick) = lock(&self.pick).take() {
                    if is_status && outcome != Outcome::Succeeded {
                        self.candidate.note_failure(tidings::internal::FailureKind::Status5xx);
                    }
                    pick.finish(outcome);
                }
            }
            "cancel" => *lock(&self.pick) = None,
            _ => return Err(no_method(method)),
        }
        Ok(Value::Null)
    }
}

/// A word, or the status of an HTTP response.
impl FromValue for Outcome {
    fn from_value(value: Value, name: &str) -> Result<Self, Error> {
        if matches!(value, Value::Number(_)) {
            return u16::from_value(value, name).map(Self::of_status);
        }
        match &*String::from_value(value, name)? {
            "succeeded" => Ok(Self::Succeeded),
            "failed" => Ok(Self::Failed),
            "turned_away" => Ok(Self::TurnedAway),
            "refused" => Ok(Self::Refused),
            other => Err(ErrorKind::Invalid.with(format_args!(
                "{name} must be succeeded, failed, turned_away, refused or an HTTP status, not {other:?}"
            ))),
        }
    }
}
