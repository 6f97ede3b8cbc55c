//! A request that changes the instance with an id, or all instances at an address, at whichever members have them.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::{Stream, StreamExt as _};
use hyper::Method;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tidings_core::records::{Endpoint, Host, Instance};
use tidings_core::spelling;

use super::Screen;
use super::answer::Answer;
use super::http::{AgentClient, member_query, percent_encoded};
use crate::exit::{CliFailure, Exit};
use crate::output::table::printable;
use tidings_agent_runtime::v2::{DoneJson, InstanceJson, InstancesJson, RegistrationsJson};

/// Extra time to wait while the agent asks the owner of an instance.
const OWNER_TIMEOUT: Duration = Duration::from_secs(6);

/// The most instances at one address that are changed at the same time. An owner serves only 32 at once.
const CHANGES_AT_ONCE: usize = 16;

pub(super) const DRAIN_ROUTE: &str = "/drain";
pub(super) const MAINTENANCE_ROUTE: &str = "/maintenance";

#[derive(Clone)]
pub(super) struct InstanceRequest<'a> {
    pub(super) method: Method,
    /// An id; for [`change`](Self::change) also an address.
    pub(super) target: &'a str,
    pub(super) member: Option<&'a str>,
    /// What follows the id in the path.
    pub(super) route: &'static str,
    pub(super) body: Option<&'a Value>,
    pub(super) patience: Duration,
}

