//! The programs that set values, publish messages and ask queries. Each subscribes to all messages, and answers every
//! query at once. A model checks what each of them gets.

mod deliveries;
mod notices;
mod queries;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use rand::RngExt as _;
use serde::{Deserialize, Serialize};
use tidings_core::effect::Event;
use tidings_core::membership::NodeId;
use tidings_core::messaging::limits::{MessageRetention, QUERY_TIMEOUT};
use tidings_core::messaging::{HandlerReply, MessagingEvent, MessagingInput, MissedReason, OutgoingQuery};
use tidings_core::node::Node;
use tidings_core::time::Time;

use super::{HostIndex, World};
use crate::scenario::units::Size;
use crate::world::process::Process;
use deliveries::DeliveryModel;
use notices::NoticeModel;
use queries::QueryModel;

/// The topic of all messages and queries.
pub(crate) const SIMULATED_TOPIC: &str = "load";

/// Each program has values under so many keys at most.
const KEYS: u32 = 4;

/// The share of the changes of values that remove one.
const REMOVED_SHARE: f64 = 0.2;

/// The table `[messaging]` of a scenario. Each rate is for the whole cluster.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct MessagingLoad {
    pub(crate) values_per_s: f64,
    pub(crate) value_bytes: Size,
    pub(crate) messages_per_s: f64,
    pub(crate) message_bytes: Size,
    pub(crate) queries_per_s: f64,
    pub(crate) answer_bytes: Size,
}

/// What a program does.
#[derive(Clone, Copy, Debug)]
pub(crate) enum MessagingAction {
    ChangeValue,
    Publish,
    /// Asks all members that it knows.
    Query,
}

/// What the programs have got, apart from what the model checks.
#[derive(Default, Debug)]
pub(crate) struct MessagingFigures {
    /// For each delivery to another member, the time since the message was published.
    pub(crate) arrivals: Vec<Duration>,
    /// The deliveries that a notice has replaced.
    pub(crate) messages_lost: u64,
    /// For each notice that messages have expired: its time, the host that got it, and the nonce of their sender.
    pub(crate) expiries: Vec<(Time, HostIndex, u64)>,
    /// For each query, the time until its last result.
    pub(crate) queries: Vec<Duration>,
    pub(crate) answers_timed_out: u64,
    /// The actions that a member has refused, for a limit.
    pub(crate) refused: u64,
}

#[derive(Debug)]
pub(super) struct MessagingPrograms {
    load: MessagingLoad,
    pub(super) retention: MessageRetention,
    /// Numbers the actions, so that each has other data.
    serial: u64,
    deliveries: DeliveryModel,
    notices: NoticeModel,
    queries: QueryModel,
    /// The values that each start has set, by its nonce.
    values: BTreeMap<u64, BTreeMap<Arc<str>, Bytes>>,
    figures: MessagingFigures,
}

impl Default for MessagingLoad {
    fn default() -> Self {
        let values_per_s = 0.0;
        let messages_per_s = 0.0;
        let queries_per_s = 0.0;
        let bytes = Size(200);
        Self {
            values_per_s,
            value_bytes: bytes,
            messages_per_s,
            message_bytes: bytes,
            queries_per_s,
            answer_bytes: bytes,
        }
    }
}

impl MessagingLoad {
    /// Each kind of action, with the key and the value of its rate.
    pub(crate) const fn rates(&self) -> [(MessagingAction, &'static str, f64); 3] {
        [
            (MessagingAction::ChangeValue, "values_per_s", self.values_per_s),
            (MessagingAction::Publish, "messages_per_s", self.messages_per_s),
            (MessagingAction::Query, "queries_per_s", self.queries_per_s),
        ]
    }
}

impl World {
    /// Gives every process that starts from now on such a program.
    pub(crate) fn run_messaging_programs(&mut self, load: MessagingLoad, retention: MessageRetention) {
        self.messaging = Some(Box::new(MessagingPrograms {
            load,
            retention,
            serial: 0,
            deliveries: DeliveryModel::default(),
            notices: NoticeModel::default(),
            queries: QueryModel::default(),
            values: BTreeMap::new(),
            figures: MessagingFigures::default(),
        }));
    }

