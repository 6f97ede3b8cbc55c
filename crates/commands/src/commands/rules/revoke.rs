//! `tidings revoke`: removes an identity from the running cluster.

use std::time::Duration;

use serde_json::json;
use tidings::internal::unix_ms;
use tidings_core::identity::{CLOCK_SKEW_MAX, IDENTITY_BYTES_MAX, IdentityName};

use super::confirmation::RulesConfirmation;
use super::policy_file::check_identity;
use super::signer::{RulesSigner, SignerArgs};
use crate::commands::Common;
use crate::commands::doctor::named;
use crate::exit::{CliFailure, Exit};
use crate::output::{Output, table, utc_time};
use tidings_agent_runtime::v2::IdentityJson;

/// Remove an identity from the cluster, with its instances.
///
/// All certificates that the identity has so far can no longer join or read gossip. One that is issued after the
/// command has ended works, so first stop whatever renews them.
///
/// The command names the members that have the revocation. It fails if a reachable one lacks it after 10 s, or if a
/// member of the identity runs with a certificate that it does not cover.
#[derive(Debug, clap::Args)]
pub struct RevokeArgs {
    /// The identity as tidings members shows it, such as service/web
    #[arg(value_name = "IDENTITY", value_parser = parse_revoked)]
    revoked: String,

    #[command(flatten)]
    signer: SignerArgs,

    #[command(flatten)]
    common: Common,
}

pub(in crate::commands) async fn run(args: RevokeArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let signer = RulesSigner::open(&args.signer, &api).await?;
    let identity = IdentityName::new(&signer.told.cluster, &args.revoked);
    if signer.told.own.identity == identity.as_str() {
        let text = format!("this agent is {identity} itself, and could not tell the others; name another with --api");
        return Err(CliFailure::new(Exit::Refused, text));
    }
    if *signer.own_identity() == identity {
        return Err(CliFailure::new(Exit::Refused, format!("{identity} cannot revoke itself; ask another operator")));
    }
    let hit: Vec<_> = signer.told.members.iter().filter(|member| member.identity == identity.as_str()).collect();
    // A certificate may have an odd name.
    if hit.is_empty() && !args.revoked.starts_with("spiffe://") {
        check_identity(&args.revoked).map_err(|why| CliFailure::new(Exit::Usage, why))?;
    }
    let mut rules = signer.verified_rules()?;
    let now = unix_ms() / 1_000;
    // The clocks of the authority and of the agent may be ahead.
    let latest_clock = signer.told.now.unwrap_or(now).max(now);
    let until = hit.iter().map(|member| member.not_before).fold(latest_clock, u64::max);
    if until > now + CLOCK_SKEW_MAX.as_secs() {
        let text = format!(
            "the clock of this machine is {} s behind that of the agent or of the issuer, and the limit is \
             {CLOCK_SKEW_MAX:?}; nothing is revoked, so correct the wrong clock and repeat the command",
            until - now
        );
        return Err(CliFailure::new(Exit::Refused, text));
    }
    let known = rules.revoked.entry(identity.clone()).or_default();
    *known = until.max(*known);
    signer.submit(&api, rules).await?;
    if signer.is_operator(&identity) {
        tracing::warn!(
            "check the rules with tidings policy show: what {identity} has signed stays if this agent had it, and ends \
             otherwise"
        );
    } else if hit.is_empty() {
        tracing::warn!("no running member is {identity}; compare the spelling with tidings members");
    }
    let confirmation = RulesConfirmation::wait(&api).await?;
    wait_until_after(until, latest_clock - now).await;
    let told: IdentityJson = api.read("/v2/identity").await?;
    check_covered(&told, &identity)?;
    if !told.void_revocations.is_empty() {
        let void = told.void_revocations.join(", ").escape_debug().to_string();
        tracing::warn!(
            "only revoked operators have revoked these, so they can join; revoke each that must not: {void}"
        );
    }
    let count = table::count(hit.len(), "running member");
    let line = format!("revoked the certificates of {identity} that began up to {}: {count}", utc_time(until));
    let members: Vec<_> = hit.iter().map(|one| &one.member).collect();
    confirmation.report(&screen, &line, json!({ "identity": identity, "until": until, "members": members })).await
}

/// Fails if the revocation is not in force, or a member of the identity runs with a later certificate.
fn check_covered(told: &IdentityJson, identity: &IdentityName) -> Result<(), CliFailure> {
    let Some(until) = told.rules.revoked.get(identity) else {
        let text = "the revocation is not in force, because its signer is revoked; use another operator's identity";
        return Err(CliFailure::new(Exit::Refused, text));
    };
    let uncovered = told.members.iter().filter(|one| one.identity == identity.as_str() && one.not_before > *until);
    let names: Vec<_> = uncovered.map(|one| one.member.to_string()).collect();
    if names.is_empty() {
        return Ok(());
    }
    let text = format!(
        "members of {identity} still run, with certificates that began after the revocation: {}; stop whatever renews \
         them, and repeat the command",
        named(&names)
    );
    Err(CliFailure::new(Exit::Failed, text))
}

/// Certificates begin at whole seconds, so one that is issued within the second of a revocation is revoked too.
async fn wait_until_after(second: u64, own_clock_behind_s: u64) {
    // Clocks that agree may be read in different seconds.
    let own_second = second + 1 - own_clock_behind_s.saturating_sub(1);
    let wait = Duration::from_secs(own_second).saturating_sub(Duration::from_millis(unix_ms()));
    if wait.as_secs() > 1 {
        tracing::warn!("the agent has the revocation; waiting {wait:.0?}, because a certificate begins in the future");
    }
    tokio::time::sleep(wait).await;
}

fn parse_revoked(text: &str) -> Result<String, String> {
    if text.contains('*') {
        return Err("a revocation takes no pattern; revoke each identity by itself".to_owned());
    }
    if text.len() > IDENTITY_BYTES_MAX || !text.bytes().all(|byte| byte.is_ascii_graphic()) {
        check_identity(text)?;
    }
    Ok(text.to_owned())
}
