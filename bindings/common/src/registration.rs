//! Registers an instance, changes it, and takes its health checks to the language.

use std::sync::{Arc, Mutex};

use tidings::blocking::AsyncSource;
use tidings::registry::IntoEndpoint;
use tidings::{HealthCheck, Instance, InstanceStatus, Registration, Registry};
use tokio::sync::{RwLock, mpsc, oneshot};

use crate::arguments::{Arguments, Entries, FromValue};
use crate::member::task_of;
use crate::object::{Methods, no_method};
use crate::process::lock;
use crate::stream::stream;
use crate::{Error, ErrorKind, Object, Task, Value};

const FIELDS: &str = "id, host, port, status, weight, version, tags, meta, ports, namespace, group, zone and protocol";

/// Changes one field of an instance.
type Change = Box<dyn FnOnce(&mut Instance) + Send>;

/// Takes the result of one run of a check.
type CheckResult = oneshot::Sender<Result<(), String>>;

/// `None` once the instance is withdrawn.
struct Guard(RwLock<Option<Registration>>);

struct RegisteredInstance {
    id: String,
    guard: Arc<Guard>,
}

/// The runs of a check that the member asks for. They end with the check.
struct CheckRuns(mpsc::Receiver<CheckResult>);

struct CheckRun(Mutex<Option<CheckResult>>);

pub(crate) fn register(registry: &Registry, arguments: &mut Arguments) -> Result<Value, Error> {
    let mut instance = Instance::on_port(arguments.take::<String>("service")?, arguments.take("port")?)?;
    read_changes(arguments)?(&mut instance);
    // A package gives it for a server, unless the user has stated a host.
    let listens_on = arguments.take("the host of the server")?;
    Ok(task_of(registry, async |registry| {
        let registration = match listens_on {
            Some(host) => {
                instance.address.host = host;
                registry.seam().register_listening(instance).await?
            }
            None => registry.register(instance).await?,
        };
        let id = registration.id().to_string();
        Ok(Object::new(RegisteredInstance { id, guard: Arc::new(Guard(RwLock::new(Some(registration)))) }))
    }))
}

fn read_changes(arguments: &mut Arguments) -> Result<Change, Error> {
    let fields = arguments.take::<Entries<Value>>("the fields")?.0.into_iter();
    let changes = fields.map(|(name, value)| read_change(&name, value)).collect::<Result<Vec<_>, _>>()?;
    Ok(Box::new(|instance| changes.into_iter().for_each(|change| change(instance))))
}

fn read_change(name: &str, value: Value) -> Result<Change, Error> {
    fn set<T: FromValue + Send + 'static>(
        name: &str,
        value: Value,
        set: fn(&mut Instance, T),
    ) -> Result<Change, Error> {
        let value = T::from_value(value, name)?;
        Ok(Box::new(move |instance| set(instance, value)))
    }
    match name {
        "id" => set(name, value, |instance, id: String| instance.id = id.as_str().into()),
        "host" => set(name, value, |instance, host| instance.address.host = host),
        "port" => set(name, value, |instance, port| instance.address.port = port),
        "status" => set(name, value, |instance, status| instance.status = status),
        "weight" => set(name, value, |instance, weight| instance.weight = weight),
        "version" => set(name, value, |instance, version| instance.version = version),
        "tags" => set(name, value, |instance, tags: Vec<_>| instance.tags = tags.into_iter().collect()),
        "meta" => set(name, value, |instance, meta: Entries<_>| instance.meta = with_shared_keys(meta).collect()),
        "ports" => set(name, value, |instance, ports: Entries<_>| instance.ports = with_shared_keys(ports).collect()),
        "namespace" => set(name, value, |instance, namespace| instance.namespace = namespace),
        "group" => set(name, value, |instance, group| instance.group = group),
        "zone" => set(name, value, |instance, zone| instance.zone = zone),
        "protocol" => set(name, value, |instance, protocol| instance.protocol = protocol),
        _ => Err(ErrorKind::Type.with(format_args!("an instance has no field {name:?}; it has {FIELDS}"))),
    }
}

fn with_shared_keys<T>(entries: Entries<T>) -> impl Iterator<Item = (Arc<str>, T)> {
    entries.0.into_iter().map(|(key, value)| (key.into(), value))
}

