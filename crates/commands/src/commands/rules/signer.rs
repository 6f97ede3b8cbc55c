//! Checks the rules that an agent gives, and signs changed ones. The agent is not trusted: otherwise it could have an
//! operator sign a policy of its own choice.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hyper::Method;
use serde_json::json;
use tidings::internal::{IdentityFiles, unix_ms};
use tidings_core::identity::{
    AccessRules, CLOCK_SKEW_MAX, ClusterRules, IdentityMode, IdentityName, IdentityPolicy, RuleBook, RulesError,
    SignedRules,
};

use crate::commands::answer::Answer;
use crate::commands::http::AgentClient;
use crate::exit::{CliFailure, Exit};
use crate::output::utc_time;
use tidings_agent_runtime::v2::{DoneJson, IdentityJson, SignedRulesJson};

/// The options that say who signs, and whose earlier signature counts.
#[derive(Debug, clap::Args)]
pub(super) struct SignerArgs {
    /// The folder with the operator's tls.crt, tls.key and ca.crt; every change needs it
    #[arg(long, env = "TIDINGS_IDENTITY", value_name = "DIR")]
    pub(super) identity: Option<PathBuf>,

    /// The identities that are operators, as in the settings of the members; repeatable or comma-separated
    #[arg(long, env = "TIDINGS_IDENTITY_OPERATORS", value_name = "PATTERN", value_delimiter = ',')]
    #[arg(default_value = RuleBook::DEFAULT_OPERATORS)]
    identity_operators: Vec<String>,
}

/// An operator's files, and what an agent says of the rules.
pub(super) struct RulesSigner {
    pub(super) told: IdentityJson,
    pub(super) dir: PathBuf,
    files: IdentityFiles,
    /// Knows the operators, and has no rules.
    empty_book: RuleBook,
}

impl RulesSigner {
    pub(super) async fn open(args: &SignerArgs, api: &AgentClient) -> Result<Self, CliFailure> {
        let missing = "an operator must sign this: add --identity DIR; tidings ca issue operator/NAME makes the folder";
        let dir = args.identity.as_ref().ok_or_else(|| CliFailure::new(Exit::Usage, missing))?;
        let told: IdentityJson = api.read("/v2/identity").await?;
        let files = IdentityFiles::read(dir, &told.cluster).map_err(|e| CliFailure::caused(Exit::Failed, &e))?;
        Ok(Self { empty_book: RuleBook::new(&told.cluster, &args.identity_operators), told, dir: dir.clone(), files })
    }

    pub(super) const fn own_identity(&self) -> &IdentityName {
        &self.files.certified().identity
    }

    pub(super) fn is_operator(&self, identity: &IdentityName) -> bool {
        self.empty_book.access().is_operator(identity)
    }

    /// The agent's rules, if operators of the own authorities have signed them.
    pub(super) fn verified_rules(&self) -> Result<ClusterRules, CliFailure> {
        let mut book = self.empty_book.clone();
        for sent in &self.told.signed_rules {
            let signed = SignedRules::try_from(sent).map_err(|error| RulesError::Malformed(error.to_string()));
            match signed.and_then(|signed| book.add_passed_on(signed, self.files.authorities())) {
                // What a revoked operator has signed is skipped, so that it is not signed again.
                Ok(_) | Err(RulesError::Revoked(_)) => {}
                Err(error) => return Err(unverified(error)),
            }
        }
        Ok(book.access().rules().clone())
    }

    /// What members would allow under this policy.
    pub(super) fn access_under(&self, policy: &IdentityPolicy) -> Result<Arc<AccessRules>, CliFailure> {
        let now = unix_ms();
        let rules =
            ClusterRules { policy: policy.clone(), policy_at_ms: now, signed_at_ms: now, ..ClusterRules::default() };
        Ok(Arc::clone(self.sign(&rules)?.1.access()))
    }

