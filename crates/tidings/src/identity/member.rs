//! The identity of a running member. The driver keeps it current; handles and streams read it.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use arc_swap::ArcSwap;
use tokio::sync::watch;

use super::{IdentityError, IdentityFiles, IdentityMode};
use tidings_core::identity::{Certified, Forbidden, IdentityName, IdentityRight, RuleBook};
use tidings_core::membership::NodeId;
use tidings_core::node::{IdentityFigures, Node};
use tidings_core::sorted_map::SortedMap;

/// What a builder was told about the identity.
#[derive(Clone, Default, Debug)]
pub(crate) struct IdentityChoice {
    pub(crate) dir: Option<PathBuf>,
    pub(crate) mode: Option<IdentityMode>,
    pub(crate) operators: Option<Vec<String>>,
    pub(crate) allows_default_policy: bool,
}

/// The identity of a member and its rules at one moment.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct IdentityState {
    /// Whether the checks are enforced.
    pub mode: IdentityMode,
    /// The certificate in use.
    pub own: Certified,
    /// The policy and the revocations.
    pub rules: RuleBook,
    /// The patterns of the operators' identities.
    pub operators: Vec<String>,
    /// What the checks have found, up to a second ago.
    pub figures: IdentityFigures,
}

/// The files in use, the rules, and the certificates of the other members.
#[derive(Debug)]
pub(crate) struct MemberIdentity {
    pub(crate) allows_default_policy: bool,
    files: ArcSwap<IdentityFiles>,
    state: watch::Sender<Arc<IdentityState>>,
    certificates: Mutex<SortedMap<NodeId, Certified>>,
}

impl IdentityChoice {
    /// Reads the files; `None` if the member is to have no identity.
    pub(crate) fn open(&self, cluster: &str) -> Result<Option<Arc<MemberIdentity>>, IdentityError> {
        let files = match &self.dir {
            Some(dir) => IdentityFiles::read(dir, cluster)?,
            None if self.mode.is_some() || self.operators.is_some() => return Err(IdentityError::Missing),
            None => return Ok(None),
        };
        let operators = self.operators.clone().unwrap_or_else(|| vec![RuleBook::DEFAULT_OPERATORS.to_owned()]);
        let state = IdentityState {
            mode: self.mode.unwrap_or_default(),
            own: files.certified().clone(),
            rules: RuleBook::new(cluster, &operators),
            operators,
            figures: IdentityFigures::default(),
        };
        Ok(Some(Arc::new(MemberIdentity {
            allows_default_policy: self.allows_default_policy,
            files: ArcSwap::from_pointee(files),
            state: watch::Sender::new(Arc::new(state)),
            certificates: Mutex::default(),
        })))
    }
}

impl MemberIdentity {
    pub(crate) fn files(&self) -> Arc<IdentityFiles> {
        self.files.load_full()
    }

    /// Refuses the identities that rules which are set aside have revoked. Call it before the node starts.
    pub(crate) fn also_revoke(&self, aside: &RuleBook) {
        self.state.send_modify(|state| Arc::make_mut(state).rules.also_revoke(aside.access().rules()));
    }

    /// Makes all further handshakes use these files.
    pub(crate) fn set_files(&self, files: IdentityFiles) {
        self.files.store(Arc::new(files));
    }

    pub(crate) fn state(&self) -> Arc<IdentityState> {
        Arc::clone(&self.state.borrow())
    }

    /// Whether the member is in the mode `refuse`.
    pub(crate) fn is_strict(&self) -> bool {
        self.state().mode == IdentityMode::Refuse
    }

    /// Only the mode `refuse` forbids anything.
    pub(crate) fn check_right(&self, identity: &IdentityName, right: IdentityRight) -> Result<(), Forbidden> {
        if self.is_strict() { self.state().rules.access().check_right(identity, right) } else { Ok(()) }
    }

    /// Why the member refuses the rules of a seed, if that keeps it from becoming ready.
    pub(crate) fn why_rules_block_start(&self) -> Option<String> {
        self.state().figures.refused_rules.clone().filter(|refused| refused.blocks_start).map(|refused| refused.why)
    }

    pub(crate) fn is_revoked(&self, certified: &Certified) -> bool {
        self.state().rules.access().is_revoked(certified)
    }

    pub(crate) async fn until_revoked(&self, certified: &Certified) {
        // `self` owns the sender, so the wait cannot fail.
        let _ = self.state.subscribe().wait_for(|state| state.rules.access().is_revoked(certified)).await;
    }

    pub(crate) fn certificate_of(&self, id: NodeId) -> Option<Certified> {
        self.certificates().get(&id).cloned()
    }

    /// Copies the own certificate, the rules and the figures from the node.
    pub(crate) fn copy_state(&self, node: &Node) {
        let own = node.certificate_of(node.peer().id);
        let (Some(own), Some(rules), Some(figures)) = (own, node.rules(), node.identity_figures()) else { return };
        let known = self.state();
        if (&known.own, known.rules.hash(), &known.figures) != (own, rules.hash(), figures) {
            self.state.send_replace(Arc::new(IdentityState {
                mode: known.mode,
                own: own.clone(),
                rules: rules.clone(),
                operators: known.operators.clone(),
                figures: figures.clone(),
            }));
        }
    }

    pub(crate) fn copy_certificate(&self, node: &Node, id: NodeId) {
        if let Some(certified) = node.certificate_of(id) {
            self.certificates().insert(id, certified.clone());
        }
    }

    pub(crate) fn remove_forgotten_certificates(&self, node: &Node) {
        self.certificates().retain(|id, _| node.certificate_of(*id).is_some());
    }

    fn certificates(&self) -> MutexGuard<'_, SortedMap<NodeId, Certified>> {
        self.certificates.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
