//! Sends an operator's request to another member.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::message::{OperatorRequest, decode, encode};
use super::{AskingClient, NotedChange, OwnerError, OwnerRefusal, OwnerRefusalKind};
use super::{ChangedInstance, MemberSettings, OperatorAnswer, OperatorChange, OperatorDesk, OperatorSubject};
use crate::driver::DriverCommand;
use crate::host::random::salt;
use crate::net::streams::Streams;
use crate::registry::seam::AgentSeam;
use tidings_core::effect::StreamFailure;
use tidings_core::membership::{Member, MemberState, NodeId};
use tidings_core::records::{Instance, Key};
use tidings_core::view::Service;
use tidings_core::view::scope::LookupScope;

/// How long a member waits for the answer, including the wait for its turn.
const ANSWER_WAIT: Duration = Duration::from_secs(5);

/// How long a member waits after the answer until gossip has brought the change into its own view.
const OWN_VIEW_WAIT: Duration = Duration::from_secs(1);

/// How long a drain at another member is waited for. After a longer delay, the answer says that it still drains.
const DRAIN_DELAY_WAIT: Duration = Duration::from_secs(600);

/// How often a refused stream is tried again. A member takes few connections, and frees an idle one after 100 ms.
const REFUSALS_MAX: usize = 4;
const RETRY_REFUSED_AFTER: Duration = Duration::from_millis(150);

/// # Operators' requests
///
/// `has_token` says whether the agent has checked a token of its client.
impl<'a> AgentSeam<'a> {
    /// What this member allows other members to ask for, and how it answers.
    pub fn operator_desk(self) -> &'a Arc<OperatorDesk> {
        &self.0.driver().shared().desk
    }

    /// Has another member change one of its instances. Afterwards the view of this member shows the change, unless
    /// gossip has taken longer than a second.
    ///
    /// # Errors
    /// See [`OwnerError`].
    pub async fn change_at(
        self,
        owner: NodeId,
        id: &Key,
        change: OperatorChange,
        client: impl Into<AskingClient>,
    ) -> Result<ChangedInstance, OwnerError> {
        let is_drain = matches!(change, OperatorChange::Drain { .. });
        let subject = OperatorSubject::Change { id: id.clone(), change };
        let changed = |answer| if let OperatorAnswer::Changed(changed) = answer { Some(*changed) } else { None };
        let changed = self.ask_member(owner, subject, client.into(), changed).await?;
        self.wait_until_seen(owner, &changed, OWN_VIEW_WAIT).await;
        if is_drain && !changed.is_withdrawn {
            let withdrawn = ChangedInstance::withdrawn(changed.record.clone(), None);
            if self.wait_until_seen(owner, &withdrawn, DRAIN_DELAY_WAIT).await {
                return Ok(withdrawn);
            }
        }
        Ok(changed)
    }

    /// The counters of another member, by name.
    ///
    /// # Errors
    /// See [`OwnerError`].
    pub async fn stats_of(self, member: NodeId, has_token: bool) -> Result<BTreeMap<String, u64>, OwnerError> {
        let stats = |answer| if let OperatorAnswer::Stats(stats) = answer { Some(stats) } else { None };
        self.ask_member(member, OperatorSubject::Stats, has_token.into(), stats).await
    }

    /// The settings of another member.
    ///
    /// # Errors
    /// See [`OwnerError`].
    pub async fn settings_of(self, member: NodeId, has_token: bool) -> Result<MemberSettings, OwnerError> {
        let settings = |answer| if let OperatorAnswer::Settings(settings) = answer { Some(settings) } else { None };
        self.ask_member(member, OperatorSubject::Settings, has_token.into(), settings).await
    }

    /// Tells the holder of a shared instance which client has changed it.
    ///
    /// # Errors
    /// See [`OwnerError`].
    pub async fn note_change_at(
        self,
        holder: NodeId,
        change: NotedChange,
        client: AskingClient,
    ) -> Result<(), OwnerError> {
        let noted = |answer| (answer == OperatorAnswer::Noted).then_some(());
        self.ask_member(holder, OperatorSubject::Note(change), client, noted).await
    }

    async fn ask_member<T>(
        self,
        id: NodeId,
        subject: OperatorSubject,
        client: AskingClient,
        expected: impl FnOnce(OperatorAnswer) -> Option<T>,
    ) -> Result<T, OwnerError> {
        let member = self.members().iter().find(|member| member.peer.id == id).cloned();
        let member = member.ok_or(OwnerError::Unknown(id))?;
        check_can_answer(&member)?;
        let name = Arc::clone(&member.name);
        let serial = u64::from(salt()) << 32 | u64::from(salt());
        let request = encode(&OperatorRequest { from: self.id(), to: member.peer.nonce, serial, client, subject });
        let answer = self.driver().request(|done| DriverCommand::AskMember(member.peer.addr, request, done)).await?;
        let unreadable = || OwnerRefusal::new(OwnerRefusalKind::Failed, "the answer cannot be read");
        let refusal = match answer.map(|bytes| decode(&bytes)) {
            Ok(Some(OperatorAnswer::Refused(refusal))) => refusal,
            Ok(answer) => match answer.and_then(expected) {
                Some(answer) => return Ok(answer),
                None => unreadable(),
            },
            Err(StreamFailure::TooLong) => unreadable(),
            Err(StreamFailure::Refused) => {
                OwnerRefusal::new(OwnerRefusalKind::Unavailable, "the stream was refused; the member may be busy")
            }
            Err(StreamFailure::Connection | StreamFailure::Timeout) => return Err(OwnerError::Silent(name)),
        };
        Err(OwnerError::Refused { name, refusal })
    }

    async fn wait_until_seen(self, owner: NodeId, changed: &ChangedInstance, limit: Duration) -> bool {
        let mut watch = self.scoped(LookupScope::all()).watch(&changed.record.service);
        let seen = async { while !shows(watch.current(), owner, changed) && watch.published().await.is_ok() {} };
        tokio::select! {
            () = seen => {}
            _ = self.driver().sleep(limit) => {}
        }
        shows(watch.current(), owner, changed)
    }
}

