//! Finds the instances of one service, and picks among them.

use std::sync::{Arc, Mutex};

use bytes::Bytes;
use tidings::blocking::AsyncSource;
use tidings::select::shard::owner_of;
use tidings::select::{Candidate, Pick};
use tidings::{Call, Outcome, Registry, Service, ServiceClient, ServiceWatch};

use crate::arguments::{Arguments, FromValue};
use crate::member::task_of;
use crate::object::{Methods, no_method};
use crate::process::lock;
use crate::stream::stream;
use crate::{Error, ErrorKind, Object, Value, exchange, records};

struct ServiceHandle {
    registry: Registry,
    name: String,
    client: ServiceClient,
    /// The result of the last lookup, and a number that changes with it.
    looked_up: Mutex<(Option<Arc<Service>>, u32)>,
}

/// Gives the service at once, and then after each change.
struct Snapshots {
    watch: ServiceWatch,
    has_begun: bool,
}

struct OpenPick {
    candidate: Arc<Candidate>,
    /// `None` once its outcome is reported.
    pick: Mutex<Option<Pick>>,
}

pub(crate) fn open(registry: Registry, name: String) -> Object {
    Object::new(ServiceHandle { client: registry.service(&name), registry, name, looked_up: Mutex::default() })
}

pub(crate) fn read_call(arguments: &mut Arguments) -> Result<Call, Error> {
    Ok(arguments.take::<Option<Bytes>>("key")?.map_or_else(Call::new, |key| Call::by_key(&key)))
}

fn healthy(service: Arc<Service>) -> Value {
    Value::list(service.healthy().iter().map(records::instance))
}

impl ServiceHandle {
    /// A number and the healthy instances; nothing if the caller has those of this number already.
    fn lookup(&self, known: Option<u32>) -> Result<Value, Error> {
        let service = self.registry.lookup(&self.name)?;
        let (last, number) = &mut *lock(&self.looked_up);
        if !last.as_ref().is_some_and(|last| Arc::ptr_eq(last, &service)) {
            (*last, *number) = (Some(Arc::clone(&service)), number.wrapping_add(1));
        }
        Ok((known != Some(*number)).then(|| Value::list([(*number).into(), healthy(service)])).into())
    }
}

impl Methods for ServiceHandle {
    fn call(&self, method: &str, arguments: &mut Arguments) -> Result<Value, Error> {
        Ok(match method {
            "lookup" => self.lookup(arguments.take("known")?)?,
            "discover" => {
                let (name, timeout) = (self.name.clone(), arguments.take("timeout")?);
                task_of(&self.registry, async move |registry| Ok(healthy(registry.discover(&name, timeout).await?)))
            }
            "watch" => stream(Snapshots { watch: self.registry.watch(&self.name), has_begun: false }, healthy).into(),
            "owner" => {
                let key: Bytes = arguments.take("key")?;
                let service = self.registry.lookup(&self.name)?;
                let nobody = || ErrorKind::NoInstance.with(format_args!("no instance of {:?} owns keys", self.name));
                records::instance(owner_of(&service, &key).ok_or_else(nobody)?)
            }
            "pick" => {
                let pick = self.client.pick_for(&read_call(arguments)?)?;
                let address = pick.address().to_string();
                let open = OpenPick { candidate: Arc::clone(pick.candidate()), pick: Mutex::new(Some(pick)) };
                Value::List(vec![address.into(), Object::new(open).into()])
            }
            "exchange" => exchange::begin(self.client.clone(), arguments)?,
            _ => return Err(no_method(method)),
        })
    }
}

impl AsyncSource for Snapshots {
    type Item = Arc<Service>;

    async fn next_item(&mut self) -> Option<Arc<Service>> {
        if std::mem::replace(&mut self.has_begun, true) {
            self.watch.changed().await.ok()?;
        }
        Some(Arc::clone(self.watch.current()))
    }
}

impl Methods for OpenPick {
    fn call(&self, method: &str, arguments: &mut Arguments) -> Result<Value, Error> {
        match method {
            "instance" => return Ok(records::instance(self.candidate.offered())),
            "finish" => {
                let outcome = arguments.take("outcome")?;
                lock(&self.pick).take().into_iter().for_each(|pick| pick.finish(outcome));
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
