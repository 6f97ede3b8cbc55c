//! `tidings policy`: shows and changes who may do what.

use std::path::PathBuf;

use data_encoding::HEXLOWER;
use ring::digest::{SHA256, digest};
use serde_json::json;
use tidings_core::identity::ClusterRules;

use super::confirmation::RulesConfirmation;
use super::policy_change::{PolicyChangeArgs, change};
use super::policy_file;
use super::signer::{RulesSigner, SignerArgs};
use crate::commands::Common;
use crate::exit::{CliFailure, Exit};
use crate::output::table::printable;
use crate::output::{Output, utc_time};
use tidings_agent_runtime::v2::IdentityJson;

const EXAMPLES: &str = "\
Examples:
  tidings policy show --identity ann > policy.toml
  tidings policy apply policy.toml --identity ann --dry-run
  tidings policy apply policy.toml --identity ann
  tidings policy undo --identity ann";

/// Show and change what each identity may do.
///
/// An operator applies a policy at any agent. It spreads to all members, and those with a data directory save it. A
/// change names the members that have it, and fails if a reachable one lacks it after 10 s.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct PolicyArgs {
    #[command(subcommand)]
    command: PolicySubcommand,
}

#[derive(Debug, clap::Subcommand)]
enum PolicySubcommand {
    /// Print the policy as a file for apply, and the revocations; with --identity, verify their signature
    Show(PolicyShowArgs),
    /// Replace the policy by that of a file; the revocations stay
    Apply(PolicyApplyArgs),
    /// Restore the policy that your last apply has replaced
    Undo(PolicyChangeArgs),
    /// Sign the same policy and revocations again; do this before you drop the authority of their last signer
    Sign(PolicySignArgs),
}

#[derive(Debug, clap::Args)]
struct PolicyShowArgs {
    #[command(flatten)]
    signer: SignerArgs,

    #[command(flatten)]
    common: Common,
}

#[derive(Debug, clap::Args)]
struct PolicyApplyArgs {
    /// The policy in TOML, as tidings policy show prints it
    file: PathBuf,

    #[command(flatten)]
    change: PolicyChangeArgs,
}

#[derive(Debug, clap::Args)]
struct PolicySignArgs {
    /// Sign the rules with this fingerprint although they cannot be verified; first read them with tidings policy show
    #[arg(long, value_name = "FINGERPRINT")]
    accept: Option<String>,

    #[command(flatten)]
    signer: SignerArgs,

    #[command(flatten)]
    common: Common,
}

pub(in crate::commands) async fn run(args: PolicyArgs, output: &Output) -> Result<(), CliFailure> {
    match args.command {
        PolicySubcommand::Show(args) => show(args, output).await,
        PolicySubcommand::Apply(args) => change(Some(&args.file), args.change, output).await,
        PolicySubcommand::Undo(args) => change(None, args, output).await,
        PolicySubcommand::Sign(args) => sign(args, output).await,
    }
}

async fn show(args: PolicyShowArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let is_verified = args.signer.identity.is_some();
    let rules = match is_verified {
        true => RulesSigner::open(&args.signer, &api).await?.verified_rules()?,
        false => api.read::<IdentityJson>("/v2/identity").await?.rules,
    };
    if !screen.is_table() {
        let whole = json!({ "rules": rules, "fingerprint": fingerprint(&rules), "verified": is_verified });
        return screen.show_data(&whole, std::slice::from_ref(&whole)).await;
    }
    let policy = policy_file::text_of(&rules.policy).map_err(|error| CliFailure::caused(Exit::Failed, &error))?;
    for line in comments(&rules, is_verified).iter().map(String::as_str).chain([""]).chain(policy.lines()) {
        screen.line(printable(line)).await;
    }
    Ok(())
}

async fn sign(args: PolicySignArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let signer = RulesSigner::open(&args.signer, &api).await?;
    let rules = match args.accept {
        None => signer.verified_rules()?,
        Some(accepted) if accepted == fingerprint(&signer.told.rules) => signer.told.rules.clone(),
        Some(other) => {
            let text = format!("the agent's rules do not have the fingerprint {other:?}; see tidings policy show");
            return Err(CliFailure::new(Exit::Refused, text));
        }
    };
    let answer = signer.submit(&api, rules).await?;
    RulesConfirmation::wait(&api).await?.report(&screen, "signed the policy and the revocations", answer.json).await
}

/// What a policy file cannot say.
fn comments(rules: &ClusterRules, is_verified: bool) -> Vec<String> {
    let origin = match rules.policy_at_ms {
        0 => "# The default policy".to_owned(),
        at_ms => format!("# The policy of {}", utc_time(at_ms / 1_000)),
    };
    let doubt = if is_verified { "" } else { ", as the agent says; --identity verifies it" };
    let revoked = rules.revoked.iter().map(|(name, until)| format!("# Revoked up to {}: {name}", utc_time(*until)));
    [format!("{origin}{doubt}"), format!("# Fingerprint: {}", fingerprint(rules))].into_iter().chain(revoked).collect()
}

/// Binds `sign --accept` to the rules that the operator has read.
fn fingerprint(rules: &ClusterRules) -> String {
    HEXLOWER.encode(digest(&SHA256, json!(rules).to_string().as_bytes()).as_ref())
}
