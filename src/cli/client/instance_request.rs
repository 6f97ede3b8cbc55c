//! A request that changes the instance with an id, or all instances at an address, at whichever members have them.

use std::time::Duration;

use futures_util::StreamExt as _;
use hyper::Method;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tidings_agent::compat;
use tidings_agent::v2::{DoneJson, InstanceJson, InstancesJson, RegistrationsJson};
use tidings_core::records::{Endpoint, Host, Instance};

use super::Screen;
use super::answer::Answer;
use super::http::{AgentClient, member_query, percent_encoded};
use crate::cli::exit::{CliFailure, Exit};
use crate::cli::output::table::printable;
use crate::cli::settings::spec;

/// Extra time to wait while the agent asks the owner of an instance.
const OWNER_TIMEOUT: Duration = Duration::from_secs(6);

/// The most instances at one address that are changed at the same time. Their drains should begin together, but each
/// takes a connection, and a process may be limited to 256 descriptors.
const CHANGES_AT_ONCE: usize = 200;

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
            Err(failure) => Err(self.with_advice(api, failure).await),
            answer => answer,
        }
    }

    /// Changes the instance with the id, and shows its `line`. If none has that id, the target may be an address.
    pub(super) async fn change<T: DeserializeOwned>(
        &self,
        api: &AgentClient,
        screen: &Screen<'_>,
        line: impl FnOnce(&T) -> String,
    ) -> Result<(), CliFailure> {
        let failure = match self.send_by_id::<Answer<T>>(api).await {
            Ok(answer) => return show_result(&answer, &line(&answer), screen).await,
            Err(failure) => failure,
        };
        let address = self.target.parse::<Endpoint>().ok().filter(|_| failure.exit == Exit::NotFound);
        let Some(address) = address else { return Err(self.with_advice(api, failure).await) };
        let instances = self.instances_at(api, &address).await?;
        match self.member {
            _ if !instances.is_empty() => self.change_all(api, screen, &instances).await,
            Some(_) => Err(failure),
            None => Err(self.with_advice(api, CliFailure::new(Exit::NotFound, no_such_address(self.target))).await),
        }
    }

    /// Without `--member`, the agent's own instance is meant, or else the only one with this id. The first request has
    /// no parameter, because older agents refuse it.
    async fn send_by_id<T: DeserializeOwned>(&self, api: &AgentClient) -> Result<T, CliFailure> {
        match self.send_to(api, self.member).await {
            Err(failure) if failure.exit == Exit::NotFound && self.member.is_none() => {}
            answer => return answer,
        }
        let id = self.target;
        let text = match self.send_to(api, Some("*")).await {
            Err(failure) if failure.exit == Exit::NotFound => format!("no member has an instance {id:?}"),
            Err(failure) if failure.to_string().contains(r#"has no parameter "member""#) => {
                format!("no instance {id:?} is registered at this agent, {TOO_OLD}")
            }
            answer => return answer,
        };
        Err(CliFailure::new(Exit::NotFound, text))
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
        let list = if failure.to_string().ends_with(TOO_OLD) { "registrations" } else { "get SERVICE" };
        let next = match similar_id(api, self.target).await {
            Some(meant) => format!("did you mean {meant}?"),
            None => format!("tidings {list} lists the ids"),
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
    async fn change_all(&self, api: &AgentClient, screen: &Screen<'_>, all: &[InstanceJson]) -> Result<(), CliFailure> {
        let change = async |one: &InstanceJson| {
            let request = InstanceRequest { target: one.record.id.as_str(), ..self.clone() };
            request.send_to::<Answer<DoneJson>>(api, Some(&one.member_id)).await
        };
        let mut results = futures_util::stream::iter(all).map(change).buffered(CHANGES_AT_ONCE);
        let (mut changed, mut first_failure) = (Vec::new(), None);
        while let Some(result) = results.next().await {
            match result {
                Ok(answer) if screen.is_table() => {
                    screen.line(printable(&answer.done)).await;
                    changed.push(answer.json);
                }
                Ok(answer) => changed.push(answer.json),
                Err(failure) => drop(first_failure.get_or_insert(failure)),
            }
        }
        let done = format!("changed {} of {} instances at {}", changed.len(), all.len(), self.target);
        if !screen.is_table() {
            screen.show_data(&json!({ "done": done, "instances": changed }), &changed).await?;
        }
        first_failure.map_or(Ok(()), |failure| Err(CliFailure::new(failure.exit, format!("{done}: {failure}"))))
    }
}

/// Shows `line` in a table format, and otherwise the answer.
pub(super) async fn show_result<T>(answer: &Answer<T>, line: &str, screen: &Screen<'_>) -> Result<(), CliFailure> {
    screen.result(line, &compat::json::add_to_answer(answer.json.clone())).await
}

/// The end of the error from an agent of 0.1.1.
const TOO_OLD: &str = "which is too old to ask others";

fn no_such_address(address: &str) -> String {
    format!("no member has an instance with the id or the address {address:?}")
}

/// Port 0 means that an instance has none.
fn has_port(instance: &Instance, port: u16) -> bool {
    port != 0 && (instance.address.port == port || instance.ports.values().any(|named| *named == port))
}

/// The known id that an unknown one probably means. Those of the agent come first.
async fn similar_id(api: &AgentClient, id: &str) -> Option<String> {
    let nearest = |records: Vec<&Instance>| {
        let others = records.into_iter().map(|record| record.id.as_str()).filter(|known| *known != id);
        spec::nearest(id, others).map(str::to_owned)
    };
    let own = api.read::<RegistrationsJson>("/v2/registrations").await.map(|own| own.registrations).unwrap_or_default();
    if let Some(meant) = nearest(own.iter().map(|one| &*one.record).collect()) {
        return Some(meant);
    }
    let all: InstancesJson = api.read("/v2/instances?namespace=*").await.ok()?;
    nearest(all.instances.iter().map(|one| &*one.record).collect())
}
