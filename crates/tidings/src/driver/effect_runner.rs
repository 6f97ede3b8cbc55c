//! Runs the effects that a node asks for: it sends datagrams, requests and responses, updates the view, and notifies
//! listeners. The driver decides when the node runs.

use std::future::Future;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{mpsc, oneshot};

use super::bridge_watch::BridgeWatch;
use super::event_publisher::EventPublisher;
use super::held_receipts::HeldReceipts;
use super::host_connects::HostConnects;
use super::identity_keeper::IdentityKeeper;
use super::key_exchange::KeyExchange;
use super::saved_members::MemberAddresses;
use super::shared_state::SharedDriverState;
use crate::NODE_LOG;
use crate::callers;
use crate::driver::explanation::{Explanation, MissingStory};
use crate::driver::operator;
use crate::driver::stats::{DriverStats, HealthStats, MemberStats, WorkStats};
use crate::host::clock::{unix_ms, unix_s};
use crate::host::random::salt;
use crate::identity::IdentityError;
use crate::identity::renewal::Renewal;
use crate::net::icmp::DatagramError;
use crate::net::own_address::OwnAddress;
use crate::net::seeds::ResolvedSeeds;
use crate::net::send_rationing::SendRationing;
use crate::net::sent_datagrams::SentDatagrams;
use crate::net::socket::Socket;
use crate::net::streams::{InboundRequest, Streams};
use crate::registry::{MemberChangeError, TagEdit};
use crate::store::data_dir::SavedAddress;
use crate::store::recorder::Recorder;
use crate::trust::keys::Keyring;
use crate::trust::rotate::{KeyChange, KeysError, KeysStatus, Rotation};
use crate::trust::seal::{OpenError, Opened, Seal};
use tidings_core::collect::CollectTree as _;
use tidings_core::detector::Rtt;
use tidings_core::effect::{
    Datagram, DeliveryResult, Event, IdentityInput, Input, InputError, KeyProblem, Outbox, Report, StreamFailure,
    StreamReply, StreamRequest, Warning,
};
use tidings_core::identity::{Certified, RuleBook, RulesError, SignedRules};
use tidings_core::membership::{Member, NodeId, Peer};
use tidings_core::messaging::{MessagingError, MessagingInput, OutgoingQuery, QueryAnswer};
use tidings_core::node::{Agreement, Node, NodeOutput};
use tidings_core::rate_limit::WarningLimiter;
use tidings_core::records::MemberTags;
use tidings_core::sorted_map::{SortedMap, SortedSet};
use tidings_core::time::Time;
use tidings_core::view::{StopReason, View};
use tidings_core::wire::DatagramKind;
use tidings_core::wire::{DatagramQuote, Story, StorySubject, is_about_keys};

/// Limit on outgoing requests that are open at a time. More fail as refused.
const REQUESTS_OPEN_MAX: usize = 64;

/// Limit on incoming requests that are open at a time. More are refused.
const INBOUND_OPEN_MAX: usize = 256;

/// Minimum time between two log lines about inputs that the node refused.
const LOG_EVERY: Duration = Duration::from_secs(1);

/// The response to a request that this member sent.
#[derive(Debug)]
pub(super) enum StreamResponse {
    /// The response to a request of the node.
    Node { token: u64, result: Result<Bytes, StreamFailure> },
    /// The keyring of another member, and the identity that its sender has proved.
    Keys(Keyring, Option<Certified>),
}

/// What an [`EffectRunner`] is made of.
pub(super) struct EffectRunnerParts {
    pub(super) node: Node,
    pub(super) recorder: Option<Recorder>,
    pub(super) socket: Arc<Socket>,
    pub(super) streams: Arc<Streams>,
    pub(super) view: View,
    pub(super) shared: Arc<SharedDriverState>,
    /// Gets the responses to this member's requests. Pass them to [`EffectRunner::receive_response`].
    pub(super) answers: mpsc::UnboundedSender<StreamResponse>,
    pub(super) seal: Seal,
    pub(super) rotation: Rotation,
    /// `None` if the advertised address is fixed.
    pub(super) own_address: Option<OwnAddress>,
    /// `None` if this member uses no TCP.
    pub(super) hosts: Option<HostConnects>,
}

