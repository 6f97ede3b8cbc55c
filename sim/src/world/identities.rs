//! Gives the members of a world their identities. Streams have no TLS here, so a node gets every request.

use std::collections::BTreeMap;

use rand::RngExt;
use serde::{Deserialize, Serialize};
use tidings_core::effect::{Input, Outbox};
use tidings_core::identity::{IdentityCheck, IdentityMode, RuleBook, SignedRules, StartKeys};
use tidings_core::membership::NodeId;
use tidings_core::node::{Config, IdentityConfig, Liar, Lie, Node};
use tidings_core::time::Time;

use super::authority::{ALWAYS, IssuedCertificate, SimulatedAuthority};
use super::{HostIndex, World};
use crate::process::Process;

/// The table `[identities]` of a scenario.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct IdentitiesConfig {
    pub(crate) mode: IdentityMode,
    /// The check that no member makes.
    #[serde(skip)]
    pub(crate) left_out: Option<IdentityCheck>,
}

#[derive(Default, Debug)]
pub(super) struct HostIdentities {
    /// `None` if the members have only a cluster key.
    config: Option<IdentitiesConfig>,
    /// A host that was given no certificate is an agent with its own name.
    certificates: BTreeMap<HostIndex, IssuedCertificate>,
    /// What a data directory keeps, so that the next start has the same id.
    id_salts: BTreeMap<NodeId, u32>,
    liars: BTreeMap<HostIndex, Liar>,
    /// What the liar with the next input says, and about which member.
    next_lie: Option<(Lie, NodeId)>,
}

impl HostIdentities {
    /// Lets the attacker on `host` act, if there is one. Returns the input that its node gets.
    pub(super) fn lie_before<'a>(
        &mut self,
        host: HostIndex,
        process: &mut Process,
        input: Input<'a>,
        out: &mut Outbox,
    ) -> Input<'a> {
        let (Some(liar), Process::Tidings(node)) = (self.liars.get_mut(&host), process) else { return input };
        if let Some((lie, victim)) = self.next_lie.take() {
            liar.tell(node, lie, victim, out);
        }
        match input {
            Input::Datagram { bytes, .. } if liar.claim_to_reach(node, bytes, out) => Input::Wake,
            input => input,
        }
    }

    pub(super) fn lie_after(&self, host: HostIndex, process: &mut Process, out: &mut Outbox) {
        if let (true, Process::Tidings(node)) = (self.liars.contains_key(&host), process) {
            Liar::falsify_answers(node, out);
        }
    }

    pub(super) fn save_id(&mut self, process: &Process) {
        self.id_salts.extend(process.as_tidings().and_then(Node::id_salt).map(|salt| (process.peer().id, salt)));
    }
}

impl World {
    /// From now on, members start with identities.
    pub(crate) const fn set_identities(&mut self, config: IdentitiesConfig) {
        self.identities.config = Some(config);
    }

    /// Sets the certificate for the next start on `host`, which need not exist yet.
    pub(crate) fn give_certificate(&mut self, host: HostIndex, certificate: IssuedCertificate) {
        self.identities.certificates.insert(host, certificate);
    }

    /// From now on, the member on `host` gives false answers over streams, and claims to reach every suspect.
    pub(crate) fn take_over(&mut self, host: HostIndex, liar: Liar) {
        self.invariants.log_forged_gossip(self.net.now);
        self.identities.liars.insert(host, liar);
    }

    /// Makes a member that was taken over tell a lie.
    pub(crate) fn tell_lie(&mut self, host: HostIndex, lie: Lie, victim: NodeId) {
        self.trace.fault(self.net.now, &format!("{host} says of {victim}: {lie:?}"));
        self.identities.next_lie = Some((lie, victim));
        self.handle_network_input(host, Input::Wake);
    }

    /// Hands an operator's rules to the member on `host`.
    pub(crate) fn apply_rules(&mut self, host: HostIndex, rules: SignedRules) -> Result<(), String> {
        // The invariants take each stored instance to be shown, which a policy ends as a lie does.
        self.invariants.log_forged_gossip(self.net.now);
        self.node_mut(host).expect("it runs").apply_rules(rules).map_err(|error| error.to_string())?;
        self.handle_network_input(host, Input::Wake);
        Ok(())
    }

    pub(super) fn new_node(&mut self, index: HostIndex, mut config: Config, now: Time) -> Node {
        let Some(IdentitiesConfig { mode, left_out }) = self.identities.config else { return Node::new(config, now) };
        let of_agent = || SimulatedAuthority::of(&config.cluster).issue(&format!("agent/{}", config.name), ALWAYS);
        let certificate = self.identities.certificates.entry(index).or_insert_with(of_agent);
        let keys = StartKeys::new(&self.net.rng.random(), self.net.rng.random());
        let identity = IdentityConfig {
            mode,
            attestation: certificate.attest(&keys.message_to_attest(&config.cluster)),
            keys,
            authorities: certificate.authorities(),
            rules: RuleBook::new(&config.cluster, &[RuleBook::DEFAULT_OPERATORS]),
            unix_s: self.hosts[index].unix_ms(self.net.now) / 1_000,
        };
        config.id = self.identities.id_salts.get(&config.id).map_or(config.id, |salt| NodeId((*salt).into()));
        let mut node = Node::with_identity(config, identity, now).unwrap_or_else(|error| self.fail(index, error));
        left_out.into_iter().for_each(|check| node.leave_out_check(check));
        node
    }
}
