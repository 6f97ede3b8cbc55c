//! Private metadata: what an interface stores in an instance for itself, because a record has no field for it.

use std::borrow::Cow;

use tidings_core::records::{Instance, PackedInstance};

/// The key with an operator's changes of a leased instance, which move along with it.
pub(crate) const OPERATOR_CHANGES: &str = "tidings-operator";

/// The key that says when and where a client has registered an instance that another agent has taken over since.
pub(crate) const TAKEN_OVER: &str = "tidings-taken-over";

/// The key that marks an instance that can move, and whose agent requires a token for changes.
pub(crate) const GUARDED: &str = "tidings-guarded";

/// The key with the parts of a registration through Consul's API that the record cannot hold.
pub(super) const CONSUL_ORIGINAL: &str = "tidings-consul";

/// The keys of private metadata. Members of f32790b write and read the first three.
const PRIVATE_KEYS: [&str; 7] = [
    "tidings-etcd-value",
    "tidings-etcd-lease",
    "tidings-eureka",
    OPERATOR_CHANGES,
    TAKEN_OVER,
    GUARDED,
    CONSUL_ORIGINAL,
];

/// The private keys that mark an instance whose id is meant for the whole cluster, each with its own set of ids.
const ID_SPACES: [&str; 2] = ["tidings-etcd-lease", "tidings-eureka"];

/// The metadata that clients see.
pub(crate) fn public_meta(instance: &Instance) -> impl Iterator<Item = (&str, &str)> {
    instance.meta.iter().map(|(key, value)| (&**key, &**value)).filter(|(key, _)| !is_private(key))
}

/// The record as clients see it.
pub(crate) fn public_record(instance: &Instance) -> Cow<'_, Instance> {
    let mut record = Cow::Borrowed(instance);
    if instance.meta.keys().any(|key| is_private(key)) {
        record.to_mut().meta.retain(|key, _| !is_private(key));
    }
    record
}

/// The set of ids in which the id of this instance is unique. `None` if it is unique only within its member.
pub(super) fn id_space(instance: &Instance) -> Option<&'static str> {
    ID_SPACES.into_iter().find(|key| instance.meta.contains_key(*key))
}

/// Whether the instance has an [`id_space`].
pub(super) fn has_id_space(instance: &PackedInstance) -> bool {
    ID_SPACES.into_iter().any(|key| instance.has_meta(key))
}

fn is_private(key: &str) -> bool {
    PRIVATE_KEYS.contains(&key)
}