/// A node, with everything that is needed to run the effects in its outbox.
pub(super) struct EffectRunner {
    node: Node,
    recorder: Option<Recorder>,
    output: NodeOutput,
    socket: Arc<Socket>,
    streams: Arc<Streams>,
    shared: Arc<SharedDriverState>,
    events: EventPublisher,
    /// The time of the input that caused the oldest messaging event in `output`.
    unrouted_since: Time,
    keys: KeyExchange,
    identity: Option<IdentityKeeper>,
    seal: Seal,
    bridges: BridgeWatch,
    own_address: Option<OwnAddress>,
    sent: SentDatagrams,
    receipts: HeldReceipts,
    rationing: SendRationing,
    hosts: Option<HostConnects>,
    answers: mpsc::UnboundedSender<StreamResponse>,
    requests_open: usize,
    /// Incoming requests that the node has not answered yet, by token.
    inbound_requests: SortedMap<u64, oneshot::Sender<Option<Bytes>>>,
    next_token: u64,
    writes_wake: Option<Time>,
    /// How many new answers to surveys the node had received when waiters were last notified.
    survey_answers_seen: u64,
    refused_log: Throttle,
    warned: WarningLimiter,
    pub(super) stats: DriverStats,
}

impl EffectRunner {
    pub(super) fn new(parts: EffectRunnerParts) -> Self {
        let EffectRunnerParts {
            node,
            recorder,
            socket,
            streams,
            view,
            shared,
            answers,
            seal,
            rotation,
            own_address,
            hosts,
        } = parts;
        Self {
            identity: shared.identity.clone().map(|identity| IdentityKeeper::new(identity, shared.saved.clone())),
            node,
            recorder,
            output: NodeOutput::default(),
            socket,
            events: EventPublisher::new(view, Arc::clone(&shared)),
            unrouted_since: Time::ZERO,
            keys: KeyExchange::new(rotation, Arc::clone(&streams), Arc::clone(&shared), answers.clone()),
            streams,
            shared,
            seal,
            bridges: BridgeWatch::default(),
            own_address,
            sent: SentDatagrams::default(),
            receipts: HeldReceipts::default(),
            rationing: SendRationing::default(),
            hosts,
            answers,
            requests_open: 0,
            inbound_requests: SortedMap::new(),
            next_token: 0,
            writes_wake: None,
            survey_answers_seen: 0,
            refused_log: Throttle::default(),
            warned: WarningLimiter::default(),
            stats: DriverStats::default(),
        }
    }

    /// Passes one input to the node, runs the effects that it asks for, and publishes its events.
    pub(super) fn handle_input(&mut self, input: Input<'_>) -> Result<(), InputError> {
        let result = self.handle_unpublished(input);
        self.publish_events();
        result
    }

    /// Passes on these inputs, up to the first that exceeds the rate limit.
    pub(super) fn handle_all(&mut self, inputs: Vec<Input<'_>>) -> Vec<Result<(), InputError>> {
        let mut results = Vec::new();
        for input in inputs {
            results.push(self.handle_unpublished(input));
            if let Some(Err(InputError::TooManyChanges { .. })) = results.last() {
                break;
            }
        }
        self.publish_events();
        results
    }

    /// Changes the tags of this member, and returns all its tags.
    pub(super) fn edit_tags(&mut self, edit: TagEdit) -> Result<MemberTags, MemberChangeError> {
        let tags = edit.apply(self.node.tags())?;
        self.handle_input(Input::SetTags(tags.clone())).map_err(MemberChangeError::Refused)?;
        Ok(tags)
    }

    /// Sets a value, publishes a message, or replies to a query.
    pub(super) fn handle_messaging(&mut self, input: MessagingInput) -> Result<(), MessagingError> {
        self.node.check_messaging(self.shared.clock.now(), &input)?;
        // The check has covered all but the limit on the records of the whole cluster.
        self.handle_input(input.into()).map_err(|_| MessagingError::NoRoom)
    }

    pub(super) fn begin_query(
        &mut self,
        query: OutgoingQuery,
        answers: mpsc::UnboundedSender<QueryAnswer>,
    ) -> Result<(), MessagingError> {
        let (number, count, input) = (query.number, query.members.len(), MessagingInput::Query(query));
        self.node.check_messaging(self.shared.clock.now(), &input)?;
        self.shared.router.await_answers(number, count, answers);
        self.handle_messaging(input)
    }

    /// Like [`handle_input`](Self::handle_input), but only the next [`publish_events`](Self::publish_events)
    /// publishes the events.
    pub(super) fn handle_unpublished(&mut self, input: Input<'_>) -> Result<(), InputError> {
        self.handle_quoting(input, None)
    }

