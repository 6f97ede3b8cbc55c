//! `tidings revoke`: removes an identity from the running cluster.

use std::time::Duration;

use serde_json::json;
use tidings::driver::unix_ms;
use tidings_core::identity::{CLOCK_SKEW_MAX, IdentityName};

use super::policy_file::check_identity;
use super::signer::{RulesSigner, SignerArgs};
use crate::cli::client::Common;
use crate::cli::exit::{CliFailure, Exit};
use crate::cli::output::{Output, utc_time};

/// Remove an identity from the cluster, with its instances.
///
/// All certificates that the identity has so far can no longer join or read gossip. One that is issued after the
/// command has ended works, so first stop whatever renews them.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct RevokeArgs {
    /// The identity as tidings members shows it, such as service/web
    #[arg(value_name = "IDENTITY", value_parser = parse_revoked)]
    revoked: String,

    #[command(flatten)]
    signer: SignerArgs,

    #[command(flatten)]
    common: Common,
}

pub(in crate::cli::client) async fn run(args: RevokeArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let signer = RulesSigner::open(&args.signer, &api).await?;
    let identity = IdentityName::new(&signer.told.cluster, &args.revoked);
    if signer.told.own.identity == identity.as_str() {
        let text = format!("this agent is {identity} itself, and could not tell the others; name another with --api");
        return Err(CliFailure::new(Exit::Refused, text));
    }
    let hit: Vec<_> = signer.told.members.iter().filter(|member| member.identity == identity.as_str()).collect();
    let mut rules = signer.verified_rules()?;
    let now = unix_ms() / 1_000;
    // The clock of the authority may be ahead.
    let beginnings = hit.iter().map(|member| member.not_before.min(now + CLOCK_SKEW_MAX.as_secs()));
    let until = beginnings.chain(rules.revoked.get(&identity).copied()).fold(now, u64::max);
    rules.revoked.insert(identity.clone(), until);
    signer.submit(&api, rules).await?;
    if hit.is_empty() {
        tracing::warn!("no running member is {identity}; compare the spelling with tidings members");
    }
    wait_until_after(until).await;
    let count = if hit.len() == 1 { "1 running member".to_owned() } else { format!("{} running members", hit.len()) };
    let line = format!("revoked the certificates of {identity} that began up to {}: {count}", utc_time(until));
    let members: Vec<_> = hit.iter().map(|one| &one.member).collect();
    screen.result(&line, &json!({ "identity": identity, "until": until, "members": members })).await
}

/// Certificates begin at whole seconds, so one that is issued within the second of a revocation is revoked too.
async fn wait_until_after(second: u64) {
    let wait = Duration::from_secs(second + 1).saturating_sub(Duration::from_millis(unix_ms()));
    if wait.as_secs() > 1 {
        tracing::warn!("the agent has the revocation; waiting {wait:.0?}, because a certificate begins in the future");
    }
    tokio::time::sleep(wait).await;
}

fn parse_revoked(text: &str) -> Result<String, String> {
    if text.contains('*') {
        return Err("a revocation takes no pattern; revoke each identity by itself".to_owned());
    }
    check_identity(text).map(|()| text.to_owned())
}