    /// Lets the program on `host` act.
    pub(crate) fn act_messaging(&mut self, host: HostIndex, action: MessagingAction) {
        let Some(input) = self.messaging_input(host, action) else { return };
        let now = self.net.now;
        let local = self.read_clocks(host).now;
        let (Some(programs), Some(Process::Tidings(node))) = (&mut self.messaging, &self.hosts[host].node) else {
            return;
        };
        if node.check_messaging(local, &input).is_err() {
            programs.figures.refused += 1;
            return;
        }
        let values = programs.values.entry(node.peer().nonce).or_default();
        match &input {
            MessagingInput::SetValue(key, data) => drop(values.insert(Arc::clone(key), data.clone())),
            MessagingInput::RemoveValue(key) => drop(values.remove(key)),
            MessagingInput::Query(query) => {
                programs.queries.begin(now, node.peer().nonce, query);
            }
            MessagingInput::Publish(..) | MessagingInput::Reply(..) => {}
        }
        let result = match action {
            MessagingAction::ChangeValue => self.give_input(host, input.into()),
            MessagingAction::Publish | MessagingAction::Query => self.handle_input(host, input.into()),
        };
        if let Err(error) = result {
            self.fail(host, format!("it refuses an input that passed its check: {error}"));
        }
    }

    /// Runs until each running program has all messages or a notice, all results, and the values of all others.
    ///
    /// # Errors
    /// What is still missing when all messages have expired.
    pub(crate) fn settle_messaging(&mut self) -> Result<(), String> {
        let Some(programs) = &self.messaging else { return Ok(()) };
        let deadline = self.net.now + programs.retention.kept_for + Duration::from_secs(30);
        while self.check_messaging().is_err() && self.net.now < deadline {
            self.run_for(Duration::from_secs(1));
        }
        self.check_messaging()
    }

    /// Checks that each subscriber has the last message of each running publisher, if that is from `since` or later.
    pub(crate) fn check_caught_up(&self, since: Time) -> Result<(), String> {
        let Some(programs) = &self.messaging else { return Ok(()) };
        let (hosts, nonces): (Vec<_>, Vec<_>) = self.readers().into_iter().unzip();
        hosts.iter().zip(&nonces).try_for_each(|(host, nonce)| {
            programs.deliveries.check_caught_up(*nonce, &nonces, since).map_err(|what| format!("host {host}: {what}"))
        })
    }

    /// Whether a notice still holds at a subscriber that suspects no partition.
    pub(crate) fn has_lasting_notice(&self) -> bool {
        let holds = |nonce| self.messaging.as_ref().is_some_and(|programs| programs.notices.holds(nonce));
        let partition = |host| self.node(host).and_then(Process::as_tidings).and_then(Node::partition_since);
        self.readers().into_iter().any(|(host, nonce)| holds(nonce) && partition(host).is_none())
    }

    /// The latest beginning of a handler after the deadline of its query.
    pub(crate) fn latest_handler(&self) -> Duration {
        self.messaging.as_ref().map_or(Duration::ZERO, |programs| programs.queries.latest_run)
    }

    pub(crate) fn messaging_figures(&self) -> Option<&MessagingFigures> {
        self.messaging.as_ref().map(|programs| &programs.figures)
    }