    /// Like [`handle_unpublished`](Self::handle_unpublished). If the node answers with a refusal, `quote` is added to
    /// it. The node cannot do that, because it never sees encrypted bytes.
    fn handle_quoting(&mut self, input: Input<'_>, quote: Option<DatagramQuote>) -> Result<(), InputError> {
        let now = self.shared.clock.now();
        if let Some(recorder) = &mut self.recorder {
            recorder.before(now, &input);
        }
        if self.output.messaging.is_empty() {
            self.unrouted_since = now;
        }
        let result = self.pass_to_node(now, input);
        let reports = std::mem::take(&mut self.output.reports);
        if let Some(recorder) = &mut self.recorder {
            self.output.outbox.events.extend(reports.iter().cloned().map(Report::into_event));
            recorder.after(&result, &self.output.outbox);
        }
        // The outbox is taken out of `self`, because running its effects changes other parts of `self`. It is put back
        // so that its memory is used again.
        let mut outbox = std::mem::take(&mut self.output.outbox);
        if let Some(quote) = quote {
            outbox.datagrams.iter_mut().for_each(|datagram| quote.add_to_refusal(&mut datagram.bytes));
        }
        self.run_effects(&mut outbox, reports);
        outbox.clear();
        self.output.outbox = outbox;
        if let Err(error) = &result {
            self.log_refused(now, error);
        }
        result
    }

    fn pass_to_node(&mut self, now: Time, input: Input<'_>) -> Result<(), InputError> {
        let Some(identity) = &mut self.identity else {
            return self.node.step(now, input, &mut self.output);
        };
        if identity.take_turn(now) {
            // The node never refuses this input.
            let _ = self.node.step(now, IdentityInput::WallClock(unix_s()).into(), &mut self.output);
            identity.copy(&self.node, &self.shared.reader);
        }
        let instance = if let Input::Register(instance) = &input { Some(Arc::clone(instance)) } else { None };
        let result = self.node.step(now, input, &mut self.output);
        identity.follow(&self.node, &mut self.output, &self.shared.stories.audit_log);
        if let (Err(InputError::NotAccepted(_)), Some(instance)) = (&result, instance) {
            // The node's error does not name the rule that is missing.
            self.node.check_own_instance(&instance)?;
        }
        result
    }

    pub(super) fn renew_identity(&mut self, Renewal { files, attestation }: Renewal) -> Result<(), IdentityError> {
        self.identity.as_ref().ok_or(IdentityError::Missing)?.check_renewal(&files)?;
        let _ = self.handle_input(IdentityInput::Renew(attestation, files.authorities().clone()).into());
        self.output.identity.renewal.take().transpose().map_err(|error| files.invalid(error))?;
        if let Some(identity) = &self.identity {
            identity.note_renewal(&self.node, files);
        }
        Ok(())
    }

    pub(super) fn apply_rules(&mut self, rules: SignedRules) -> Result<bool, RulesError> {
        let _ = self.handle_input(IdentityInput::ApplyRules(rules).into());
        self.output.identity.rules.take().unwrap_or(Ok(false))
    }

    pub(super) fn survey_rules(&mut self) -> SortedMap<NodeId, bool> {
        if self.identity.is_some() {
            let _ = self.handle_input(IdentityInput::SurveyRules.into());
        }
        self.node.members_with_rules()
    }

    #[cfg(feature = "test-cluster")]
    pub(super) fn tamper(&mut self, tampering: super::tampering::Tampering) {
        tampering.0(&mut self.node, &mut self.output.outbox);
        let _ = self.handle_input(Input::Wake);
    }

    /// Returns the rules, if they have changed since the last call.
    pub(super) fn take_rules(&mut self) -> Option<&RuleBook> {
        let has_changed = self.identity.as_mut()?.take_rules_changed();
        self.node.rules().filter(|_| has_changed)
    }

    /// Opens a datagram and passes it to the node. A datagram that does not open is only counted. If the reason is that
    /// there is no common key, the sender and the operator are told. The caller must call
    /// [`publish_events`](Self::publish_events) afterwards, so that the events of many datagrams are published
    /// together.
    pub(super) fn receive(&mut self, from: SocketAddr, bytes: &mut [u8]) {
        let now = self.shared.clock.now();
        self.rationing.note_heard(from);
        if self.proves_address_reused(now, from, bytes) {
            let _ = self.handle_unpublished(Input::PortClosed(from));
        }
        // Opening overwrites the body.
        let quote = DatagramQuote::of(bytes);
        let opened = self.seal.open(bytes, |id| self.node.nonce_of(id));
        match opened {
            Ok(Opened { bytes, is_other_key }) => {
                let kind = self.kind_at_provisional_address(bytes);
                if kind.is_some_and(|kind| kind != DatagramKind::Refusal) {
                    self.update_address(|own, now| own.note_sender(now, from.ip()));
                }
                let result = self.handle_quoting(Input::Datagram { from, bytes }, quote);
                if let (Some(DatagramKind::Gossip), Ok(())) = (kind, result)
                    && let Some(at) = self.socket.asked_address()
                {
                    self.update_address(|own, _| own.note_gossip(from.ip(), at));
                }
                if is_other_key {
                    self.keys.exchange_if_due(from, now);
                }
            }
            Err(OpenError::Key { problem, is_hello }) => self.refuse(from, problem, is_hello, quote),
            Err(_) => {}
        }
    }

