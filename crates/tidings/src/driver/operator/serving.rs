//! Answers the requests that operators make at other members.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::OnceCell;

use super::audit_log::{ChangeAuthor, NotedChange};
use super::message::{AskingClient, OperatorRequest, decode, encode};
use super::{ChangedInstance, OperatorAnswer, OperatorChange, OperatorSubject, OwnerRefusal, OwnerRefusalKind};
use crate::NODE_LOG;
use crate::driver::{DriverCommand, WeakDriverHandle};
use crate::net::streams::InboundRequest;
use crate::registry::Registry;
use tidings_core::identity::{Certified, IdentityRight};
use tidings_core::own::InstanceChange;
use tidings_core::records::{Instance, Key};
use tidings_core::time::Time;
use tidings_core::view::scope::LookupScope;

/// The most requests that are served at a time. More are refused.
const SERVED_AT_ONCE: usize = 64;

/// How many answers to changes are kept for requests that arrive twice.
const ANSWERS_KEPT: usize = 256;

/// The longest wait of a drain for the members, so that the answer comes within the 5 s that its receiver waits.
const DRAIN_WAIT_MAX_MS: u64 = 3_000;

/// After a pause of this length, requests in the socket may be so old that their senders have reported a failure. A
/// sender gives up after 3 s without a handshake, and a pause during a wait shows only from the next timer on.
const LONG_PAUSE: Duration = Duration::from_secs(2);

/// How long after a long pause changes are refused. By then, the socket has been read.
const REFUSE_AFTER_PAUSE: Duration = Duration::from_millis(500);

/// Serves each request in a task of the member's thread.
#[derive(Debug)]
pub(crate) struct OperatorServer {
    driver: WeakDriverHandle,
    /// Each task holds a clone.
    open: Arc<()>,
    /// The answers to the last changes, by the serial of the request. A second deregistration would fail, or remove a
    /// later registration.
    answers: VecDeque<(u64, Arc<OnceCell<Bytes>>)>,
    refuses_changes_until: Time,
}

impl OperatorServer {
    pub(crate) fn new(driver: WeakDriverHandle) -> Self {
        Self { driver, open: Arc::default(), answers: VecDeque::new(), refuses_changes_until: Time::ZERO }
    }

    /// Notes that the member has just read no request for `length` or longer.
    pub(crate) fn note_stall(&mut self, now: Time, length: Duration) {
        if length > LONG_PAUSE {
            self.refuses_changes_until = now + REFUSE_AFTER_PAUSE;
        }
    }

    pub(crate) fn receive(&mut self, InboundRequest { from, request, answer, identity }: InboundRequest) {
        let Some(registry) = self.driver.upgrade().map(Registry::new) else { return };
        let request = match self.admit(&registry, &request) {
            Ok(request) => request,
            Err(refusal) => {
                // Here and below, sending fails only if the requester no longer waits.
                let _ = answer.send(Some(count_and_encode(&registry, Err(refusal))));
                return;
            }
        };
        let kept = self.kept_answer(&request);
        let open = Arc::clone(&self.open);
        tokio::spawn(registry.seam().panics().clone().contained("serves an operator's request", async move {
            let _open = open;
            let serve = async || count_and_encode(&registry, serve(&registry, from, identity.as_ref(), request).await);
            let _ = answer.send(Some(kept.get_or_init(serve).await.clone()));
        }));
    }

    fn admit(&self, registry: &Registry, request: &[u8]) -> Result<OperatorRequest, OwnerRefusal> {
        let unavailable = |text| Err(OwnerRefusal::new(OwnerRefusalKind::Unavailable, text));
        let Some(request) = decode::<OperatorRequest>(request) else {
            return Err(OwnerRefusal::new(OwnerRefusalKind::Invalid, "the request is too long, or of a later version"));
        };
        if request.to != registry.peer().nonce {
            return unavailable("another process has its address now; try again");
        }
        if Arc::strong_count(&self.open) > SERVED_AT_ONCE {
            return unavailable("this member serves too many requests; try again");
        }
        let is_change = matches!(request.subject, OperatorSubject::Change { .. });
        if is_change && registry.seam().operator_desk().is_starting() {
            return unavailable("this agent is starting; try again");
        }
        if is_change && registry.seam().clock().now() < self.refuses_changes_until {
            return unavailable("this member has just stalled, so the request may be old; try again");
        }
        Ok(request)
    }

