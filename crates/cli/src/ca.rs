//! `tidings ca`: makes a certificate authority, and the identities of members and operators.

use std::path::{Path, PathBuf};
use std::time::Duration;

use tidings::internal::IdentityFiles;
use tidings::internal::authority::{self, AuthorityError};
use tidings_core::identity::IdentityName;

use super::parse_span;
use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::output::utc_time;

const EXAMPLES: &str = "\
Examples:
  tidings ca init --cluster shop --dir ca
  tidings ca issue service/web --dir ca --out web";

/// Make a certificate authority, and issue identities.
///
/// A member with an identity can speak only for itself. These commands work on files, and need no agent.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct CaArgs {
    #[command(subcommand)]
    command: CaSubcommand,
}

#[derive(Debug, clap::Subcommand)]
enum CaSubcommand {
    /// Make an authority; an existing one is not changed
    Init {
        /// The cluster's name
        #[arg(long, env = "TIDINGS_CLUSTER", value_name = "NAME")]
        cluster: String,
        /// The folder for the authority; its ca.key can issue any identity, so keep it off the members
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
    },
    /// Make or renew a folder for --identity; members that use it take the new files without a restart
    Issue {
        /// service/NAME, agent/NAME or operator/NAME
        identity: String,
        /// The folder of the authority
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
        /// The folder for tls.crt, tls.key and a copy of the authority's ca.crt
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
        /// How long the certificate lasts, such as 1h or 30d
        #[arg(long, value_name = "TIME", default_value = "365d", value_parser = parse_span)]
        valid_for: Duration,
    },
}

/// Returns a line that says what was made.
pub(super) fn run(args: &CaArgs) -> Result<String, CliFailure> {
    match &args.command {
        CaSubcommand::Init { cluster, dir } => {
            authority::init(cluster, dir).map_err(failure)?;
            Ok(format!("made an authority for the cluster {cluster} in {dir:?}; keep its ca.key secret"))
        }
        CaSubcommand::Issue { identity, dir, out, valid_for } => {
            check_same_identity(identity, dir, out)?;
            let issued = authority::issue(identity, dir, out, *valid_for).map_err(failure)?;
            Ok(format!("issued {} to {out:?}, valid until {}", issued.identity, utc_time(issued.not_after)))
        }
    }
}

/// Refuses to replace a valid identity by another one. A member that uses the folder could not renew any more.
fn check_same_identity(identity: &str, dir: &Path, out: &Path) -> Result<(), CliFailure> {
    let cluster = authority::cluster_of(dir).map_err(failure)?;
    let Ok(files) = IdentityFiles::read(out, &cluster) else { return Ok(()) };
    let held = &files.certified().identity;
    if *held == IdentityName::new(&cluster, identity) {
        return Ok(());
    }
    Err(CliFailure::new(Exit::Usage, format!("{out:?} holds {held}, not {identity}; name another folder with --out")))
}

fn failure(error: AuthorityError) -> CliFailure {
    let exit = if matches!(error, AuthorityError::Invalid(_)) { Exit::Usage } else { Exit::Failed };
    CliFailure::caused(exit, &error)
}