    fn kind_at_provisional_address(&self, bytes: &[u8]) -> Option<DatagramKind> {
        self.own_address.as_ref().filter(|own| own.is_provisional())?;
        self.node.kind_of_datagram(bytes)
    }

    /// Lets `update` choose the advertised address again, unless that is fixed, and tells the node of a new one.
    pub(super) fn update_address(&mut self, update: impl FnOnce(&mut OwnAddress, Time)) {
        let Some(own) = &mut self.own_address else { return };
        let before = own.advertised();
        update(own, self.shared.clock.now());
        let addr = own.advertised();
        if addr != before {
            self.change_address(addr);
        }
    }

    pub(super) fn change_address(&mut self, addr: SocketAddr) {
        tracing::warn!(target: NODE_LOG, "the advertised address is {addr} now; all members are told");
        let _ = self.handle_input(Input::ChangeAddress(addr));
    }

    pub(super) fn follow_bridges(&mut self) {
        if let Some(bridges) = self.bridges.changed(self.shared.clock.now(), self.node.peer().addr.ip()) {
            self.shared.writes.lock().writes.own().set_bridges(bridges.clone());
            self.events.set_bridges(bridges);
            self.publish_events();
        }
    }

    pub(super) fn address_to_save(&self) -> SavedAddress {
        self.own_address.as_ref().map_or_else(|| SavedAddress::stated(self.node.peer().addr), OwnAddress::to_save)
    }

    /// Handles an ICMP error about a datagram. If it quotes a datagram that this member has just sent, the answer "no
    /// process has the port" is proof. Any other error may be forged, and only causes a probe. The caller must call
    /// [`publish_events`](Self::publish_events) afterwards.
    pub(super) fn receive_error(&mut self, error: &DatagramError) {
        let members = self.shared.reader.members();
        let Some(member) = members.iter().find(|member| member.peer.addr == error.to) else { return };
        // If the process has been replaced meanwhile, the error says nothing about the new one.
        let is_proven =
            self.sent.take_receiver(self.shared.clock.now(), error.to, &error.quoted) == Some(member.peer.nonce);
        let input = match error.is_port_closed && is_proven {
            true => Input::PortClosed(error.to),
            false => Input::Doubt(member.peer.id),
        };
        let _ = self.handle_unpublished(input);
    }

    /// Whether a datagram proves that another process has the address of a member, which is as good as a closed port:
    /// it is a refusal of that process, and quotes a datagram that was just sent to the member. A member that refuses
    /// in person, because it lacks our key, still runs.
    fn proves_address_reused(&mut self, now: Time, from: SocketAddr, datagram: &[u8]) -> bool {
        let Some((refusal, quote)) = DatagramQuote::in_refusal(datagram) else { return false };
        let Some(receiver) = self.sent.take_refused(now, from, quote) else { return false };
        let members = self.shared.reader.members();
        let is_listed = |nonce| members.iter().any(|member| (member.peer.addr, member.peer.nonce) == (from, nonce));
        is_listed(receiver) && !is_listed(refusal.nonce)
    }

    fn refuse(&mut self, from: SocketAddr, problem: KeyProblem, is_hello: bool, quote: Option<DatagramQuote>) {
        // A datagram that is no Hello and does not open was most likely sealed for an earlier start of this member.
        // That is no mistake of its sender.
        if matches!(problem, KeyProblem::DoesNotOpen { .. }) && !is_hello {
            return;
        }
        let now = self.shared.clock.now();
        if let Some(mut refusal) = self.seal.refusal(&self.node.peer(), now) {
            if let Some(quote) = quote {
                quote.add_to_refusal(&mut refusal);
            }
            self.send_as_is(from, &refusal);
        }
        self.warn(now, from, Warning::Key { from, problem });
    }

