//! The options for the identity of a member.

use std::path::PathBuf;

use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use tidings::identity::IdentityMode;

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Security")]
pub(super) struct IdentityArgs {
    /// A folder with this member's tls.crt, tls.key and ca.crt; the member then needs no cluster key
    ///
    /// `tidings ca issue` makes such a folder, and so does cert-manager. The member reads the files again when they
    /// change.
    #[arg(long, env = "TIDINGS_IDENTITY", value_name = "DIR")]
    pub(super) identity: Option<PathBuf>,

    /// What to do about members without an identity, and records that the policy forbids [default: refuse]
    ///
    /// To turn identities on in a running cluster, restart every member with `sign`, then with `report`, which logs
    /// what would be refused, and then with `refuse`.
    #[arg(long, env = "TIDINGS_IDENTITY_MODE", value_name = "MODE")]
    #[arg(value_parser = PossibleValuesParser::new(MODES).try_map(|mode| mode.parse::<IdentityMode>()))]
    pub(super) identity_mode: Option<IdentityMode>,

    /// The identities that may change the policy and revoke others; repeatable or comma-separated [default: operator/*]
    ///
    /// Use the same value for all members.
    #[arg(long, env = "TIDINGS_IDENTITY_OPERATORS", value_name = "PATTERN", value_delimiter = ',')]
    pub(super) identity_operators: Option<Vec<String>>,

    /// Become ready even if the rules of the cluster cannot be verified, with the default policy and no revocations
    ///
    /// Without this, a member that has no saved rules does not start then. Usually an operator must run `tidings policy
    /// sign`.
    #[arg(long, env = "TIDINGS_ALLOW_DEFAULT_POLICY")]
    pub(super) allow_default_policy: bool,
}

const MODES: [&str; 3] = ["sign", "report", "refuse"];
