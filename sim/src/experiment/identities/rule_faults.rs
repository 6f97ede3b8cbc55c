//! A random trial of the rules under the faults of certificates and clocks, checked against a model.
//!
//! Operators sign rules on both sides of a partition. Ten seconds after its end, each member must have the rules of the
//! model. Only one that cannot verify them may instead report that.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom as _;
use tidings_core::identity::{ClusterRules, IdentityName, SignedRules};
use tidings_core::node::Node;
use tidings_core::records::Instance;

use super::{CLUSTER, SECOND, WEB, in_ms};
use crate::experiment::Measurement;
use crate::world::authority::{ALWAYS, IssuedCertificate, SimulatedAuthority};
use crate::world::{HostIndex, IdentitiesConfig, World, check};

/// A seed, three members of `service/web`, and two agents.
const NODES_MIN: usize = 6;

/// The time after the end of the partition in which the members must agree.
const SETTLES_WITHIN: Duration = Duration::from_secs(10);

/// By how many seconds a clock is wrong.
const CLOCK_STEPS: [i64; 6] = [-86_400, -3_600, -600, 600, 3_600, 86_400];

/// The longest partition is longer than the time after which a member is declared down.
const PARTITION_SECONDS: [u32; 4] = [2, 5, 20, 45];

/// What is wrong at one host.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum HostFault {
    None,
    CertificateExpires,
    IntermediateExpires,
    WrongClock,
    /// Its files are never renewed, so it does not learn of a new root.
    OldFiles,
}

/// Rules that an agent has taken from an operator.
struct AppliedRules {
    operator: &'static str,
    rules: ClusterRules,
    signed: SignedRules,
}

struct Trial<'a> {
    world: &'a mut World,
    faults: Vec<HostFault>,
    old: SimulatedAuthority,
    /// `None` if the root does not change.
    new: Option<SimulatedAuthority>,
    /// Whether the members trust only the new root.
    is_old_dropped: bool,
    applied: Vec<AppliedRules>,
    began_s: u64,
}

pub(in crate::experiment) fn run(world: &mut World, nodes: usize) -> Result<Vec<Measurement>, String> {
    let mut trial = Trial::start(world, nodes.max(NODES_MIN))?;
    trial.change_rules(0, "operator/bob", |_, _| {});
    trial.begin_faults();
    trial.change_rules_in_partition();
    let (healed_at, mut settled_at) = (trial.world.now(), trial.world.now());
    while trial.world.now() < healed_at + SETTLES_WITHIN {
        let is_settled = trial.check_rules().is_ok();
        trial.world.run_for(SECOND / 10);
        settled_at = if is_settled { settled_at } else { trial.world.now() };
    }
    trial.check_rules()?;
    trial.check_revoked()?;
    trial.check_new_member()?;
    check::no_node_has_stopped(trial.world)?;
    Ok(vec![in_ms("rules_settled_ms", settled_at.since(healed_at))])
}

fn identity_of(host: HostIndex) -> String {
    if WEB.contains(&host) { "service/web".to_owned() } else { format!("agent/n{host}") }
}

impl<'a> Trial<'a> {
    fn start(world: &'a mut World, nodes: usize) -> Result<Self, String> {
        use HostFault::*;
        world.set_identities(IdentitiesConfig::default());
        world.keep_all_views();
        world.check_handshakes();
        let kinds = [None, None, None, CertificateExpires, IntermediateExpires, WrongClock, OldFiles];
        // The seed is sound, so that a new member can join in the end.
        let faults =
            (0..nodes).map(|host| if host == 0 { None } else { *kinds.choose(world.rng()).expect("there are some") });
        let faults = faults.collect();
        let new = world.rng().random_bool(0.5).then(|| SimulatedAuthority::named("new", CLUSTER));
        let old = SimulatedAuthority::of(CLUSTER);
        let applied = Vec::new();
        let mut trial = Self { world, faults, old, new, is_old_dropped: false, applied, began_s: 0 };
        for host in 0..nodes {
            trial.world.give_certificate(host, trial.old.issue(&identity_of(host), ALWAYS));
            trial.world.add_node(if host == 0 { &[] } else { &[0] });
            trial.register(host, 80)?;
            trial.world.run_for(SECOND / 100);
        }
        trial.world.run_for(2 * SECOND);
        trial.world.run_until_settled(60 * SECOND);
        trial.began_s = trial.true_ms() / 1_000;
        check::settled(trial.world).map(|()| trial)
    }

    fn true_ms(&mut self) -> u64 {
        self.world.read_clocks(0).unix_us / 1_000
    }