/// Sends a request, and returns the answer. This runs on the member's thread.
pub(crate) async fn exchange(
    desk: &OperatorDesk,
    streams: &Streams,
    to: std::net::SocketAddr,
    request: Bytes,
) -> Result<Bytes, StreamFailure> {
    let ask = async {
        // This never fails, because the semaphore is never closed.
        let _permit = desk.asks.acquire().await;
        for _ in 0..REFUSALS_MAX {
            match streams.ask(to, request.clone()).await {
                Err(StreamFailure::Refused) => tokio::time::sleep(RETRY_REFUSED_AFTER).await,
                answer => return answer,
            }
        }
        Err(StreamFailure::Refused)
    };
    let answer = tokio::time::timeout(ANSWER_WAIT, ask).await.unwrap_or(Err(StreamFailure::Timeout));
    if answer.is_ok() { &desk.answered } else { &desk.unanswered }.add(1);
    answer
}

fn check_can_answer(member: &Member) -> Result<(), OwnerError> {
    match member.state {
        MemberState::Reachable | MemberState::Suspect => Ok(()),
        state => Err(OwnerError::Absent { name: Arc::clone(&member.name), state }),
    }
}

/// Whether a snapshot of the instance's service contains the change.
fn shows(service: &Service, owner: NodeId, changed: &ChangedInstance) -> bool {
    let record = &changed.record;
    let listed = service.all().into_iter().find(|one| one.member.peer.id == owner && one.instance.id == record.id);
    match changed.is_withdrawn {
        true => listed.is_none_or(|one| {
            one.instance.registered_at != record.registered_at || one.instance.meta.contains_key(Instance::DRAINED)
        }),
        false => listed.is_some_and(|one| *one.instance == *record),
    }
}
