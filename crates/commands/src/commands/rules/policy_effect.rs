//! What the running members would lose by a new policy.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use tidings_core::collect::CollectTree as _;
use tidings_core::identity::{AccessRules, IdentityName, IdentityRight};
use tidings_core::messaging::TopicRights;

use tidings_agent_runtime::v2::{InstanceJson, MemberJson};

/// Each right, with what ends without it.
const RIGHTS: [(IdentityRight, &str); 3] = [
    (IdentityRight::Change, "which hides what clients of other registries have registered there"),
    (IdentityRight::Import, "which hides its imports"),
    (IdentityRight::Keys, "and could not change the cluster keys"),
];

#[derive(Default, Debug, Serialize)]
pub(super) struct PolicyEffect {
    pub(super) hidden_instances: Vec<HiddenInstance>,
    lost_topics: Vec<LostTopics>,
    lost_rights: Vec<LostRight>,
}

#[derive(Debug, Serialize)]
pub(super) struct HiddenInstance {
    service: String,
    instance: String,
    member: String,
    reason: String,
}

#[derive(Debug, Serialize)]
struct LostTopics {
    identity: IdentityName,
    topics: Vec<String>,
}

#[derive(Debug, Serialize)]
struct LostRight {
    identity: IdentityName,
    right: IdentityRight,
    #[serde(skip)]
    consequence: &'static str,
}

/// What runs in the cluster.
pub(super) struct RunningCluster {
    /// By the id of their member.
    identities: BTreeMap<String, IdentityName>,
    pub(super) instances: Vec<InstanceJson>,
}

impl RunningCluster {
    pub(super) fn new(cluster: &str, members: Vec<MemberJson>, instances: Vec<InstanceJson>) -> Self {
        let identity = |member: MemberJson| Some((member.member_id, IdentityName::new(cluster, &member.identity?)));
        Self { identities: members.into_iter().filter_map(identity).collect_tree(), instances }
    }

    pub(super) fn identities(&self) -> BTreeSet<&IdentityName> {
        self.identities.values().collect_tree()
    }
}

impl PolicyEffect {
    pub(super) fn of(old: &AccessRules, new: &AccessRules, running: &RunningCluster) -> Self {
        let mut effect = Self::default();
        for one in &running.instances {
            let Some(identity) = running.identities.get(&one.member_id) else { continue };
            // The API leaves out the private metadata, for which an entry needs this right.
            let as_entry = |rules: &AccessRules| {
                one.entry_zone.as_ref().map_or(Ok(()), |_| rules.check_right(identity, IdentityRight::Change))
            };
            let check =
                |rules: &AccessRules| rules.check_instance(identity, &one.record).and_then(|()| as_entry(rules));
            if let (Ok(()), Err(forbidden)) = (check(old), check(new)) {
                effect.hidden_instances.push(HiddenInstance {
                    service: one.record.service.to_string(),
                    instance: one.record.id.to_string(),
                    member: one.member.to_string(),
                    reason: forbidden.to_string(),
                });
            }
        }
        for identity in running.identities() {
            let topics = lost_topics(&old.topics_of(identity), &new.topics_of(identity));
            if !topics.is_empty() {
                effect.lost_topics.push(LostTopics { identity: identity.clone(), topics });
            }
            for (right, consequence) in RIGHTS {
                if old.check_right(identity, right).is_ok() && new.check_right(identity, right).is_err() {
                    effect.lost_rights.push(LostRight { identity: identity.clone(), right, consequence });
                }
            }
        }
        effect
    }

    /// The API does not say which agent imports an instance, or which leases are those of other registries' clients.
    pub(super) fn may_hide_instances(&self) -> bool {
        !self.hidden_instances.is_empty() || self.lost_rights.iter().any(|lost| lost.right != IdentityRight::Keys)
    }

    /// A sentence for each loss.
    pub(super) fn sentences(&self) -> impl Iterator<Item = String> {
        let instances = self
            .hidden_instances
            .iter()
            .map(|one| format!("{:?} at {:?} would be hidden: {}", one.instance, one.member, one.reason));
        let topics = self
            .lost_topics
            .iter()
            .map(|one| format!("{} would lose the topics {:?}; name them in topics", one.identity, one.topics));
        let rights = self
            .lost_rights
            .iter()
            .map(|one| format!("{} would lose the right {}, {}", one.identity, one.right, one.consequence));
        instances.chain(topics).chain(rights)
    }
}

/// The old patterns that no new one covers.
fn lost_topics(old: &TopicRights, new: &TopicRights) -> Vec<String> {
    let patterns = match old {
        TopicRights::All => vec!["*".to_owned()],
        TopicRights::Only(patterns) => patterns.to_vec(),
    };
    patterns.into_iter().filter(|pattern| !new.allows(pattern)).collect()
}