    fn node(&self, host: HostIndex) -> &Node {
        self.world.node(host).and_then(|process| process.as_tidings()).expect("no member ends")
    }

    fn rules_at(&self, host: HostIndex) -> &ClusterRules {
        self.node(host).rules().expect("it has an identity").access().rules()
    }

    fn register(&mut self, host: HostIndex, port: u16) -> Result<(), String> {
        let service = if WEB.contains(&host) { "web" } else { "orders" };
        let addr = SocketAddr::new(self.node(host).peer().addr.ip(), port);
        let instance = Instance::new(service, addr).expect("a valid name").with_id(&format!("{host}-{port}"));
        self.world.register(host, instance).map_err(|error| error.to_string())
    }

    /// The files that the issuer gives a host now.
    fn files_of(&self, host: HostIndex, issuer: &SimulatedAuthority) -> IssuedCertificate {
        let identity = identity_of(host);
        let brief = self.began_s..self.began_s + 5;
        let certificate = match self.faults.get(host) {
            Some(HostFault::CertificateExpires) => issuer.issue(&identity, brief),
            Some(HostFault::IntermediateExpires) => {
                issuer.intermediate("middle", brief).issue(&identity, self.began_s..ALWAYS.end)
            }
            _ => issuer.issue(&identity, self.began_s..ALWAYS.end),
        };
        let old = (!self.is_old_dropped).then_some(&self.old);
        certificate.trusting(&old.into_iter().chain(&self.new).collect::<Vec<_>>())
    }

    fn renew_all(&mut self, from_new_root: bool) {
        for host in (0..self.faults.len()).filter(|host| self.faults[*host] != HostFault::OldFiles).collect::<Vec<_>>()
        {
            let files = self.files_of(host, self.new.as_ref().filter(|_| from_new_root).unwrap_or(&self.old));
            // A member refuses files that have expired, by its clock.
            let _ = self.world.renew_certificate(host, files);
        }
        self.world.run_for(SECOND);
    }

    fn begin_faults(&mut self) {
        self.renew_all(false);
        if self.new.is_some() {
            self.renew_all(true);
            self.is_old_dropped = self.world.rng().random();
            self.renew_all(true);
        }
        for host in
            (0..self.faults.len()).filter(|host| self.faults[*host] == HostFault::WrongClock).collect::<Vec<_>>()
        {
            let step = *CLOCK_STEPS.choose(self.world.rng()).expect("there are some");
            self.world.step_clock_of_member(host, step);
        }
        self.world.run_for(6 * SECOND);
    }

    fn change_rules_in_partition(&mut self) {
        let hosts = 0..self.faults.len();
        let (left, right): (Vec<_>, Vec<_>) = hosts.partition(|_| self.world.rng().random());
        self.world.partition(&[left, right]);
        let span = SECOND * *PARTITION_SECONDS.choose(self.world.rng()).expect("there are some");
        let changes = self.world.rng().random_range(1..6);
        for _ in 0..changes {
            self.world.run_for(span / changes);
            self.draw_change();
        }
        self.world.heal();
    }

    /// Ann may be revoked, and goes on signing. She revokes no operator, so the model has an answer.
    fn draw_change(&mut self) {
        let agents: Vec<_> = (0..self.faults.len()).filter(|host| !WEB.contains(host)).collect();
        let door = *agents.choose(self.world.rng()).expect("there is the seed");
        let revoke = |identity| {
            move |rules: &mut ClusterRules, now_ms: u64| {
                rules.revoked.insert(IdentityName::new(CLUSTER, identity), now_ms / 1_000);
            }
        };
        let allow_more = |rules: &mut ClusterRules, now_ms: u64| {
            rules.policy.allow[0].services.push(format!("service-{now_ms}"));
            rules.policy_at_ms = now_ms;
        };
        match self.world.rng().random_range(0..6) {
            0 => self.change_rules(door, "operator/bob", revoke("service/web")),
            1 => self.change_rules(door, "operator/ann", revoke("service/web")),
            2 => self.change_rules(door, "operator/bob", revoke("operator/ann")),
            3 => self.change_rules(door, "operator/bob", allow_more),
            _ => self.change_rules(door, "operator/ann", allow_more),
        }
    }

    /// Does what the operator's commands do. The agent on `door` may refuse the rules.
    fn change_rules(&mut self, door: HostIndex, operator: &'static str, change: impl FnOnce(&mut ClusterRules, u64)) {
        let mut rules = self.rules_at(door).clone();
        let now_ms = self.true_ms();
        change(&mut rules, now_ms);
        rules.signed_at_ms = now_ms;
        let is_new = !self.applied.is_empty() && (self.is_old_dropped || self.world.rng().random());
        let signed =
            self.new.as_ref().filter(|_| is_new).unwrap_or(&self.old).issue(operator, ALWAYS).sign_rules(&rules);
        if self.world.apply_rules(door, signed.clone()).is_ok() {
            self.applied.push(AppliedRules { operator, rules, signed });
        }
        self.world.run_for(SECOND / 10);
    }

