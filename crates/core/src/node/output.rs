//! Everything that a node returns to its driver.

use super::{Node, RenewalError};
use crate::effect::{Outbox, Report};
use crate::identity::{IdentityNotice, RulesError};
use crate::messaging::MessagingEvent;
use crate::sources::ImportChanges;

/// The outputs of a node. The node only adds to them, so none is lost if the driver gives it several inputs in a row.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct NodeOutput {
    /// What to send. Its events stay empty until [`unpack_reports`](Self::unpack_reports).
    pub outbox: Outbox,
    /// The events about members and instances.
    pub reports: Vec<Report>,
    /// The events about values, messages and queries.
    pub messaging: Vec<MessagingEvent>,
    /// What follows from certificates and rules.
    pub identity: IdentityOutput,
    /// What [`Node::compare_imports`] has found.
    pub imports: ImportChanges,
}

/// The outputs of a node that has an identity.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct IdentityOutput {
    /// What the operator should know.
    pub notices: Vec<IdentityNotice>,
    /// The result of the last renewal of the certificate. After an error, nothing has changed.
    pub renewal: Option<Result<(), RenewalError>>,
    /// The result of the last input with an operator's rules: whether they were new.
    pub rules: Option<Result<bool, RulesError>>,
}

impl NodeOutput {
    /// Decodes the reports, and moves them to the events of the outbox.
    pub fn unpack_reports(&mut self) {
        self.outbox.events.extend(self.reports.drain(..).map(Report::into_event));
    }

    /// Runs `work` for a caller that needs only an outbox.
    pub(super) fn only_outbox<T>(outbox: &mut Outbox, work: impl FnOnce(&mut Self) -> T) -> T {
        let mut output = Self { outbox: std::mem::take(outbox), ..Self::default() };
        let result = work(&mut output);
        output.unpack_reports();
        *outbox = output.outbox;
        result
    }
}

impl Node {
    /// Ends an input: moves what the parts of the node have collected to `output`.
    pub(super) fn flush_output(&mut self, output: &mut NodeOutput) {
        self.messaging.flush_events(&mut output.messaging);
        if let Some(guard) = &mut self.guard {
            guard.flush_output(&mut output.identity);
        }
    }
}