    /// Sends a datagram that is not one of the node, as it is.
    fn send_as_is(&mut self, to: SocketAddr, datagram: &[u8]) {
        if self.socket.send(to, datagram).is_err() {
            self.stats.sends_failed += 1;
        }
    }

    fn warn(&mut self, now: Time, from: SocketAddr, warning: Warning) {
        if self.warned.allows(now, from, &warning) {
            self.events.add(Event::Warning(warning));
        }
    }

    fn run_effects(&mut self, outbox: &mut Outbox, reports: Vec<Report>) {
        let me = self.node.peer();
        if me.id != self.shared.peer().id {
            self.seal.set_peer(&me, self.keys.ring());
            // They name the old id as their sender.
            self.receipts = HeldReceipts::default();
        }
        self.probe_hosts();
        self.send_datagrams(&mut outbox.datagrams);
        for request in outbox.requests.drain(..) {
            self.ask(request);
        }
        for reply in outbox.replies.drain(..) {
            self.reply(reply);
        }
        self.events.append(reports);
        if me != self.shared.peer() {
            // The events are published first, because handles may see a new id or address of this member only after the
            // view shows it.
            self.publish_events();
            self.shared.note_peer(me);
        }
        let heard = self.node.survey_changes();
        if std::mem::replace(&mut self.survey_answers_seen, heard) < heard {
            self.shared.survey_answered.notify_waiters();
        }
    }

    /// Seals and sends the datagrams of the last input. A receipt is held only once it is sealed, because counters must
    /// be sealed in their order.
    fn send_datagrams(&mut self, datagrams: &mut [Datagram]) {
        // One salt serves all these datagrams: their counters differ, and their content is already fixed.
        let salt = std::cell::LazyCell::new(salt);
        for (index, datagram) in datagrams.iter_mut().enumerate() {
            let now = self.shared.clock.now();
            if !self.rationing.allows(now, datagram.to, || self.socket.is_send_buffer_half_full()) {
                self.stats.sends_rationed += 1;
                continue;
            }
            if let Err(error) = self.seal.seal(datagram.nonce, *salt, &mut datagram.bytes) {
                tracing::error!(target: NODE_LOG, to = %datagram.to, %error, "a datagram was not sent: sealing failed");
                continue;
            }
            match self.node.outgoing_receipts().iter().find(|receipt| receipt.index == index) {
                Some(receipt) => self.receipts.hold(now, *receipt, datagram.clone()),
                None => self.send_sealed(now, datagram),
            }
        }
    }

    fn send_sealed(&mut self, now: Time, datagram: &Datagram) {
        self.sent.note(now, datagram.to, datagram.nonce, &datagram.bytes);
        if let Err(error) = self.socket.send(datagram.to, &datagram.bytes) {
            self.stats.sends_failed += 1;
            tracing::trace!(target: NODE_LOG, to = %datagram.to, %error, "a datagram was not sent");
        }
    }

    /// Confirms the drains of other members to which no calls are open. The view must show those drains already, so
    /// that no further call begins.
    pub(super) fn send_due_receipts(&mut self) {
        let called = |owner| {
            let mut ids = self.shared.reader.instances_with_open_calls(owner)?;
            let instance = |id: &_| self.node.published_instance(owner, id);
            ids.retain(|id| instance(id).is_none_or(|instance| !instance.status.is_serving()));
            Some(ids)
        };
        let now = self.shared.clock.now();
        for datagram in self.receipts.take_due(now, called) {
            self.send_sealed(now, &datagram);
        }
    }

    /// When [`send_due_receipts`](Self::send_due_receipts) must be called.
    pub(super) const fn receipts_wake(&self) -> Option<Time> {
        self.receipts.next_wake()
    }

    fn probe_hosts(&mut self) {
        let Some(hosts) = &mut self.hosts else { return };
        for peer in self.node.hosts_to_probe() {
            #[cfg(feature = "test-cluster")]
            if self.shared.faults.is_cut(peer.addr) {
                continue;
            }
            hosts.begin(self.shared.clock.now(), peer);
        }
    }

    /// Tells the node which hosts have accepted a probe since the last call.
    pub(super) fn receive_host_answers(&mut self) {
        let Some(hosts) = &mut self.hosts else { return };
        for id in hosts.take_answered(self.shared.clock.now()) {
            let _ = self.handle_input(Input::HostAnswered(id));
        }
    }

    fn ask(&mut self, StreamRequest { token, to, bytes }: StreamRequest) {
        if self.requests_open >= REQUESTS_OPEN_MAX {
            self.stats.requests_refused += 1;
            self.answer_later(token, std::future::ready(Err(StreamFailure::Refused)));
        } else {
            let answer = self.streams.ask(to.addr, bytes);
            self.answer_later(token, answer);
        }
    }