    /// The model: without what a revoked operator has signed, the latest policy and all revocations.
    fn expected_rules(&self) -> ClusterRules {
        let ann = IdentityName::new(CLUSTER, "operator/ann");
        let is_ann_revoked = self.applied.iter().any(|one| one.rules.revoked.contains_key(&ann));
        let mut all = ClusterRules::default();
        for AppliedRules { rules, .. } in
            self.applied.iter().filter(|one| !is_ann_revoked || one.operator != ann.as_str())
        {
            if rules.policy_at_ms > all.policy_at_ms {
                all.policy = rules.policy.clone();
                all.policy_at_ms = rules.policy_at_ms;
            }
            for (identity, until) in &rules.revoked {
                all.revoked.entry(identity.clone()).and_modify(|known| *known = *until.max(known)).or_insert(*until);
            }
            all.signed_at_ms = rules.signed_at_ms;
        }
        all
    }

    /// Whether a host trusts the signers of all rules that were applied during the partition.
    fn can_verify_all(&self, host: HostIndex) -> bool {
        let trusted = match self.faults[host] {
            HostFault::OldFiles => self.old.issue("agent/any", ALWAYS).authorities(),
            _ => self.files_of(0, &self.old).authorities(),
        };
        self.applied[1..].iter().all(|one| trusted.verify(&one.signed.attestation.chain, self.began_s).is_ok())
    }

    /// The members that no operator has revoked. Even a revocation that turns out void has cut its members off.
    fn members(&self) -> Vec<HostIndex> {
        let web = IdentityName::new(CLUSTER, "service/web");
        let is_web_cut_off = self.applied.iter().any(|one| one.rules.revoked.contains_key(&web));
        (0..self.faults.len()).filter(|host| !(is_web_cut_off && WEB.contains(host))).collect()
    }

    fn check_rules(&self) -> Result<(), String> {
        let expected = self.expected_rules();
        for host in self.members().into_iter().filter(|host| *self.rules_at(*host) != expected) {
            let reports = self.node(host).identity_figures().is_some_and(|figures| figures.refused_rules.is_some());
            if !reports || self.can_verify_all(host) {
                let fault = self.faults[host];
                let has = self.rules_at(host);
                return Err(format!(
                    "host {host} ({fault:?}; reports it: {reports}) has {has:?}, and not {expected:?}"
                ));
            }
        }
        Ok(())
    }

    /// No member with the revocation offers `web`, or tells it anything.
    fn check_revoked(&mut self) -> Result<(), String> {
        let web = IdentityName::new(CLUSTER, "service/web");
        let mut knowing = BTreeSet::new();
        knowing.extend(self.members().into_iter().filter(|host| self.rules_at(*host).revoked.contains_key(&web)));
        for host in knowing.clone() {
            self.register(host, 81)?;
        }
        let talks = self.world.talks_during(3 * SECOND);
        let telling = talks.iter().filter(|(from, to)| knowing.contains(from) && WEB.contains(to));
        check::fail_if_any("sends gossip to a revoked member", telling.map(|(from, _)| from))?;
        let offers_web = |host: &&HostIndex| {
            self.world.reader(**host).and_then(|view| view.service("web")).is_some_and(|web| !web.is_empty())
        };
        check::fail_if_any("offers a revoked service", knowing.iter().filter(offers_web))
    }

    /// A new member has the rules of its seed when it is ready, and otherwise says why it is not.
    fn check_new_member(&mut self) -> Result<(), String> {
        let host = self.faults.len();
        self.world.give_certificate(host, self.files_of(host, self.new.as_ref().unwrap_or(&self.old)));
        self.world.add_node(&[0]);
        self.world.run_for(3 * SECOND);
        let refused = self.node(host).identity_figures().and_then(|figures| figures.refused_rules.as_ref());
        match (self.node(host).is_ready(), refused) {
            (true, _) if self.rules_at(host).signed_at_ms == 0 => {
                Err("a new member runs on the default policy".to_owned())
            }
            (true, None) if self.rules_at(host) != self.rules_at(0) => {
                Err("a new member lacks rules in silence".to_owned())
            }
            (false, None) => Err("a new member is not ready, and does not say why".to_owned()),
            _ => Ok(()),
        }
    }
}
