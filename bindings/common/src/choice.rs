//! What a caller chooses for a service: which instances get its calls, and how often and for how long it tries.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use semver::VersionReq;
use tidings::select::balance::BalancerName;
use tidings::select::failover::Failover;
use tidings::select::{Picker, Selector, SlowStart};
use tidings::{Call, Registry, ServiceClient};

use crate::arguments::{Arguments, Entries};
use crate::process::lock;
use crate::{Error, ErrorKind};

/// Limit on the kept clients. Beyond it they are all forgotten, and only those in use go on learning.
const CLIENTS_MAX: usize = 1_024;

/// Which instances get the calls.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) struct InstanceChoice {
    version: Option<String>,
    tags: Vec<String>,
    meta: Vec<(String, String)>,
    prefers_own_zone: bool,
    balancer: Option<String>,
    slow_start: Option<Duration>,
}

/// The name, the namespace and the group of a service.
pub(crate) type ServicePlace = (String, Option<String>, Option<String>);

/// The clients of a member. A program may name its choice anew for each call, and must not lose its ejections by that.
#[derive(Default)]
pub(crate) struct ChosenClients(Mutex<BTreeMap<(ServicePlace, InstanceChoice), ServiceClient>>);

impl ChosenClients {
    /// `registry` has the scope of `place`.
    pub(crate) fn of(
        &self,
        registry: &Registry,
        place: ServicePlace,
        choice: InstanceChoice,
    ) -> Result<ServiceClient, Error> {
        if choice == InstanceChoice::default() {
            return Ok(registry.service(&place.0));
        }
        let mut clients = lock(&self.0);
        if let Some(client) = clients.get(&(place.clone(), choice.clone())) {
            return Ok(client.clone());
        }
        if clients.len() >= CLIENTS_MAX {
            clients.clear();
        }
        let client = choice.client(registry, &place.0)?;
        clients.insert((place, choice), client.clone());
        Ok(client)
    }
}

impl InstanceChoice {
    pub(crate) fn read(arguments: &mut Arguments) -> Result<Self, Error> {
        Ok(Self {
            version: arguments.take("version")?,
            tags: arguments.take("tags")?,
            meta: arguments.take::<Entries<_>>("meta")?.0,
            prefers_own_zone: arguments.take::<Option<_>>("the preference for the own zone")?.unwrap_or(false),
            balancer: arguments.take("balancer")?,
            slow_start: positive_span(arguments, "the slow start")?,
        })
    }

    fn client(&self, registry: &Registry, service: &str) -> Result<ServiceClient, Error> {
        let mut picker = Picker::new(registry.reader(), service).with_selector(self.selector()?);
        if let Some(name) = &self.balancer {
            let name: BalancerName = name.parse().map_err(|error| ErrorKind::Invalid.with(error))?;
            picker = picker.with_balancer(name.balancer());
        }
        if let Some(window) = self.slow_start {
            picker = picker.with_slow_start(SlowStart::over(window));
        }
        let client = ServiceClient::new(picker);
        Ok(if self.prefers_own_zone { client.prefer_own_zone(registry) } else { client })
    }

    fn selector(&self) -> Result<Selector, Error> {
        let selector = self.tags.iter().fold(Selector::new(), |selector, tag| selector.tag(&**tag));
        let selector = self.meta.iter().fold(selector, |selector, (key, value)| selector.meta(&**key, &**value));
        let Some(text) = &self.version else { return Ok(selector) };
        let examples = r#""2", "=2.1.0" or ">=1.4, <3""#;
        let invalid = |_| ErrorKind::Invalid.with(format_args!("version must be like {examples}, not {text:?}"));
        Ok(selector.version(VersionReq::parse(text).map_err(invalid)?))
    }
}

pub(crate) fn read_failover(arguments: &mut Arguments) -> Result<Failover, Error> {
    let mut failover = Failover::default();
    failover.deadline = positive_span(arguments, "deadline")?;
    failover.per_try = positive_span(arguments, "the timeout of an attempt")?;
    match arguments.take::<Option<u16>>("retries")?.map(usize::from) {
        None => Ok(failover),
        Some(retries) if retries < Call::TRIES_MAX => Ok(failover.with_tries_max(retries + 1)),
        Some(retries) => {
            Err(ErrorKind::Invalid.with(format_args!("retries must be 0 to {}, not {retries}", Call::TRIES_MAX - 1)))
        }
    }
}

fn positive_span(arguments: &mut Arguments, name: &str) -> Result<Option<Duration>, Error> {
    match arguments.take(name)? {
        Some(Duration::ZERO) => Err(ErrorKind::Invalid.with(format_args!("{name} must be more than 0, or left out"))),
        span => Ok(span),
    }
}