    fn answer_later(
        &mut self,
        token: u64,
        answer: impl Future<Output = Result<Bytes, StreamFailure>> + Send + 'static,
    ) {
        self.requests_open += 1;
        let answers = self.answers.clone();
        let answer = self.shared.panics.clone().contained("asks another member", answer);
        tokio::spawn(async move {
            let result = answer.await.unwrap_or(Err(StreamFailure::Connection));
            // Sending fails only if the driver has ended.
            let _ = answers.send(StreamResponse::Node { token, result });
        });
    }

    pub(super) fn receive_response(&mut self, answer: StreamResponse) {
        let (token, result) = match answer {
            StreamResponse::Node { token, result } => (token, result),
            StreamResponse::Keys(ring, from) => return self.keys.consider(&ring, from.as_ref(), &mut self.seal),
        };
        self.requests_open -= 1;
        // The error is ignored, because the node counts the inputs that it refuses, and `handle_input` logs them.
        let _ = self.handle_input(Input::Response { token, result });
    }

    pub(super) fn receive_request(&mut self, InboundRequest { from, identity, request, answer }: InboundRequest) {
        if is_about_keys(&request) {
            // Sending fails only if the requester no longer waits.
            let _ = answer.send(self.keys.answer(&request, identity.as_ref(), &mut self.seal));
            return;
        }
        if let Some(subject) = StorySubject::decode(&request) {
            let story = match subject {
                StorySubject::Member(id) => self.explain(id).map(|explanation| explanation.story),
                StorySubject::Instance(id) => Some(self.shared.stories.of_instance(&id)),
            };
            let _ = answer.send(story.map(Story::encode));
            return;
        }
        if self.inbound_requests.len() >= INBOUND_OPEN_MAX {
            self.inbound_requests.retain(|_, answer| !answer.is_closed());
        }
        if self.inbound_requests.len() >= INBOUND_OPEN_MAX {
            self.stats.inbound_refused += 1;
            // Sending fails only if the requester no longer waits.
            let _ = answer.send(None);
            return;
        }
        let token = self.next_token;
        self.next_token += 1;
        self.inbound_requests.insert(token, answer);
        if self.handle_input(Input::Request { from, token, bytes: request }).is_err() {
            self.reply(StreamReply { token, bytes: None });
        }
    }

    fn reply(&mut self, StreamReply { token, bytes }: StreamReply) {
        if let Some(answer) = self.inbound_requests.remove(&token) {
            // Sending fails only if the requester no longer waits.
            let _ = answer.send(bytes);
        }
    }

    /// See [`KeyExchange::change_and_report`].
    pub(super) fn change_keys(
        &mut self,
        change: Option<KeyChange>,
        done: oneshot::Sender<Result<KeysStatus, KeysError>>,
    ) {
        self.keys.change_and_report(change, &mut self.seal, done);
    }

    /// Lets the member's writes do the next part of their work, and gives the node their inputs.
    pub(super) fn run_writes(&mut self) {
        self.publish_events();
        let inputs = self.shared.writes.lock().writes.take_inputs();
        let results = self.handle_all(inputs);
        let mut locked = self.shared.writes.lock();
        let refusals = locked.writes.note_results(results);
        self.writes_wake = locked.plan_wake();
        drop(locked);
        // No instance of a member that drains or has left serves again.
        for (id, error) in refusals.iter().filter(|(_, why)| !matches!(why, InputError::Draining | InputError::HasLeft))
        {
            tracing::warn!(target: NODE_LOG, instance = %id, "a change was not published: {error}");
        }
    }

    /// Publishes the events that were collected since the last call; see [`EventPublisher::publish`]. The ledger must
    /// see each event exactly once, so nothing may come between it and the view.
    pub(super) fn publish_events(&mut self) {
        self.events.set_own_ip(self.node.peer().addr.ip());
        self.publish_reports();
        // A reply to a query of this member itself is a further event.
        while !self.output.messaging.is_empty() {
            let mut events = std::mem::take(&mut self.output.messaging);
            let mut replies = callers::answer_questions(&mut events, &self.shared);
            replies.extend(self.shared.router.route(self.unrouted_since, events, self.node.values()));
            for reply in replies {
                let _ = self.handle_unpublished(reply.into());
                self.publish_reports();
            }
        }
    }