    /// Signs the rules, and gives them to the agent.
    pub(super) async fn submit(
        &self,
        api: &AgentClient,
        mut rules: ClusterRules,
    ) -> Result<Answer<DoneJson>, CliFailure> {
        self.check_clock()?;
        let signed_at_ms = next_change_ms(&rules);
        let future_s = (rules.signed_at_ms >= signed_at_ms).then_some(rules.signed_at_ms / 1_000);
        let latest = signed_at_ms / 1_000 + CLOCK_SKEW_MAX.as_secs();
        rules.revoked.values_mut().for_each(|until| *until = latest.min(*until));
        let (signed, _) =
            self.sign(&ClusterRules { signed_at_ms, policy_at_ms: rules.policy_at_ms.min(signed_at_ms), ..rules })?;
        let body = json!(SignedRulesJson::from(&signed));
        let answer = api.send(Method::POST, "/v2/identity/rules", Some(&body), Duration::ZERO).await;
        let answer = answer.map_err(|failure| match future_s {
            Some(signed_at) if failure.exit == Exit::Refused => signed_in_future(signed_at),
            _ => failure,
        })?;
        if self.told.mode != IdentityMode::Refuse {
            tracing::warn!(
                "the agent is in the mode {}: the rules have no effect before the mode refuse",
                self.told.mode
            );
        }
        Ok(answer)
    }

    /// The times in the rules are those of this machine.
    fn check_clock(&self) -> Result<(), CliFailure> {
        let apart_s = self.told.now.map_or(0, |of_agent| of_agent.abs_diff(unix_ms() / 1_000));
        if apart_s <= CLOCK_SKEW_MAX.as_secs() {
            return Ok(());
        }
        let text = format!(
            "the clocks of this machine and the agent are {apart_s} s apart, and the limit is {CLOCK_SKEW_MAX:?}; \
             correct the wrong one, or name another agent with --api"
        );
        Err(CliFailure::new(Exit::Refused, text))
    }

    /// Also returns a book with only these rules.
    fn sign(&self, rules: &ClusterRules) -> Result<(SignedRules, RuleBook), CliFailure> {
        let json = json!(rules).to_string();
        let message = SignedRules::message_to_attest(&self.told.cluster, &json);
        let attestation = self.files.attest(&message).map_err(|error| CliFailure::caused(Exit::Failed, &error))?;
        let signed = SignedRules { json, attestation };
        let mut book = self.empty_book.clone();
        let checked = book.add(signed.clone(), self.files.authorities(), unix_ms() / 1_000);
        checked.map(|_| (signed, book)).map_err(|error| {
            let also = if matches!(error, RulesError::NoOperator(_)) { " and of this command" } else { "" };
            CliFailure::new(Exit::Refused, format!("{error}{also}"))
        })
    }
}

/// The time of a change of these rules. The clock of their signer may have been ahead. A time that no agent would take
/// is not followed, or one operator could keep all others from signing.
pub(super) fn next_change_ms(rules: &ClusterRules) -> u64 {
    let (now, after) = (unix_ms(), rules.signed_at_ms.saturating_add(1));
    if Duration::from_millis(after.saturating_sub(now)) < CLOCK_SKEW_MAX { now.max(after) } else { now }
}

fn signed_in_future(signed_at: u64) -> CliFailure {
    let text = format!(
        "the rules in force were signed with the time {}, which is in the future. Correct the clock of this machine if \
         it is wrong. Otherwise let another operator revoke their signer, whom tidings history names, and repeat this",
        utc_time(signed_at)
    );
    CliFailure::new(Exit::Refused, text)
}

fn unverified(error: RulesError) -> CliFailure {
    let next = "If their signer or its authority is gone for good, read them with tidings policy show, without \
        --identity, and take them over with tidings policy sign --accept FINGERPRINT";
    CliFailure::new(Exit::Refused, format!("the agent's rules cannot be verified: {error}. {next}"))
}
