//! Gives the members of a world their identities. Streams have no TLS here, so a node gets every request, unless an
//! experiment has the certificates checked as a handshake does.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use rand::RngExt;
use serde::{Deserialize, Serialize};
use tidings_core::effect::{IdentityInput, Input, Outbox};
use tidings_core::identity::{IdentityCheck, IdentityMode, RuleBook, SignedRules, StartKeys, is_private_datagram};
use tidings_core::membership::NodeId;
use tidings_core::node::{Config, IdentityConfig, Liar, Lie, Node};
use tidings_core::time::Time;

use super::authority::{ALWAYS, IssuedCertificate, SimulatedAuthority};
use super::{HostIndex, World};
use crate::world::process::Process;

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
    checks_handshakes: bool,
    /// Which host has sent gossip to which, or had a stream with it. `None` unless an experiment watches that.
    talks: Option<BTreeSet<(HostIndex, HostIndex)>>,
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
    pub(crate) const fn has_identities(&self) -> bool {
        self.identities.config.is_some()
    }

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
        self.handle_network_input(host, IdentityInput::ApplyRules(rules).into());
        let result = self.output.identity.rules.take();
        result.transpose().map(drop).map_err(|error| error.to_string())
    }

    /// From now on, a stream needs certificates that both sides accept, each by its own clock and rules.
    pub(crate) const fn check_handshakes(&mut self) {
        self.identities.checks_handshakes = true;
    }

    /// Puts new files into the folder of the running member on `host`. It keeps the old ones if it refuses them.
    pub(crate) fn renew_certificate(&mut self, host: HostIndex, certificate: IssuedCertificate) -> Result<(), String> {
        self.trace.fault(self.net.now, &format!("renew {host}"));
        self.invariants.log_forged_gossip(self.net.now);
        let node = self.node_mut(host).expect("it runs");
        let attestation = certificate.attest(&Liar::message_to_attest(node));
        self.handle_network_input(host, IdentityInput::Renew(attestation, certificate.authorities()).into());
        self.output.identity.renewal.take().transpose().map_err(|error| error.to_string())?;
        self.give_certificate(host, certificate);
        Ok(())
    }

    /// Like [`step_clock`](Self::step_clock), for a running member with an identity, which reads the wall clock.
    pub(crate) fn step_clock_of_member(&mut self, host: HostIndex, by_secs: i64) {
        self.step_clock(host, by_secs);
        let unix_s = self.hosts[host].unix_ms(self.net.now) / 1_000;
        self.handle_network_input(host, IdentityInput::WallClock(unix_s).into());
    }

    /// Runs for a while, and returns each host that has sent gossip to another one, or has had a stream with it.
    pub(crate) fn talks_during(&mut self, span: std::time::Duration) -> BTreeSet<(HostIndex, HostIndex)> {
        self.identities.talks = Some(BTreeSet::new());
        self.run_for(span);
        self.identities.talks.take().unwrap_or_default()
    }

    pub(super) fn note_datagram(&mut self, from: HostIndex, to: SocketAddr, bytes: &[u8]) {
        if let Some(talks) = self.identities.talks.as_mut()
            && is_private_datagram(bytes)
        {
            talks.extend(self.hosts.at(to).map(|to| (from, to)));
        }
    }

    /// Whether a stream from `asker` to this address gets past its handshake.
    pub(super) fn shakes_hands(&mut self, asker: HostIndex, to: SocketAddr) -> bool {
        if !self.identities.checks_handshakes {
            return true;
        }
        let Some(to) = self.hosts.at(to) else { return true };
        let is_accepted = self.accepts_certificate(asker, to) && self.accepts_certificate(to, asker);
        if let Some(talks) = self.identities.talks.as_mut()
            && is_accepted
        {
            talks.extend([(asker, to), (to, asker)]);
        }
        is_accepted
    }

    fn accepts_certificate(&self, host: HostIndex, of: HostIndex) -> bool {
        let [own, other] = [host, of].map(|host| &self.identities.certificates[&host]);
        let rules = self.node(host).and_then(Process::as_tidings).and_then(Node::rules);
        let certified = own.authorities().verify(other.chain(), self.hosts[host].unix_ms(self.net.now) / 1_000);
        certified.is_ok_and(|certified| rules.is_none_or(|rules| !rules.access().is_revoked(&certified)))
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
            allows_default_policy: false,
            unix_s: self.hosts[index].unix_ms(self.net.now) / 1_000,
        };
        config.id = self.identities.id_salts.get(&config.id).map_or(config.id, |salt| NodeId((*salt).into()));
        let mut node = Node::with_identity(config, identity, now).unwrap_or_else(|error| self.fail(index, error));
        left_out.into_iter().for_each(|check| node.leave_out_check(check));
        node
    }
}