impl InstanceRequest<'_> {
    /// Changes the instance with the id, and returns the answer.
    pub(super) async fn send<T: DeserializeOwned>(&self, api: &AgentClient) -> Result<T, CliFailure> {
        match self.send_by_id(api).await {
            Err(failure) if failure.exit == Exit::NotFound && self.target.parse::<SocketAddr>().is_ok() => {
                let next = "this command takes only an id, and tidings drain also an address";
                Err(CliFailure::new(Exit::NotFound, format!("{failure}; {next}")))
            }
            Err(failure) => Err(self.with_advice(api, failure).await),
            answer => answer,
        }
    }

    /// Changes the instance with the id, and shows its `line`. If none has that id, the target may be an address.
    /// Returns the answer for each changed instance.
    pub(super) async fn change<T: DeserializeOwned>(
        &self,
        api: &AgentClient,
        screen: &Screen<'_>,
        line: impl FnOnce(&T) -> String,
    ) -> Result<Vec<Value>, CliFailure> {
        let failure = match self.send_by_id::<Answer<T>>(api).await {
            Ok(answer) => return show_result(&answer, &line(&answer), screen).await.map(|()| vec![answer.json]),
            Err(failure) => failure,
        };
        let address = self.target.parse::<Endpoint>().ok().filter(|_| failure.exit == Exit::NotFound);
        let Some(address) = address else { return Err(self.with_advice(api, failure).await) };
        let instances = self.instances_at(api, &address).await?;
        if !instances.is_empty() {
            return self.change_all(api, screen, &instances).await;
        }
        let wanted = format!("instance with the id or the address {:?}", self.target);
        let text = match self.member {
            Some(member) => format!("{member} is no member, or has no {wanted}; try it without --member"),
            None => format!("no member has an {wanted}"),
        };
        Err(self.with_advice(api, CliFailure::new(Exit::NotFound, text)).await)
    }

    /// Without `--member`, the agent's own instance is meant, or else the only one with this id. The first request has
    /// no parameter, because only then the answer has the whole registration, with its checks.
    async fn send_by_id<T: DeserializeOwned>(&self, api: &AgentClient) -> Result<T, CliFailure> {
        match self.send_to(api, self.member).await {
            Err(failure) if failure.exit == Exit::NotFound && self.member.is_none() => {}
            answer => return answer,
        }
        self.send_to(api, Some("*")).await.map_err(|failure| match failure.exit {
            Exit::NotFound => CliFailure::new(Exit::NotFound, format!("no member has an instance {:?}", self.target)),
            _ => failure,
        })
    }

    async fn send_to<T: DeserializeOwned>(&self, api: &AgentClient, member: Option<&str>) -> Result<T, CliFailure> {
        let path = format!("/v2/registrations/{}{}{}", percent_encoded(self.target), self.route, member_query(member));
        let patience = self.patience + member.map_or(Duration::ZERO, |_| OWNER_TIMEOUT);
        api.send(self.method.clone(), &path, self.body, patience).await
    }

    /// Says how to find the right id, if no member has this one.
    async fn with_advice(&self, api: &AgentClient, failure: CliFailure) -> CliFailure {
        if failure.exit != Exit::NotFound || self.member.is_some() {
            return failure;
        }
        let is_host = self.target.parse::<IpAddr>().is_ok();
        let next = match similar_id(api, self.target).await {
            Some(meant) => format!("did you mean {meant}?"),
            None if is_host && self.route == MAINTENANCE_ROUTE => {
                "an address must be HOST:PORT; for a whole machine, run tidings maint there without an instance"
                    .to_owned()
            }
            None if is_host => "an address must be HOST:PORT".to_owned(),
            None => "tidings get SERVICE lists the ids".to_owned(),
        };
        CliFailure::new(Exit::NotFound, format!("{failure}; {next}"))
    }

    /// The instances of all services that have this address, or its host and its port as a named one.
    async fn instances_at(&self, api: &AgentClient, address: &Endpoint) -> Result<Vec<InstanceJson>, CliFailure> {
        let filter = percent_encoded(&format!("host == {}", json!(address.host.to_string())));
        let member = self.member.map(|member| format!("&member={}", percent_encoded(member))).unwrap_or_default();
        let path = format!("/v2/instances?namespace=*&group=*&filter={filter}{member}");
        let mut found = api.read::<InstancesJson>(&path).await?.instances;
        found.retain(|one| has_port(&one.record, address.port));
        let is_loopback = match &address.host {
            Host::Ip(ip) => ip.is_loopback(),
            Host::Name(name) => &**name == "localhost",
        };
        match found.iter().find(|one| is_loopback && one.member_id != found[0].member_id) {
            Some(other) => {
                let (first, second) = (&found[0].member, &other.member);
                let text = format!(
                    "{address} is another process on each machine, and {first} and {second} both have instances \
                     there; name one member with --member"
                );
                Err(CliFailure::new(Exit::Refused, text))
            }
            None => Ok(found),
        }
    }

    /// Tries every instance, even if one fails, and shows what was done.
    pub(super) async fn change_all(
        &self,
        api: &AgentClient,
        screen: &Screen<'_>,
        all: &[InstanceJson],
    ) -> Result<Vec<Value>, CliFailure> {
        if self.route == DRAIN_ROUTE && all.len() > CHANGES_AT_ONCE {
            self.take_out_of_service(api, all).await;
        }
        let (mut changed, mut failed, mut first_failure) = (Vec::new(), Vec::new(), None);
        let mut results = self.send_to_each(api, all).zip(futures_util::stream::iter(all));
        while let Some((result, one)) = results.next().await {
            let (id, member) = (one.record.id.as_str(), &one.member);
            let line = match result {
                Ok(answer) => {
                    changed.push(answer.json.clone());
                    answer.done.clone()
                }
                Err(failure) => {
                    failed.push(json!({ "instance": id, "member": member, "error": failure.to_string() }));
                    let line = format!("instance {id:?} of {member} has failed: {failure}");
                    first_failure.get_or_insert(failure);
                    line
                }
            };
            if screen.is_table() {
                screen.line(printable(&line)).await;
            }
        }
        let done = format!("changed {} of {} instances at {}", changed.len(), all.len(), self.target);
        if !screen.is_table() {
            let whole = json!({ "done": done, "instances": changed, "failed": failed });
            screen.show_data(&whole, &[changed.clone(), failed].concat()).await?;
        }
        first_failure.map_or(Ok(changed), |failure| Err(CliFailure::new(failure.exit, format!("{done}: {failure}"))))
    }

    /// Drains take turns, and instances must get no calls while they wait. If this fails, the drain says why.
    async fn take_out_of_service(&self, api: &AgentClient, all: &[InstanceJson]) {
        let reason = json!({ "reason": "its process is being drained" });
        let (method, route, body, patience) = (Method::PUT, MAINTENANCE_ROUTE, Some(&reason), Duration::ZERO);
        InstanceRequest { method, route, body, patience, ..*self }.send_to_each(api, all).count().await;
    }

    /// The results, in the order of the instances.
    fn send_to_each(
        &self,
        api: &AgentClient,
        all: &[InstanceJson],
    ) -> impl Stream<Item = Result<Answer<DoneJson>, CliFailure>> {
        let change = move |one| self.send_to_owner(api, one);
        futures_util::stream::iter(all).map(change).buffered(CHANGES_AT_ONCE)
    }

    async fn send_to_owner(&self, api: &AgentClient, one: &InstanceJson) -> Result<Answer<DoneJson>, CliFailure> {
        if let Some(origin) = &one.origin {
            return Err(CliFailure::new(
                Exit::Refused,
                format!("it is imported from {}; change it there", origin.source),
            ));
        }
        InstanceRequest { target: one.record.id.as_str(), ..self.clone() }.send_to(api, Some(&one.member_id)).await
    }
}

/// Shows `line` in a table format, and otherwise the answer.
pub(super) async fn show_result<T>(answer: &Answer<T>, line: &str, screen: &Screen<'_>) -> Result<(), CliFailure> {
    screen.result(line, &answer.json).await
}

/// Port 0 means that an instance has none.
pub(super) fn has_port(instance: &Instance, port: u16) -> bool {
    port != 0 && (instance.address.port == port || instance.ports.values().any(|named| *named == port))
}

/// The known id that an unknown one probably means. Those of the agent come first.
async fn similar_id(api: &AgentClient, id: &str) -> Option<String> {
    let nearest = |records: Vec<&Instance>| {
        let others = records.into_iter().map(|record| record.id.as_str()).filter(|known| *known != id);
        spelling::nearest(id, others).map(str::to_owned)
    };
    let own = api.read::<RegistrationsJson>("/v2/registrations").await.map(|own| own.registrations).unwrap_or_default();
    if let Some(meant) = nearest(own.iter().map(|one| &*one.record).collect()) {
        return Some(meant);
    }
    let all: InstancesJson = api.read("/v2/instances?namespace=*").await.ok()?;
    nearest(all.instances.iter().map(|one| &*one.record).collect())
}
