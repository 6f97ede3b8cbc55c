//! The model of notices: they are prompt, they end, and none is about a member that cannot have lost a message.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tidings_core::messaging::Missed;
use tidings_core::time::Time;

use crate::world::process::Process;
use crate::world::{HostIndex, World};

/// A subscriber must have a notice this long after the last path from a publisher has closed: the three seconds of the
/// promise, and the detection, which other faults slow down.
const NOTICE_WITHIN: Duration = Duration::from_secs(15);

/// The same for a subscriber that no member reaches. It does not depend on the detection.
const ISOLATION_NOTICE_WITHIN: Duration = Duration::from_secs(5);

/// All maps are by the nonces of starts.
#[derive(Default, Debug)]
pub(super) struct NoticeModel {
    /// The subscribers at which a notice holds.
    holding: BTreeSet<u64>,
    /// When a subscriber last got a notice about a sender, or about all.
    told_at: BTreeMap<(u64, Option<u64>), Time>,
    /// Since when no message of a publisher can reach a subscriber.
    cut_since: BTreeMap<(u64, u64), Time>,
    /// Since when no member at all reaches such a subscriber.
    isolated_since: BTreeMap<HostIndex, Time>,
}

impl NoticeModel {
    pub(super) fn note_lasting(&mut self, subscriber: u64, holds: bool) {
        match holds {
            true => self.holding.insert(subscriber),
            false => self.holding.remove(&subscriber),
        };
    }

    pub(super) fn note_notice(&mut self, now: Time, subscriber: u64, missed: &Missed) {
        self.told_at.insert((subscriber, missed.sender.as_ref().map(|sender| sender.start)), now);
    }

    pub(super) fn holds(&self, subscriber: u64) -> bool {
        self.holding.contains(&subscriber)
    }

    /// Whether a subscriber has got a notice about this sender, or about all, since that time.
    fn was_told(&self, subscriber: u64, sender: u64, since: Time) -> bool {
        [None, Some(sender)].iter().any(|about| self.told_at.get(&(subscriber, *about)).is_some_and(|at| *at >= since))
    }
}

impl World {
    /// Checks that each subscriber which is cut off from a publisher knows it. Call this after each change of links.
    pub(crate) fn check_prompt_notices(&mut self) -> Result<(), String> {
        let cut = self.cut_subscriptions();
        let now = self.net.now;
        let is_isolated =
            |to: &HostIndex| self.running().all(|(from, _)| from == *to || !self.net.link.is_open(from, *to));
        let isolated: BTreeSet<HostIndex> = cut.values().map(|(to, _)| *to).filter(is_isolated).collect();
        let Some(model) = self.messaging.as_mut().map(|programs| &mut programs.notices) else { return Ok(()) };
        model.cut_since.retain(|pair, _| cut.contains_key(pair));
        model.isolated_since.retain(|host, _| isolated.contains(host));
        for ((subscriber, publisher), (to, from)) in cut {
            let since = *model.cut_since.entry((subscriber, publisher)).or_insert(now);
            let isolated_since = isolated.contains(&to).then(|| *model.isolated_since.entry(to).or_insert(now));
            let isolated_for = now.since(isolated_since.unwrap_or(now).max(since));
            if model.holds(subscriber) || model.was_told(subscriber, publisher, since) {
                model.told_at.insert((subscriber, Some(publisher)), now);
            } else if now.since(since) > NOTICE_WITHIN || isolated_for > ISOLATION_NOTICE_WITHIN {
                return Err(format!(
                    "host {to} has no notice, and is cut off from host {from} for {:?}",
                    now.since(since)
                ));
            }
        }
        Ok(())
    }

    /// Checks that no notice about a running member has come since a time.
    pub(crate) fn check_no_notice_since(&self, since: Time) -> Result<(), String> {
        let Some(programs) = &self.messaging else { return Ok(()) };
        let readers = self.readers();
        for (host, subscriber) in &readers {
            if readers.iter().any(|(_, sender)| programs.notices.was_told(*subscriber, *sender, since)) {
                return Err(format!("host {host} has got a notice about a running member without any fault"));
            }
        }
        Ok(())
    }

    /// The hosts that run tidings, each with the nonce of its start.
    pub(super) fn readers(&self) -> Vec<(HostIndex, u64)> {
        self.running().filter_map(|(host, node)| Some((host, node.as_tidings()?.peer().nonce))).collect()
    }

    /// The subscribers that run freely, each with a known publisher from which no path leads to it; and their hosts.
    fn cut_subscriptions(&self) -> BTreeMap<(u64, u64), (HostIndex, HostIndex)> {
        let mut cut = BTreeMap::new();
        if self.net.link.loss() > 0.0 {
            return cut;
        }
        let Some(programs) = self.messaging.as_ref() else { return cut };
        let readers = self.readers();
        let is_ready = |host| {
            self.node(host).and_then(Process::as_tidings).is_some_and(|node| node.is_ready() && !node.has_left())
        };
        for (from, publisher) in &readers {
            let reached = self.reached_from(*from);
            for (to, subscriber) in readers.iter().filter(|(to, _)| !reached.contains(to) && is_ready(*to)) {
                if self.ground_truth().runs_normally(*to)
                    && programs.deliveries.knows_publisher(*subscriber, *publisher)
                {
                    cut.insert((*subscriber, *publisher), (*to, *from));
                }
            }
        }
        cut
    }

    fn reached_from(&self, first: HostIndex) -> Vec<HostIndex> {
        let mut rest: Vec<HostIndex> = self.running().map(|(host, _)| host).filter(|host| *host != first).collect();
        let mut reached = vec![first];
        let mut visited = 0;
        while let Some(&host) = reached.get(visited) {
            reached.extend(rest.extract_if(.., |other| self.net.link.is_open(host, *other)));
            visited += 1;
        }
        reached
    }
}
