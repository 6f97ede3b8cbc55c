//! Tells the agent when the member's certificate expires.

use super::Registry;
use crate::trust::expiry::CertificateEnd;

impl Registry {
    /// When the member's certificate expires; `None` unless it is from files.
    #[doc(hidden)]
    pub fn certificate_end(&self) -> Option<CertificateEnd> {
        self.driver().shared().certificate_end
    }
}
