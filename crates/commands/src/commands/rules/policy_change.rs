//! `tidings policy apply` and `undo`: shows the effect of a new policy, and then puts it in force.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _, Write as _};
use std::path::Path;
use std::sync::Arc;

use serde_json::json;
use tidings_core::identity::{ClusterRules, IdentityPolicy};

use super::confirmation::RulesConfirmation;
use super::policy_effect::{PolicyEffect, RunningCluster};
use super::policy_slips::{self, PolicySlip};
use super::signer::{RulesSigner, SignerArgs, next_change_ms};
use super::{policy_file, policy_undo};
use crate::commands::http::AgentClient;
use crate::commands::{Common, Screen};
use crate::exit::{CliFailure, Exit};
use crate::output::table::printable;
use crate::output::{Output, utc_time};
use tidings_agent_runtime::v2::{IdentityJson, InstancesJson, MembersJson};

/// The most warnings before a change. `--dry-run` lists all.
const WARNINGS_MAX: usize = 20;

#[derive(Debug, clap::Args)]
pub(super) struct PolicyChangeArgs {
    /// Only list the instances, topics and rights that running members would lose
    #[arg(long)]
    dry_run: bool,

    /// Fail, and change nothing, if a running member would lose any, or if a pattern is probably mistyped
    #[arg(long)]
    strict: bool,

    /// Do not ask at a terminal before running instances are hidden
    #[arg(long)]
    yes: bool,

    #[command(flatten)]
    signer: SignerArgs,

    #[command(flatten)]
    common: Common,
}

/// Applies a file, or without one the policy before that in force.
pub(super) async fn change(file: Option<&Path>, args: PolicyChangeArgs, output: &Output) -> Result<(), CliFailure> {
    let of_file = file.map(policy_file::read).transpose()?;
    let (api, screen) = args.common.open(output)?;
    let signer = RulesSigner::open(&args.signer, &api).await?;
    let old = signer.verified_rules()?;
    let policy = match of_file {
        Some(policy) => policy_file::normalised(policy, &signer.told.cluster),
        None => policy_undo::read(&signer.dir, &old.policy)?,
    };
    match running_cluster(&api, &signer.told.cluster).await {
        Ok(running) => PolicyPreview::of(&signer, &old.policy, &policy, &running)?.present(&args, &screen).await?,
        Err(failure) if args.dry_run || args.strict => return Err(failure),
        // A catalog that cannot be read must not keep an operator from applying a policy.
        Err(failure) => warn(&format!("the effect of the policy is not known: {failure}")),
    }
    if args.dry_run {
        return Ok(());
    }
    // A question may have waited for long.
    if io::stdin().is_terminal() && api.read::<IdentityJson>("/v2/identity").await?.rules != signer.told.rules {
        return Err(CliFailure::new(Exit::Refused, "the rules have changed meanwhile; repeat the command"));
    }
    if file.is_some()
        && policy != old.policy
        && let Err(error) = policy_undo::save(&signer.dir, &old.policy, &policy)
    {
        let text = policy_file::text_of(&old.policy).unwrap_or_default();
        warn(&format!("tidings policy undo will not work, because {:?} cannot be written: {error}", signer.dir));
        say(&format!("The policy so far was:\n{text}"));
    }
    let done = if file.is_some() { "applied the policy" } else { "restored the previous policy" };
    let way_back =
        if file.is_some() { "run tidings policy undo with the same --identity" } else { "apply a file that allows it" };
    let before = shown_services(&api).await;
    let answer =
        signer.submit(&api, ClusterRules { policy: policy.clone(), policy_at_ms: next_change_ms(&old), ..old }).await?;
    let confirmation = RulesConfirmation::wait(&api).await?;
    if let (Ok(before), Ok(after)) = (before, shown_services(&api).await) {
        for (service, member) in before.difference(&after) {
            tracing::warn!("{service:?} at {member:?} is no longer shown; if that is wrong, {way_back}");
        }
    }
    let in_force = api.read::<IdentityJson>("/v2/identity").await?.rules;
    if in_force.policy != policy {
        let text = format!(
            "another policy with the later time {} is in force; see tidings policy show. If that time is in the \
             future, revoke the operator who has signed it, whom tidings history names",
            utc_time(in_force.policy_at_ms / 1_000)
        );
        return Err(CliFailure::new(Exit::Refused, text));
    }
    confirmation.report(&screen, done, answer.json).await
}