    fn publish_reports(&mut self) {
        let mut locked = self.shared.writes.lock();
        locked.writes.follow(&mut self.node, self.events.unpublished());
        self.writes_wake = locked.plan_wake();
        drop(locked);
        self.node.compare_imports(self.shared.clock.now(), unix_ms, &mut self.output);
        let imports = std::mem::take(&mut self.output.imports);
        for id in self.events.publish(imports, self.keys.expects_refusals()) {
            self.seal.forget(id);
        }
    }

    /// Makes the member ready although none of its join targets has answered.
    pub(super) fn start_alone(&mut self) {
        self.events.start_alone();
        let _ = self.handle_input(Input::StartAlone);
    }

    /// Passes on an input that all members must confirm, such as a drain. The receiver gets the members that confirmed
    /// it, or nothing if the node refuses the input.
    pub(super) fn handle_until_confirmed(&mut self, input: Input) -> oneshot::Receiver<Arc<DeliveryResult>> {
        let (done, heard) = oneshot::channel();
        let instance = if let Input::Confirm(key, _) = &input { Some(key.clone()) } else { None };
        if self.handle_unpublished(input).is_ok() {
            self.events.add_confirm_waiter(instance, done);
        }
        self.publish_events();
        heard
    }

    pub(super) fn seeds(&mut self, ResolvedSeeds { addrs, are_all, .. }: ResolvedSeeds) {
        let _ = self.handle_input(Input::Seeds { addrs, are_all });
    }

    fn log_refused(&mut self, now: Time, error: &InputError) {
        let Some(unsaid) = self.refused_log.allows_at(now) else { return };
        tracing::trace!(target: NODE_LOG, unsaid, "input refused: {error}");
    }

    pub(super) const fn node(&self) -> &Node {
        &self.node
    }

    pub(super) fn next_wake(&self) -> Option<Time> {
        self.node.next_wake()
    }

    /// When [`run_writes`](Self::run_writes) must be called.
    pub(super) const fn writes_wake(&self) -> Option<Time> {
        self.writes_wake
    }

    /// Makes the driver stop after the current turn of its loop.
    pub(super) fn stop(&mut self, reason: StopReason) {
        self.events.stop(reason);
    }

    /// Why the driver must stop; `None` while it may go on.
    pub(super) fn take_stop(&mut self) -> Option<StopReason> {
        self.events.take_stop()
    }

    /// Returns the addresses of other members, if any member has changed since the last call.
    pub(super) fn take_members(&mut self) -> Option<MemberAddresses> {
        self.events.take_members_changed().then(|| self.member_addresses(|_, _| false))
    }

    /// A member that has ended, or that `is_leaving`, is not awaited after a restart.
    pub(super) fn member_addresses(&self, is_leaving: impl Fn(&Node, NodeId) -> bool) -> MemberAddresses {
        let is_ending = |id| self.node.has_member_ended(id) || is_leaving(&self.node, id);
        let (ending, known): (Vec<_>, _) = self.node.known_addrs().into_iter().partition(|(id, _)| is_ending(*id));
        let ending = ending.into_iter().map(|(id, _)| id).collect();
        MemberAddresses { known, ending, sought: self.node.sought_addrs().collect_tree() }
    }

    /// Whether the last connection to this address has ended because the identity there is revoked.
    pub(super) fn is_revoked_at(&self, addr: SocketAddr) -> bool {
        self.streams.refusal_of(addr) == Some(crate::net::streams::HandshakeRefusal::PeerRevoked)
    }

    /// Returns this member's keyring, if it has changed since the last call.
    pub(super) fn take_ring(&mut self) -> Option<Keyring> {
        self.keys.take_changed()
    }

    /// The members to which this one should hold an idle connection.
    pub(super) fn neighbours(&self) -> Vec<Peer> {
        self.node.neighbours().collect()
    }

    pub(super) fn agreement(&self) -> Agreement {
        self.node.agreement()
    }

    pub(super) fn services_changed(&self) -> bool {
        self.events.services_changed()
    }

    pub(super) fn take_changed_services(&mut self) -> Option<SortedSet<Arc<str>>> {
        self.events.take_changed_services()
    }

    pub(super) fn members_changed(&self) -> bool {
        self.events.members_changed()
    }

    /// Passes on an input that asks the node to forget a member. `done` gets the result.
    pub(super) fn forget(&mut self, id: NodeId, input: Input, done: oneshot::Sender<Result<(), InputError>>) {
        // The waiter is added before the input is handled, because the result may come at once.
        self.events.add_forget_waiter(id, done);
        if let Err(error) = self.handle_input(input) {
            self.events.refuse_to_forget(id, error);
        }
    }

