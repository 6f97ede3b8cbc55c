//! The text by which `members` and `top` select their rows.

use std::fmt::Display;

use tidings_agent_runtime::v2::{InstanceJson, MemberJson, ServiceSummaryJson};

/// Selects the rows whose name, address, zone or tags contain a text, in any case. An empty text selects all.
pub(super) struct TextFilter {
    lowercase: String,
}

impl TextFilter {
    pub(super) fn new(text: &str) -> Self {
        Self { lowercase: text.to_lowercase() }
    }

    /// A tag counts as `KEY=VALUE`.
    pub(super) fn selects_member(&self, member: &MemberJson) -> bool {
        self.is_in([&member.member, &member.zone])
            || self.is_in([member.addr])
            || self.is_in(member.tags.iter().map(|(key, value)| format!("{key}={value}")))
    }

    pub(super) fn selects_service(&self, service: &ServiceSummaryJson) -> bool {
        self.is_in([&service.service]) || self.is_in(&service.tags)
    }

    /// The names of an instance are its id, its service and its member. Without a zone of its own, it is in
    /// `member_zone`.
    pub(super) fn selects_instance(&self, instance: &InstanceJson, member_zone: Option<&str>) -> bool {
        let record = &instance.record;
        self.is_in([record.id.as_str(), &record.service, &instance.member])
            || self.is_in([&record.address])
            || self.is_in(record.zone.as_deref().or(member_zone))
            || self.is_in(&record.tags)
    }

    fn is_in(&self, fields: impl IntoIterator<Item = impl Display>) -> bool {
        fields.into_iter().any(|field| field.to_string().to_lowercase().contains(&self.lowercase))
    }
}