/// Each service that the agent shows, with each member that has it.
async fn shown_services(api: &AgentClient) -> Result<BTreeSet<(Arc<str>, Arc<str>)>, CliFailure> {
    let all: InstancesJson = api.read("/v2/instances?namespace=*").await?;
    Ok(all.instances.into_iter().map(|one| (Arc::clone(&one.record.service), one.member)).collect())
}

async fn running_cluster(api: &AgentClient, cluster: &str) -> Result<RunningCluster, CliFailure> {
    let MembersJson { members, .. } = api.read("/v2/members").await?;
    let InstancesJson { instances, .. } = api.read("/v2/instances?namespace=*").await?;
    Ok(RunningCluster::new(cluster, members, instances))
}

/// What an operator learns before a change.
#[derive(serde::Serialize)]
struct PolicyPreview {
    unmatched_patterns: Vec<PolicySlip>,
    #[serde(flatten)]
    effect: PolicyEffect,
}

impl PolicyPreview {
    fn of(
        signer: &RulesSigner,
        old: &IdentityPolicy,
        new: &IdentityPolicy,
        running: &RunningCluster,
    ) -> Result<Self, CliFailure> {
        let effect = PolicyEffect::of(&*signer.access_under(old)?, &*signer.access_under(new)?, running);
        Ok(Self { unmatched_patterns: policy_slips::find(new, running), effect })
    }

    /// Fails if the change must not be made.
    async fn present(&self, args: &PolicyChangeArgs, screen: &Screen<'_>) -> Result<(), CliFailure> {
        let slips = self.unmatched_patterns.iter().map(PolicySlip::sentence);
        let sentences: Vec<_> = slips.chain(self.effect.sentences()).collect();
        if args.dry_run {
            self.list(&sentences, screen).await?;
        } else {
            for sentence in sentences.iter().take(WARNINGS_MAX) {
                warn(sentence);
            }
            if sentences.len() > WARNINGS_MAX {
                warn(&format!("and {} more; --dry-run lists all", sentences.len() - WARNINGS_MAX));
            }
        }
        if args.strict && !sentences.is_empty() {
            let text = "nothing was changed, because of --strict; a file replaces the whole policy, so begin with \
                that of tidings policy show";
            return Err(CliFailure::new(Exit::Refused, text));
        }
        let is_interactive = io::stdin().is_terminal() && io::stderr().is_terminal();
        let asks = is_interactive && !args.yes && !args.dry_run && self.effect.may_hide_instances();
        if asks && !is_confirmed().await {
            return Err(CliFailure::new(Exit::Refused, "nothing was changed; --yes applies it without a question"));
        }
        Ok(())
    }

    async fn list(&self, sentences: &[String], screen: &Screen<'_>) -> Result<(), CliFailure> {
        if !screen.is_table() {
            let whole = json!(self);
            return screen.show_data(&whole, std::slice::from_ref(&whole)).await;
        }
        for sentence in sentences {
            screen.line(printable(sentence)).await;
        }
        let hidden = self.effect.hidden_instances.len();
        screen.line(format!("nothing was changed; running instances that this would hide: {hidden}")).await;
        Ok(())
    }
}

async fn is_confirmed() -> bool {
    say("Apply this policy? [y/N] ");
    let answer = tokio::task::spawn_blocking(|| io::stdin().lines().next()?.ok()).await.ok().flatten();
    answer.is_some_and(|answer| ["y", "yes"].contains(&answer.trim().to_lowercase().as_str()))
}

/// The log could filter a warning out, or write it after the question.
fn warn(sentence: &str) {
    say(&format!("warning: {}\n", printable(sentence)));
}

fn say(text: &str) {
    // Standard error may be closed.
    let _ = io::stderr().write_all(text.as_bytes());
}
