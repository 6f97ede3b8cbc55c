//! The conditions of a selector, in the form in which workers publish them.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Selector;
use tidings_core::records::Key;
use tidings_core::view::scope::LookupScope;

/// It has no preferences, because these do not change who owns a key.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(in crate::select) struct PublishedSelector {
    namespace: String,
    group: String,
    or_default_group: bool,
    version: Option<String>,
    tags: Vec<Arc<str>>,
    meta: Vec<(Arc<str>, Arc<str>)>,
    protocol: Option<Arc<str>>,
    port: Option<Arc<str>>,
    id: Option<String>,
    filter: Option<String>,
}

impl PublishedSelector {
    pub(in crate::select) fn of(selector: &Selector) -> Self {
        let scope = selector.scope.clone().unwrap_or_else(LookupScope::all);
        let (namespace, group) = scope.namespace_and_group();
        Self {
            namespace: namespace.to_owned(),
            group: group.to_owned(),
            or_default_group: selector.or_default_group,
            version: selector.version.as_ref().map(ToString::to_string),
            tags: selector.tags.clone(),
            meta: selector.meta.clone(),
            protocol: selector.protocol.clone(),
            port: selector.port.clone(),
            id: selector.id.as_ref().map(|id| id.as_str().to_owned()),
            filter: selector.filter.as_ref().map(ToString::to_string),
        }
    }

    /// `None` if this release cannot read the version or the filter.
    pub(in crate::select) fn read(self) -> Option<Selector> {
        Some(Selector {
            scope: Some(LookupScope::new().namespace(self.namespace).group(self.group)),
            or_default_group: self.or_default_group,
            version: self.version.map(|text| text.parse()).transpose().ok()?,
            tags: self.tags,
            meta: self.meta,
            protocol: self.protocol,
            port: self.port,
            id: self.id.as_deref().map(Key::from),
            filter: self.filter.map(|text| text.parse().map(Arc::new)).transpose().ok()?,
            ..Selector::new()
        })
    }
}

/// The conditions, as in `version=^2 tag=canary`. It is empty if there is none.
impl fmt::Display for PublishedSelector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let single = [
            ("namespace", Some(&*self.namespace)),
            ("group", Some(&*self.group)),
            ("version", self.version.as_deref()),
            ("protocol", self.protocol.as_deref()),
            ("port", self.port.as_deref()),
            ("id", self.id.as_deref()),
            ("filter", self.filter.as_deref()),
        ];
        let named = single.into_iter().chain(self.tags.iter().map(|tag| ("tag", Some(&**tag))));
        let named = named.filter_map(|(key, value)| Some(format!("{key}={}", value.filter(|it| !it.is_empty())?)));
        let meta = self.meta.iter().map(|(key, value)| format!("meta.{key}={value}"));
        f.write_str(&named.chain(meta).collect::<Vec<_>>().join(" "))
    }
}
