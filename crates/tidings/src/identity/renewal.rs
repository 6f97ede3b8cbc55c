//! Follows the files of an identity, and warns if they are not renewed in time.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};

use super::files::FolderContent;
use super::{IdentityError, IdentityFiles, MemberIdentity};
use crate::NODE_LOG;
use crate::driver::DriverCommand;
use crate::host::clock::unix_s;
use crate::trust::expiry::{CertificateEnd, EXPIRES_SOON};
use tidings_core::identity::{Attestation, Certified};

/// How often the files are read. Their times would not show that a link was replaced.
const READ_EVERY: Duration = Duration::from_secs(1);

/// The warning comes at this failure in a row, because the first may have met files that were being written.
const WARN_AT_FAILURE: u64 = 2;

/// The end is near in the last of this many parts of a lifetime. SPIRE renews after a half, cert-manager after two
/// thirds, and Vault's agent after nine tenths.
const LIFETIME_PARTS: u64 = 12;

/// New files, and their signature of the keys of this start.
#[derive(Debug)]
pub(crate) struct Renewal {
    pub(crate) files: IdentityFiles,
    pub(crate) attestation: Attestation,
}

/// Gives the driver each new version of the files.
pub(crate) struct IdentityRenewer {
    identity: Arc<MemberIdentity>,
    message_to_attest: Vec<u8>,
    driver: mpsc::WeakUnboundedSender<DriverCommand>,
    /// What the files held when they were last read, and how often that has failed.
    seen: Option<FolderContent>,
    failures: u64,
    /// The certificate's end in the last warning, and whether that end had passed.
    warned_of: Option<(CertificateEnd, bool)>,
}

impl IdentityRenewer {
    pub(crate) const fn new(
        identity: Arc<MemberIdentity>,
        message_to_attest: Vec<u8>,
        driver: mpsc::WeakUnboundedSender<DriverCommand>,
    ) -> Self {
        Self { identity, message_to_attest, driver, seen: None, failures: 0, warned_of: None }
    }

    /// Runs until the member ends. The work is done on another thread, because a slow disk must not stall the driver.
    pub(crate) async fn run(mut self) {
        loop {
            tokio::time::sleep(READ_EVERY).await;
            let step = tokio::task::spawn_blocking(move || {
                self.follow_files();
                self.warn_of_end();
                self
            });
            self = match step.await {
                Ok(renewer) => renewer,
                Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                Err(_) => return,
            };
        }
    }

    fn follow_files(&mut self) {
        let Err(error) = self.renew_if_changed() else {
            self.failures = 0;
            return;
        };
        self.failures += 1;
        if self.failures == WARN_AT_FAILURE {
            tracing::warn!(target: NODE_LOG, "the earlier certificate and authorities stay in use: {error}");
        }
    }

    /// Files that have failed are tried again, because a certificate may become valid.
    fn renew_if_changed(&mut self) -> Result<(), IdentityError> {
        let in_use = self.identity.files();
        let content = FolderContent::read(in_use.dir())?;
        if self.seen.as_ref() != Some(&content) {
            self.failures = 0;
        } else if self.failures == 0 {
            return Ok(());
        }
        let files = self.seen.insert(content).parse(in_use.dir(), in_use.authorities().cluster())?;
        let renewal = Renewal { attestation: files.attest(&self.message_to_attest)?, files };
        let (done, result) = oneshot::channel();
        let command = DriverCommand::RenewIdentity(Box::new(renewal), done);
        // A member that has stopped needs no certificate.
        let _ = self.driver.upgrade().map(|driver| driver.send(command).is_ok());
        result.blocking_recv().unwrap_or(Ok(()))
    }

    fn warn_of_end(&mut self) {
        let own = &self.identity.state().own;
        let end = CertificateEnd::of_identity(own);
        let warning = (end, end.has_passed());
        if is_end_near(own, unix_s()) && self.warned_of.replace(warning) != Some(warning) {
            let verb = if warning.1 { "expired" } else { "expires" };
            tracing::warn!(target: NODE_LOG, "the certificate of {} {verb} at {end}; joins and large records need it, \
                so renew the files in {:?}", own.identity, self.identity.files().dir());
        }
    }
}

fn is_end_near(certified: &Certified, unix_s: u64) -> bool {
    let lifetime = certified.not_after.saturating_sub(certified.not_before);
    certified.not_after < unix_s + (lifetime / LIFETIME_PARTS).min(EXPIRES_SOON.as_secs())
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidings_core::identity::IdentityName;

    #[test]
    fn the_end_is_near_in_the_last_five_minutes_of_an_hour_and_the_last_week_of_a_year() {
        for (not_after, near) in [(3_600, 300), (365 * 86_400, 7 * 86_400)] {
            let certified = Certified { identity: IdentityName::new("shop", "service/web"), not_before: 0, not_after };
            assert!(!is_end_near(&certified, not_after - near));
            assert!(is_end_near(&certified, not_after - near + 1));
        }
    }
}
