//! The name of a service in Nacos, and the instances that belong to it.

use std::sync::Arc;

use tidings_agent_runtime::formats::dubbo::{DubboRole, is_provider};
use tidings_agent_runtime::http::error_response::{ErrorResponse, check_service};
use tidings_core::records::{Instance, check_name};
use tidings_core::view::scope::LookupScope;

pub(super) const DEFAULT_GROUP: &str = "DEFAULT_GROUP";
const DEFAULT_NAMESPACE: &str = "public";

/// Maximum size of a name as the client writes it, in bytes.
const NACOS_NAME_BYTES_MAX: usize = 512;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct NacosName {
    /// The name of the service in tidings.
    pub(super) service: Arc<str>,
    /// The name as the client writes it, without its group.
    pub(super) name: String,
    pub(super) namespace: Option<Arc<str>>,
    pub(super) group: Option<Arc<str>>,
}

/// A name of the form `CATEGORY:INTERFACE:VERSION:GROUP`.
pub(super) struct DubboName<'a> {
    pub(super) role: DubboRole,
    interface: &'a str,
    /// The version and the group, by their keys in the metadata. They are empty if there is none.
    pub(super) variant: [(&'static str, &'a str); 2],
}

impl NacosName {
    /// `name` may begin with `GROUP@@`.
    pub(super) fn new(namespace: &str, group: &str, name: &str) -> Result<Self, ErrorResponse> {
        if name.len() > NACOS_NAME_BYTES_MAX {
            let text = format!("serviceName has {} bytes, the limit is {NACOS_NAME_BYTES_MAX}", name.len());
            return Err(ErrorResponse::bad_request(text));
        }
        let (group, name) = name.split_once("@@").unwrap_or((group, name));
        let service = DubboName::of(name).map_or_else(|| name.to_owned(), |dubbo| dubbo.role.service(dubbo.interface));
        check_service(&service)?;
        let (namespace, group) = (parse_namespace(namespace)?, parse_group(group)?);
        Ok(Self { service: service.into(), name: name.to_owned(), namespace, group })
    }

    /// The name under which clients of Nacos find an instance.
    pub(super) fn of_instance(instance: &Instance) -> String {
        if !is_provider(instance) {
            return instance.service.to_string();
        }
        format!("providers:{}:{}:{}", instance.service, variant_of(instance, "version"), variant_of(instance, "group"))
    }

    pub(super) fn dubbo(&self) -> Option<DubboName<'_>> {
        DubboName::of(&self.name)
    }

    pub(super) fn group_name(&self) -> &str {
        self.group.as_deref().unwrap_or(DEFAULT_GROUP)
    }

    /// `GROUP@@NAME`.
    pub(super) fn with_group(&self) -> String {
        format!("{}@@{}", self.group_name(), self.name)
    }

    /// Whether an instance of the service belongs to this name.
    pub(super) fn takes(&self, instance: &Instance) -> bool {
        let is_its_variant = |dubbo: DubboName<'_>| {
            (dubbo.role == DubboRole::Provider) == is_provider(instance)
                && dubbo.variant.into_iter().all(|(key, value)| variant_of(instance, key) == value)
        };
        (&instance.namespace, &instance.group) == (&self.namespace, &self.group)
            && self.dubbo().is_none_or(is_its_variant)
    }
}

impl<'a> DubboName<'a> {
    fn of(name: &'a str) -> Option<Self> {
        let [category, interface, version, group] = name.split(':').collect::<Vec<_>>()[..] else { return None };
        Some(Self {
            role: DubboRole::of_category(category)?,
            interface,
            variant: [("version", version), ("group", group)],
        })
    }
}

fn variant_of<'a>(instance: &'a Instance, key: &str) -> &'a str {
    let field = instance.version.as_ref().filter(|_| key == "version");
    instance.meta.get(key).or(field).map_or("", |value| value)
}

pub(super) fn parse_namespace(name: &str) -> Result<Option<Arc<str>>, ErrorResponse> {
    parse_scope("namespace", name, DEFAULT_NAMESPACE)
}

pub(super) fn parse_group(name: &str) -> Result<Option<Arc<str>>, ErrorResponse> {
    parse_scope("group", name, DEFAULT_GROUP)
}

/// The default of Nacos stands for none.
fn parse_scope(what: &'static str, name: &str, default: &str) -> Result<Option<Arc<str>>, ErrorResponse> {
    if name.is_empty() || name == default {
        return Ok(None);
    }
    check_name(what, name).map_err(|error| ErrorResponse::bad_request(error.to_string()))?;
    if name == LookupScope::ANY {
        return Err(ErrorResponse::bad_request(format!("{name:?} is no {what}; name one")));
    }
    Ok(Some(name.into()))
}