    fn kept_answer(&mut self, request: &OperatorRequest) -> Arc<OnceCell<Bytes>> {
        if let Some((_, kept)) = self.answers.iter().find(|(serial, _)| *serial == request.serial) {
            return Arc::clone(kept);
        }
        let kept = Arc::default();
        if matches!(request.subject, OperatorSubject::Change { .. }) {
            self.answers.truncate(ANSWERS_KEPT - 1);
            self.answers.push_front((request.serial, Arc::clone(&kept)));
        }
        kept
    }
}

fn count_and_encode(registry: &Registry, answer: Result<OperatorAnswer, OwnerRefusal>) -> Bytes {
    let desk = registry.seam().operator_desk();
    if answer.is_ok() { &desk.served } else { &desk.refused }.add(1);
    encode(&answer.unwrap_or_else(OperatorAnswer::Refused))
}

async fn serve(
    registry: &Registry,
    addr: SocketAddr,
    proved: Option<&Certified>,
    request: OperatorRequest,
) -> Result<OperatorAnswer, OwnerRefusal> {
    let OperatorRequest { from, client, subject, .. } = request;
    let has_token = client.has_token;
    let answer = answer(registry, &subject, &client, proved).await;
    let known = registry.members().iter().find(|member| member.peer.id == from).map(|member| member.name.to_string());
    let identity = proved.map(|certified| certified.identity.as_str());
    // The request only claims its sender, so the name of another identity's member is not used.
    let is_believed = identity.is_none() || registry.identity_of(from).as_deref() == identity;
    let asked_by = if is_believed { known.unwrap_or_else(|| from.to_string()) } else { addr.to_string() };
    let author = ChangeAuthor { token: client.token_name.as_deref(), member: &asked_by, identity };
    if let Some(change) = answer.as_ref().ok().and_then(|answer| change_made(&subject, answer)) {
        registry.seam().audit_log().note(&change, None, &author);
    }
    match (&answer, &subject) {
        (Ok(_), OperatorSubject::Change { id, change }) => tracing::info!(target: NODE_LOG, %asked_by, %addr,
            has_token, instance = %id, ?change, "an instance was changed for another member"),
        (Err(refusal), OperatorSubject::Change { id, .. }) => tracing::warn!(target: NODE_LOG, %asked_by, %addr,
            has_token, identity, instance = ?id.as_str(), "a change for another member was refused: {}", refusal.text),
        (answer, _) => tracing::debug!(target: NODE_LOG, %asked_by, %addr, has_token, ?subject,
            is_refused = answer.is_err(), "another member has asked"),
    }
    answer
}

async fn answer(
    registry: &Registry,
    subject: &OperatorSubject,
    client: &AskingClient,
    proved: Option<&Certified>,
) -> Result<OperatorAnswer, OwnerRefusal> {
    let desk = registry.seam().operator_desk();
    if subject.needs_right_to_change() {
        let allowed = registry.seam().check_peer_right(proved, IdentityRight::Change);
        allowed.map_err(|error| OwnerRefusal::new(OwnerRefusalKind::Forbidden, error))?;
    }
    desk.check_rights(subject, client.has_token)?;
    Ok(match subject {
        OperatorSubject::Change { id, change } => {
            check_service(registry, id, client)?;
            OperatorAnswer::Changed(apply_in_time(registry, id, change, client.has_token).await?.into())
        }
        OperatorSubject::Stats => {
            OperatorAnswer::Stats(desk.with_added_stats(registry.seam().member_stats().await?.each()))
        }
        OperatorSubject::Settings => OperatorAnswer::Settings(desk.settings()),
        OperatorSubject::Note(_) => OperatorAnswer::Noted,
    })
}