    /// Gives the program on `host` what its node has reported. Returns the program's replies to queries.
    pub(super) fn follow_messaging(
        &mut self,
        host: HostIndex,
        events: &[Event],
        messaging: Vec<MessagingEvent>,
    ) -> Vec<MessagingInput> {
        let (Some(programs), Some(Process::Tidings(node))) = (&mut self.messaging, &mut self.hosts[host].node) else {
            return Vec::new();
        };
        let now = self.net.now;
        let me = node.peer();
        let mut replies = Vec::new();
        programs.deliveries.note_members(now, node, events);
        let MessagingPrograms { deliveries, notices, queries, figures, load, .. } = &mut **programs;
        let checked = messaging.into_iter().try_for_each(|event| match event {
            MessagingEvent::Value(_) => Ok(()),
            MessagingEvent::Message(message) => deliveries.note_message(now, &me, &message, figures),
            MessagingEvent::Missed(missed, _) => {
                notices.note_notice(now, me.nonce, &missed);
                if let Some(sender) = missed.sender.as_ref().filter(|_| missed.reason == MissedReason::Expired) {
                    figures.expiries.push((now, host, sender.start));
                }
                deliveries.note_notice(me.nonce, &missed)
            }
            MessagingEvent::LastingNotices(lasting) => {
                notices.note_lasting(me.nonce, !lasting.is_empty());
                Ok(())
            }
            MessagingEvent::Question(query) => {
                let answer = data_of(queries.note_question(now, host, &me, &query)?, load.answer_bytes);
                replies.push(MessagingInput::Reply(query.id, HandlerReply::Data(answer)));
                Ok(())
            }
            MessagingEvent::Answer(answer) => queries.note_answer(now, &answer, load.answer_bytes, figures),
        });
        let bounds = programs.retention;
        let kept = node.kept_message_bytes();
        if let Err(what) = checked.and_then(|()| check_kept_bytes(kept, bounds, self.hosts.len())) {
            self.fail(host, what);
        }
        replies
    }

    fn messaging_input(&mut self, host: HostIndex, action: MessagingAction) -> Option<MessagingInput> {
        let node = self.hosts[host].node.as_ref()?.as_tidings()?;
        // A program gets its member only after the first input.
        node.own_records().first()?;
        let programs = self.messaging.as_mut()?;
        programs.serial += 1;
        let serial = programs.serial;
        let load = programs.load;
        let topic = SIMULATED_TOPIC.into();
        Some(match action {
            MessagingAction::ChangeValue => {
                let key = format!("key-{}", self.net.rng.random_range(0..KEYS)).into();
                match self.net.rng.random_bool(REMOVED_SHARE) {
                    true => MessagingInput::RemoveValue(key),
                    false => MessagingInput::SetValue(key, data_of(serial, load.value_bytes)),
                }
            }
            MessagingAction::Publish => MessagingInput::Publish(topic, data_of(serial, load.message_bytes)),
            MessagingAction::Query => {
                let members = node.present_members().iter().map(|peer| peer.id).collect();
                let data = data_of(serial, Size(size_of::<u64>()));
                MessagingInput::Query(OutgoingQuery { number: serial, members, topic, data, timeout: QUERY_TIMEOUT })
            }
        })
    }

    fn check_messaging(&self) -> Result<(), String> {
        let Some(programs) = &self.messaging else { return Ok(()) };
        let readers: Vec<_> = self.running().filter_map(|(host, node)| Some((host, node.as_tidings()?))).collect();
        let nonces: Vec<_> = readers.iter().map(|(_, node)| node.peer().nonce).collect();
        let mut expected = BTreeMap::<(NodeId, &str), &Bytes>::new();
        for peer in readers.iter().map(|(_, node)| node.peer()) {
            let own = programs.values.get(&peer.nonce).into_iter().flatten();
            expected.extend(own.map(|(key, data)| ((peer.id, &**key), data)));
        }
        readers.iter().try_for_each(|(host, node)| {
            let mut values = node.values().iter().map(|value| ((value.member.peer.id, &*value.key), &value.data));
            if node.values().len() != expected.len() || values.any(|(key, data)| expected.get(&key) != Some(&data)) {
                return Err(format!("host {host}: its values are not those that the running members have set"));
            }
            let checked = programs.deliveries.check_end(self.net.now, node.peer().nonce, &nonces, programs.retention);
            checked.and(programs.queries.check_end(node.peer().nonce)).map_err(|what| format!("host {host}: {what}"))
        })
    }
}

/// Each sender may have one message more that waits.
fn check_kept_bytes(kept: usize, bounds: MessageRetention, senders: usize) -> Result<(), String> {
    let limit = bounds.own_bytes + bounds.others_bytes + bounds.waiting_bytes + senders * 4 * 1_024;
    if kept <= limit { Ok(()) } else { Err(format!("it keeps {kept} bytes of messages, and the limit is {limit}")) }
}

/// Data that no other number gives, if it has room for the number.
fn data_of(number: u64, Size(bytes): Size) -> Bytes {
    (0..bytes).map(|at| number.to_le_bytes()[at % 8] ^ (at / 8) as u8 ^ (at / 2_048) as u8).collect()
}
