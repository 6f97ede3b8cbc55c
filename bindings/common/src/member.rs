//! Starts a member, and has its methods.

use std::future::Future;
use std::sync::{Arc, Mutex};

use tidings::blocking::AsyncSource;
use tidings::internal::LoopProbe;
use tidings::registry::{EventStream, Status};
use tidings::{Builder, Member, Registry};
use tokio::sync::{mpsc, watch};

use crate::arguments::{Arguments, Entries};
use crate::choice::ChosenClients;
use crate::object::Methods;
use crate::process::lock;
use crate::settings::{Variables, for_worker, variables_of};
use crate::stream::stream;
use crate::{Error, Object, Task, Value, messaging, pass_through, records, registration, server, service};

struct RunningMember {
    registry: Registry,
    given: Variables,
    /// The interpreter's own copy of the environment, if it has one.
    environment: Variables,
    clients: ChosenClients,
    is_passing_through: bool,
    /// The watchdog's probes, until a task takes them to the event loop.
    probes: Mutex<Option<mpsc::UnboundedReceiver<LoopProbe>>>,
    /// Whether the program has found a stall by other means. The probes then get no answer.
    is_stalled: watch::Sender<bool>,
}

struct MemberEvents(EventStream);

pub(crate) fn start(arguments: &mut Arguments) -> Result<Task, Error> {
    let mut given = variables_of(arguments.take("settings")?, &arguments.take::<String>("the unit of times")?)?;
    let mut environment = Variables::from_iter(arguments.take::<Entries<_>>("the environment")?.0);
    let is_passing_through = pass_through::isolate(&mut given, &mut environment)?;
    let (give, probes) = mpsc::unbounded_channel();
    // Sending fails once the loop has ended, which ends the watchdog.
    let builder = Builder::from_env_copy(&environment, &given)?.watch_event_loop(move |probe| drop(give.send(probe)));
    let builder = builder.watchdog(arguments.take("has_event_loop")?);
    Ok(Task::new(async move {
        let registry = builder.start().await?;
        Ok(Object::new(RunningMember {
            registry,
            given,
            environment,
            clients: ChosenClients::default(),
            is_passing_through,
            probes: Mutex::new(Some(probes)),
            is_stalled: watch::Sender::new(false),
        }))
    }))
}

/// A task that has its own handle to the member.
pub(crate) fn task_of<F, T>(registry: &Registry, work: impl FnOnce(Registry) -> F) -> Value
where
    F: Future<Output = Result<T, Error>> + Send + 'static,
    T: Into<Value>,
{
    Task::new(work(registry.clone())).into()
}

impl RunningMember {
    /// The loop that polls this task is watched. The task ends with the member.
    fn watch_loop(&self) -> Task {
        let probes = lock(&self.probes).take();
        let mut is_stalled = self.is_stalled.subscribe();
        Task::new(async move {
            let Some(mut probes) = probes else { return Ok(()) };
            while let Some(probe) = probes.recv().await {
                // This fails only if the member is gone.
                let _ = is_stalled.wait_for(|is| !is).await;
                probe.answer();
            }
            Ok(())
        })
    }
}

impl Methods for RunningMember {
    fn call(&self, method: &str, arguments: &mut Arguments) -> Result<Value, Error> {
        let registry = &self.registry;
        Ok(match method {
            "name" => registry.name().into(),
            "address" => registry.peer().addr.to_string().into(),
            "is_running" => (!matches!(registry.status(), Status::Stopped(_))).into(),
            "members" => Value::list(registry.members().iter().map(|member| records::member(member))),
            "events" => stream(MemberEvents(registry.events()), records::event).into(),
            "worker_variables" => Value::map(for_worker(registry, &self.given, &self.environment)),
            "watch_loop" => self.watch_loop().into(),
            "set_stalled" => self.is_stalled.send_replace(arguments.take("is_stalled")?).into(),
            "register" => registration::register(registry, arguments)?,
            "server" => server::open(registry).into(),
            "service" => service::open(registry, &self.clients, self.is_passing_through, arguments)?.into(),
            "metrics" => task_of(registry, async |registry| Ok(registry.metrics().await?)),
            "drain" => {
                registry.begin_drain(arguments.take("timeout")?)?;
                task_of(registry, until_drained)
            }
            "drained" => task_of(registry, until_drained),
            "leave" => task_of(registry, async |registry| Ok(registry.leave().await?)),
            _ => return messaging::call(registry, method, arguments),
        })
    }
}

async fn until_drained(registry: Registry) -> Result<(), Error> {
    registry.gate().closed().await;
    Ok(())
}

impl AsyncSource for MemberEvents {
    type Item = (&'static str, Option<Arc<Member>>);

    async fn next_item(&mut self) -> Option<Self::Item> {
        loop {
            if let Some(event) = records::kind_of(self.0.next().await?) {
                return Some(event);
            }
        }
    }
}