/// The asking member has checked the token against its view. The id may belong to another service by now.
fn check_service(registry: &Registry, id: &Key, client: &AskingClient) -> Result<(), OwnerRefusal> {
    match &client.only_service {
        Some(service) if own_record(registry, id).is_some_and(|own| own.service != *service) => {
            let text = format!("instance {id} belongs to another service now, which the token may not change");
            Err(OwnerRefusal::new(OwnerRefusalKind::Forbidden, text))
        }
        _ => Ok(()),
    }
}

fn change_made(subject: &OperatorSubject, answer: &OperatorAnswer) -> Option<NotedChange> {
    match (subject, answer) {
        (OperatorSubject::Change { change, .. }, OperatorAnswer::Changed(changed)) => {
            Some(NotedChange::of(&changed.record, InstanceChange::from(change.clone()).in_words()))
        }
        (OperatorSubject::Note(change), _) => Some(change.clone()),
        _ => None,
    }
}

/// A drain whose delay is longer than the asking member waits for an answer goes on afterwards. That member then
/// waits until the instance is gone.
async fn apply_in_time(
    registry: &Registry,
    id: &Key,
    change: &OperatorChange,
    has_token: bool,
) -> Result<ChangedInstance, OwnerRefusal> {
    let (delay, wait_max) = (registry.driver().shared().drain_delay.span(), Duration::from_millis(DRAIN_WAIT_MAX_MS));
    if delay <= wait_max || !matches!(change, OperatorChange::Drain { .. }) {
        return apply(registry, id, change, has_token).await;
    }
    let (own, key, change) = (registry.clone(), id.clone(), change.clone());
    let mut drain = tokio::spawn(async move { apply(&own, &key, &change, has_token).await });
    let ended = match (tokio::time::timeout(wait_max, &mut drain).await, own_record(registry, id)) {
        (Ok(ended), _) => ended,
        (Err(_), Some(draining)) => return Ok(ChangedInstance::published(draining)),
        (Err(_), None) => drain.await,
    };
    ended.unwrap_or_else(|error| Err(OwnerRefusal::new(OwnerRefusalKind::Failed, error)))
}

fn own_record(registry: &Registry, id: &Key) -> Option<Instance> {
    let services = registry.reader().scoped(LookupScope::all()).services();
    let mut all = services.iter().flat_map(|service| service.packed());
    let own = all.find(|one| one.instance.id() == id && one.member.peer.id == registry.id())?;
    Some(Arc::unwrap_or_clone(own.instance.unpack()))
}