    pub(super) fn explain(&self, id: NodeId) -> Option<Explanation> {
        let listed = self.shared.reader.members();
        let local = Explanation::local(&self.node, &listed, &self.shared.departed.load(), self.shared.clock.now(), id);
        let probes_hosts = self.hosts.is_some() && !self.node.tuning().detector.process_pause.is_zero();
        local.map(|explanation| if probes_hosts { explanation.with_host_probes() } else { explanation })
    }

    pub(super) fn fetch_story(
        &self,
        from: Arc<Member>,
        subject: StorySubject,
        done: oneshot::Sender<Result<Story, MissingStory>>,
    ) {
        let (shared, streams) = (Arc::clone(&self.shared), Arc::clone(&self.streams));
        tokio::spawn(self.shared.panics.clone().contained("fetches a story", async move {
            let story = shared.stories.fetch(&streams, &from, &subject).await;
            if matches!(story, Err(MissingStory::NoAnswer(_))) {
                shared.note_failed_question(from.peer.addr);
            }
            // Sending fails only if the caller no longer waits.
            let _ = done.send(story);
        }));
    }

    pub(super) fn ask_member(
        &self,
        to: SocketAddr,
        request: Bytes,
        done: oneshot::Sender<Result<Bytes, StreamFailure>>,
    ) {
        let (shared, streams) = (Arc::clone(&self.shared), Arc::clone(&self.streams));
        tokio::spawn(self.shared.panics.clone().contained("sends an operator's request", async move {
            let answer = operator::exchange(&shared.desk, &streams, to, request).await;
            // Sending fails only if the caller no longer waits.
            let _ = done.send(answer.inspect_err(|_| shared.note_failed_question(to)));
        }));
    }

    pub(super) fn rtts(&self) -> SortedMap<NodeId, Rtt> {
        self.node.rtts().collect_tree()
    }

    pub(super) fn has_responding_peer(&self) -> bool {
        self.streams.has_responding_peer()
    }

    pub(super) fn stats(&self) -> MemberStats {
        let (neighbours_connected, neighbours) = self.shared.neighbours.read();
        MemberStats {
            node: self.node.counters(),
            socket: self.socket.stats(),
            streams: self.streams.stats(),
            driver: DriverStats {
                keyrings_refused: self.keys.refused(),
                kept_message_bytes: self.node.kept_message_bytes() as u64,
                slow_subscribers: self.shared.router.slow_reader_notices(),
                values: self.node.values().len() as u64,
                neighbours,
                neighbours_connected,
                neighbours_refused: self.shared.neighbours.refused.read(),
                ..self.stats
            },
            health: HealthStats::of(&self.node),
            seal: self.seal.stats(),
            recording: self.recorder.as_ref().map(|recorder| recorder.stats).unwrap_or_default(),
            view: self.events.view_sizes(),
            work: WorkStats::of(&self.shared.gate),
            queues: self.node.queues(),
            rtts: *self.node.rtts_seen(),
            propagation: *self.node.propagation(),
        }
    }

    /// Closes the streams. Afterwards no requests are sent or answered.
    pub(super) fn close(&self) {
        self.streams.close();
    }
}

/// Limits a log to one line in a span of time, and counts the lines that are left out.
#[derive(Default, Debug)]
pub(super) struct Throttle {
    logged_at: Option<Time>,
    suppressed: u64,
}

impl Throttle {
    /// Like [`allows_every`](Self::allows_every), for one line in each [`LOG_EVERY`].
    pub(super) fn allows_at(&mut self, now: Time) -> Option<u64> {
        self.allows_every(LOG_EVERY, now)
    }

    /// Whether to log a line now. If so, returns how many lines were left out since the last one.
    pub(super) fn allows_every(&mut self, every: Duration, now: Time) -> Option<u64> {
        if self.logged_at.is_some_and(|said| now.since(said) < every) {
            self.suppressed += 1;
            return None;
        }
        self.logged_at = Some(now);
        Some(std::mem::take(&mut self.suppressed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_throttle_tells_how_much_it_swallowed() {
        let mut throttle = Throttle::default();
        let at = |ms| Time::from(Duration::from_millis(ms));
        assert_eq!(throttle.allows_at(at(0)), Some(0));
        assert_eq!(throttle.allows_at(at(10)), None);
        assert_eq!(throttle.allows_at(at(999)), None);
        assert_eq!(throttle.allows_at(at(1_000)), Some(2));
    }
}
