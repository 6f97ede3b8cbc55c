//! The metrics of a member's identity. Without one, they have no series.

use super::text::{MetricFamily, MetricKind, MetricsPage};
use crate::identity::IdentityState;
use tidings_core::identity::RulesSignature;

const BEGIN: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "tidings_identity_certificate_begin_seconds",
    "When the certificate of this member's identity became valid, in seconds since 1970.",
);
const END: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "tidings_identity_certificate_end_seconds",
    "When the certificate of this member's identity expires, in seconds since 1970.",
);
const OFFENDING: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "tidings_identity_offending_members",
    "Running members without a valid identity, or with records that the policy forbids; absent in the mode sign.",
);
const REFUSALS: MetricFamily = MetricFamily::new(
    MetricKind::Counter,
    "tidings_identity_refusals",
    "Failed checks of identities, by check; pair_key, set_hash and own_probe also fail among honest members.",
);
const RULES_REFUSED: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "tidings_identity_rules_refused",
    "1 while another member has a policy or revocations that this one cannot verify.",
);
const RULES_NEED_SIGNING: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "tidings_identity_rules_need_signing",
    "1 if the authority behind the signature of the rules is about to end, or is no longer trusted.",
);

pub(super) fn write(page: &mut MetricsPage, state: Option<&IdentityState>) {
    page.family(BEGIN);
    if let Some(state) = state {
        page.series(&[], state.own.not_before as f64);
    }
    page.family(END);
    if let Some(state) = state {
        page.series(&[], state.own.not_after as f64);
    }
    page.family(OFFENDING);
    if let Some(count) = state.and_then(|state| state.figures.offending_members) {
        page.series(&[], count as f64);
    }
    page.family(RULES_REFUSED);
    if let Some(state) = state {
        page.series(&[], f64::from(state.figures.refused_rules.is_some()));
    }
    page.family(RULES_NEED_SIGNING);
    if let Some(state) = state {
        page.series(&[], f64::from(state.figures.rules_signature != RulesSignature::Valid));
    }
    page.family(REFUSALS);
    for (check, count) in state.iter().flat_map(|state| &state.figures.refusals) {
        let check = serde_json::json!(check);
        page.series(&[("check", check.as_str().expect("a check is written as its name"))], *count as f64);
    }
}