async fn apply(
    registry: &Registry,
    id: &Key,
    change: &OperatorChange,
    has_token: bool,
) -> Result<ChangedInstance, OwnerRefusal> {
    let mut change = change.clone();
    if let OperatorChange::Drain { timeout_ms } = &mut change {
        *timeout_ms = DRAIN_WAIT_MAX_MS.min(*timeout_ms);
    }
    if let Some(by_agent) = registry.seam().operator_desk().agents_change(id, &change, has_token) {
        match by_agent.await {
            Err(refusal) if refusal.kind == OwnerRefusalKind::NoSuchInstance => {}
            result => return result,
        }
    }
    let ask_driver = async |change, only_of| {
        registry.driver().request(|done| DriverCommand::Override { key: id.clone(), change, only_of, done }).await?
    };
    let (changed, serial) = ask_driver(change.clone().into(), None).await?;
    let OperatorChange::Drain { timeout_ms } = change else { return Ok(changed) };
    let drained = registry.seam().wait_until_confirmed(id, Duration::from_millis(timeout_ms)).await?;
    match ask_driver(InstanceChange::Deregister, Some(serial)).await {
        Err(refusal) if refusal.kind != OwnerRefusalKind::NoSuchInstance => Err(refusal),
        // If the program has withdrawn the instance or registered its id again, nothing is left to do.
        _ => Ok(ChangedInstance::withdrawn(changed.record, Some(drained))),
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;
    use crate::registry::fixture::{PATIENCE, member, soon, web};
    use tidings_core::records::InstanceStatus;

    fn request(owner: &Registry, serial: u64, change: OperatorChange) -> OperatorRequest {
        let subject = OperatorSubject::Change { id: Key::from("w"), change };
        OperatorRequest { from: owner.id(), to: owner.peer().nonce, serial, client: false.into(), subject }
    }

    async fn send(server: &mut OperatorServer, request: &OperatorRequest) -> Result<(), OwnerRefusalKind> {
        let (answer, answered) = oneshot::channel();
        server.receive(InboundRequest {
            from: ([127, 0, 0, 1], 1).into(),
            identity: None,
            request: encode(request),
            answer,
        });
        match decode(&soon(answered).await.unwrap().unwrap()).unwrap() {
            OperatorAnswer::Refused(refusal) => Err(refusal.kind),
            _ => Ok(()),
        }
    }

    #[tokio::test]
    async fn a_change_for_one_service_leaves_an_instance_of_another_alone() {
        let a = member("a", &[]).await;
        let mut server = OperatorServer::new(a.driver().downgrade());
        let _web = soon(a.register(web(80).with_id("w"))).await.unwrap();
        let mut limited = request(&a, 7, OperatorChange::Deregister);
        limited.client.only_service = Some("cart".into());
        assert_eq!(send(&mut server, &limited).await, Err(OwnerRefusalKind::Forbidden));
    }

    #[tokio::test]
    async fn a_deregistration_that_arrives_twice_leaves_a_later_registration_alone() {
        let a = member("a", &[]).await;
        let mut server = OperatorServer::new(a.driver().downgrade());
        for is_repeated in [false, true] {
            soon(a.register(web(80).with_id("w"))).await.unwrap().keep();
            assert_eq!(send(&mut server, &request(&a, 7, OperatorChange::Deregister)).await, Ok(()));
            assert_eq!(a.lookup("web").is_ok(), is_repeated);
        }
    }

    #[tokio::test]
    async fn a_change_for_another_start_or_after_a_long_pause_is_refused() {
        let a = member("a", &[]).await;
        let mut server = OperatorServer::new(a.driver().downgrade());
        let _web = soon(a.register(web(80).with_id("w"))).await.unwrap();
        let right = request(&a, 7, OperatorChange::Deregister);
        let misdirected = OperatorRequest { to: !right.to, ..right.clone() };
        assert_eq!(send(&mut server, &misdirected).await, Err(OwnerRefusalKind::Unavailable));
        server.note_stall(a.seam().clock().now() + PATIENCE, PATIENCE);
        assert_eq!(send(&mut server, &right).await, Err(OwnerRefusalKind::Unavailable));
        assert!(a.lookup("web").is_ok());
    }

    #[tokio::test]
    async fn the_library_edits_the_instances_of_a_program() {
        let a = member("a", &[]).await;
        let mut server = OperatorServer::new(a.driver().downgrade());
        let edit = |key: &str| {
            let meta = vec![(key.into(), "v".into())];
            let edit = crate::driver::operator::InstanceEdit {
                status: Some(InstanceStatus::Warning),
                meta,
                ..Default::default()
            };
            OperatorChange::Edit(Box::new(edit))
        };
        assert_eq!(send(&mut server, &request(&a, 1, edit("k"))).await, Err(OwnerRefusalKind::NoSuchInstance));
        let _web = soon(a.register(web(80).with_id("w"))).await.unwrap();
        assert_eq!(send(&mut server, &request(&a, 2, edit(""))).await, Err(OwnerRefusalKind::Invalid));
        assert_eq!(send(&mut server, &request(&a, 3, edit("k"))).await, Ok(()));
        let edited = Arc::clone(&a.lookup("web").unwrap().healthy()[0].instance);
        assert_eq!((&edited.status, edited.meta.len()), (&InstanceStatus::Warning, 1));
    }
}