impl FromValue for tidings::Host {
    fn from_value(value: Value, name: &str) -> Result<Self, Error> {
        let host = String::from_value(value, name)?;
        let address =
            if host.parse::<std::net::Ipv6Addr>().is_ok() { format!("[{host}]:1") } else { format!("{host}:1") };
        let invalid = |_| ErrorKind::Invalid.with(format_args!("{name} must be an IP address or a name, not {host:?}"));
        Ok(IntoEndpoint::into_endpoint(address).map_err(invalid)?.host)
    }
}

impl FromValue for InstanceStatus {
    fn from_value(value: Value, name: &str) -> Result<Self, Error> {
        let word = String::from_value(value, name)?;
        let all = [
            Self::Starting,
            Self::Passing,
            Self::Warning,
            Self::Critical,
            Self::Draining,
            Self::Maintenance("".into()),
        ];
        let words = all.each_ref().map(Self::as_str).join(", ");
        let found = all.into_iter().find(|status| status.as_str() == word);
        found.ok_or_else(|| ErrorKind::Invalid.with(format_args!("{name} must be one of {words}, not {word:?}")))
    }
}

fn withdrawn() -> Error {
    ErrorKind::Refused.with("the instance is withdrawn; register it again")
}

/// A garbage collector must not withdraw an instance.
impl Drop for Guard {
    fn drop(&mut self) {
        self.0.get_mut().take().into_iter().for_each(Registration::keep);
    }
}

impl RegisteredInstance {
    fn set_check(&self, arguments: &mut Arguments) -> Result<Object, Error> {
        let (ask, runs) = mpsc::channel(1);
        let check = HealthCheck::new(move || run_check(ask.clone()));
        let check = arguments.take::<Option<_>>("every")?.into_iter().fold(check, HealthCheck::every);
        let check = arguments.take::<Option<_>>("timeout")?.into_iter().fold(check, HealthCheck::timeout);
        self.guard.0.try_read().map_err(|_| withdrawn())?.as_ref().ok_or_else(withdrawn)?.set_check(check)?;
        Ok(stream(CheckRuns(runs), |result| Object::new(CheckRun(Mutex::new(Some(result)))).into()))
    }
}

impl Methods for RegisteredInstance {
    fn call(&self, method: &str, arguments: &mut Arguments) -> Result<Value, Error> {
        let guard = Arc::clone(&self.guard);
        let task = match method {
            "id" => return Ok(self.id.as_str().into()),
            "is_address_shared" => {
                let registration = self.guard.0.try_read();
                return Ok(registration.is_ok_and(|one| one.iter().any(Registration::is_address_shared)).into());
            }
            "set_check" => return self.set_check(arguments).map(Value::from),
            "update" => {
                let change = read_changes(arguments)?;
                Task::new(async move { Ok(guard.0.read().await.as_ref().ok_or_else(withdrawn)?.update(change).await?) })
            }
            "drain" => {
                let timeout = arguments.take("timeout")?;
                Task::new(async move {
                    guard.0.read().await.as_ref().ok_or_else(withdrawn)?.drain(timeout).await?;
                    Ok(())
                })
            }
            "withdraw" => Task::new(async move {
                let Some(registration) = guard.0.write().await.take() else { return Ok(()) };
                match registration.withdraw().await.map_err(Error::from) {
                    Err(error) if error.kind != ErrorKind::Stopped => Err(error),
                    // A member that has stopped has no instance.
                    _ => Ok(()),
                }
            }),
            _ => return Err(no_method(method)),
        };
        Ok(task.into())
    }
}

async fn run_check(ask: mpsc::Sender<CheckResult>) -> Result<(), String> {
    let (run, result) = oneshot::channel();
    // If sending fails, the run is dropped, and the next line says so.
    let _ = ask.send(run).await;
    result.await.unwrap_or_else(|_| Err("its thread or its event loop has ended".to_owned()))
}

impl AsyncSource for CheckRuns {
    type Item = CheckResult;

    async fn next_item(&mut self) -> Option<CheckResult> {
        loop {
            // A run that has timed out while it waited is not made.
            if let Some(run) = Some(self.0.recv().await?).filter(|run| !run.is_closed()) {
                return Some(run);
            }
        }
    }
}

impl Methods for CheckRun {
    fn call(&self, method: &str, arguments: &mut Arguments) -> Result<Value, Error> {
        if method != "finish" {
            return Err(no_method(method));
        }
        let failure: Option<String> = arguments.take("failure")?;
        // Sending fails if the run has timed out.
        let _ = lock(&self.0).take().map(|run| run.send(failure.map_or(Ok(()), Err)));
        Ok(Value::Null)
    }
}
