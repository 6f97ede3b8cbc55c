//! Detects at a start that the data directory is a copy of one that is still in use. Machine images and cloned virtual
//! machines contain such copies. The check asks the address at which the last start listened.

use std::net::SocketAddr;
use std::time::Duration;

use crate::NODE_LOG;
use crate::host::clock::{MemberClock, unix_ms};
use crate::host::random::{NoRandomBytes, random};
use crate::net::hello_probe::{HelloProbe, HelloSize};
use crate::trust::rotate::Trust;
use tidings_core::membership::NodeId;
use tidings_core::node::Config;

/// How long to wait for each answer. If nothing arrives from the old address, the start is delayed by this time for
/// each try of the probe.
const ANSWERS_WITHIN: Duration = Duration::from_millis(100);

/// Gives the member a new id if a member with its id still runs at `last`, the address of its last start.
///
/// # Errors
/// [`NoRandomBytes`].
pub(crate) async fn replace_copied_id(
    config: &mut Config,
    last: SocketAddr,
    trust: &Trust,
    clock: MemberClock,
) -> Result<(), NoRandomBytes> {
    let mut probe = HelloProbe::new(&config.cluster, trust, clock.now(), last)?;
    let copied = trust.member_id(config.id);
    if probe.ask(HelloSize::Smallest, ANSWERS_WITHIN).await.is_ok_and(|member| member.id == copied) {
        config.id = NodeId(random()?);
        config.epoch = unix_ms() / 1_000;
        tracing::warn!(target: NODE_LOG, "the member {copied} of this data directory still runs at {last}: the \
            directory is a copy. This member takes the new id {} and keeps its own services",
            trust.member_id(config.id));
    }
    Ok(())
}
