//! The calls for configuration, as far as Dubbo needs them to register and to find providers.

use serde_json::{Value, json};

use super::grpc::{CONFIG_NOT_FOUND, GrpcCall};
use super::messages::ConfigName;
use super::name::parse_namespace;
use tidings_agent_runtime::formats::dubbo::is_definition_key;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::services::dubbo_mapping::{MappedName, MappingError};
use tidings_core::records::limits::META_KEY_BYTES_MAX;

pub(super) const MAPPING_GROUP: &str = "mapping";

/// Dubbo looks for its rules in these groups, and for these two configurations in any. It does not start if the first
/// cannot be asked for.
const DUBBO_GROUPS: [&str; 3] = [MAPPING_GROUP, "dubbo", "DUBBO_SERVICEDISCOVERY_MIGRATION"];
const DUBBO_DATA_IDS: [&str; 2] = ["Dubbo-Nacos-Test", "dubbo.properties"];

/// `INTERFACE:VERSION:GROUP:SIDE:APPLICATION`; the version and the group may be empty.
const DEFINITION_ID_PARTS: usize = 5;

impl ConfigName {
    /// The interface whose applications this lists; `None` if it is no part of the mapping.
    fn interface(&self) -> Result<Option<MappedName>, ErrorResponse> {
        if self.group != MAPPING_GROUP || self.data_id.len() > META_KEY_BYTES_MAX {
            return Ok(None);
        }
        let namespace = parse_namespace(self.tenant.as_deref().unwrap_or_default())?;
        Ok(Some(MappedName { name: self.data_id.as_str().into(), namespace }))
    }

    /// Only the data id marks a service definition: Dubbo stores it in whatever group its registry has.
    fn is_definition(&self) -> bool {
        self.data_id.split(':').count() == DEFINITION_ID_PARTS && is_definition_key(&self.data_id, ':')
    }

    fn is_read_by_dubbo(&self) -> bool {
        DUBBO_GROUPS.contains(&&*self.group) || DUBBO_DATA_IDS.contains(&&*self.data_id) || self.is_definition()
    }
}

impl GrpcCall<'_> {
    pub(super) fn query_config(&self) -> Result<Value, ErrorResponse> {
        let (api, config) = (self.api, &self.request.config);
        if !config.is_read_by_dubbo() {
            return Err(api.refuse_configuration());
        }
        let interface = config.interface()?;
        match interface.as_ref().and_then(|interface| api.mapping.applications(interface)) {
            Some(content) => {
                Ok(json!({ "md5": md5_of(&content), "content": content, "contentType": "text", "lastModified": 0 }))
            }
            None if interface.is_some() && api.http.knows_nothing() => Err(api.http.cannot_tell()),
            None => Err(ErrorResponse::new(CONFIG_NOT_FOUND, "config data not exist")),
        }
    }

    /// Every write adds to the mapping, so `casMd5` needs no comparison.
    pub(super) async fn publish_config(&self) -> Result<Value, ErrorResponse> {
        if self.request.config.is_definition() {
            self.api.http.note_dropped_definition();
            return Ok(json!({}));
        }
        let interface = self.request.config.interface()?.ok_or_else(|| self.api.refuse_configuration())?;
        match self.api.mapping.add(&interface, &self.request.content).await {
            Ok(()) => Ok(json!({})),
            Err(MappingError::Record(error)) => Err(error.into()),
            Err(full) => Err(ErrorResponse::bad_request(full.to_string())),
        }
    }

    /// A client asks for all its configurations at once, so one of Dubbo's keeps the others from being refused.
    pub(super) async fn listen_to_configs(&self) -> Result<Value, ErrorResponse> {
        let (api, configs) = (self.api, &self.request.config_listen_contexts);
        if !configs.iter().all(ConfigName::is_read_by_dubbo) {
            let refusal = api.refuse_configuration();
            if !configs.iter().any(ConfigName::is_read_by_dubbo) {
                return Err(refusal);
            }
        }
        let (connection, mut changed) = (self.connection().await?, Vec::new());
        for config in configs {
            let Some(interface) = config.interface()? else { continue };
            let tenant = config.tenant.as_deref().unwrap_or_default();
            connection.listen(api, &interface, self.request.listen.then_some(tenant))?;
            if self.request.listen
                && api.mapping.applications(&interface).is_some_and(|now| Some(md5_of(&now)) != config.md5)
            {
                changed.push(json!({ "tenant": tenant, "group": config.group, "dataId": config.data_id }));
            }
        }
        Ok(json!({ "changedConfigs": changed }))
    }
}

fn md5_of(content: &str) -> String {
    format!("{:x}", md5::compute(content))
}
