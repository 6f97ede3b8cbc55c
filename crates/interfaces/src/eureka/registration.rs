//! What a client of Eureka registers, and the instance that follows from it.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::shape::{DURATION_S, RENEWAL_S};
use super::xml_body;
use tidings_agent_runtime::catalog::metadata::set_metadata;
use tidings_agent_runtime::checks::CHECK_SPAN_MAX;
use tidings_agent_runtime::formats::json_body::{self, BodyError, JsonBody};
use tidings_core::ledger::StatusOverride;
use tidings_core::records::{Endpoint, Instance, Key};
use tidings_core::text_file::decode_text;

/// The metadata key with the [`EurekaDetails`] of an instance, as JSON.
pub(super) const DETAILS: &str = tidings_core::ledger::metadata::EUREKA;

/// The status of an instance in Eureka.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(super) enum EurekaStatus {
    Up,
    Down,
    Starting,
    OutOfService,
    #[default]
    Unknown,
}

impl EurekaStatus {
    pub(super) fn parse(text: &str) -> Result<Self, BodyError> {
        serde_json::from_value(text.to_uppercase().into()).map_err(|error| BodyError(format!("status: {error}")))
    }

    /// `None` for `Unknown`.
    pub(super) const fn known(self) -> Option<StatusOverride> {
        match self {
            Self::Up => Some(StatusOverride::Up),
            Self::Down => Some(StatusOverride::Down),
            Self::Starting => Some(StatusOverride::Starting),
            Self::OutOfService => Some(StatusOverride::OutOfService),
            Self::Unknown => None,
        }
    }

    pub(super) const fn as_str(self) -> &'static str {
        match self {
            Self::Up => "UP",
            Self::Down => "DOWN",
            Self::Starting => "STARTING",
            Self::OutOfService => "OUT_OF_SERVICE",
            Self::Unknown => "UNKNOWN",
        }
    }
}

/// The parts of a registration for which an instance has no field. Other clients of Eureka get them back.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct EurekaDetails {
    pub(super) id: String,
    pub(super) host: String,
    pub(super) vip: String,
    pub(super) secure_vip: String,
    pub(super) home_url: String,
    pub(super) status_url: String,
    pub(super) health_url: String,
    pub(super) renewal_s: u64,
    pub(super) duration_s: u64,
    /// When the client last changed its registration, by its own clock.
    pub(super) dirty_ms: u64,
    /// The status that the client states.
    pub(super) status: EurekaStatus,
    /// The status that an operator has set; `Unknown` if none has.
    pub(super) overridden: EurekaStatus,
}

impl EurekaDetails {
    /// The details of an instance; `None` if no client of Eureka has registered it.
    pub(super) fn of(instance: &Instance) -> Option<Self> {
        serde_json::from_str(instance.meta.get(DETAILS)?).ok()
    }

    /// Stores the details in an instance, and sets its status.
    pub(super) fn write(&self, instance: &mut Instance) {
        instance.status = StatusOverride::status(self.status.known(), self.overridden.known());
        instance.meta.insert(DETAILS.into(), serde_json::to_string(self).expect("it has only text and numbers").into());
    }
}

/// The id of an instance at the agent. Eureka's ids are unique only within an application.
pub(super) fn local_id(app: &str, id: &str) -> Key {
    Key::from(format!("{}/{id}", app.to_lowercase()).as_str())
}

/// Reads the body of a registration for the application `app`, in JSON or XML.
///
/// # Errors
/// The error names the field that is missing or wrong.
pub fn parse_registration(app: &str, bytes: &[u8]) -> Result<Instance, BodyError> {
    let text = decode_text(bytes).map_err(|error| BodyError(format!("the body: {error}")))?;
    let json =
        if text.trim_start().starts_with('<') { xml_body::parse(&text) } else { json_body::parse(text.as_bytes()) }?;
    let fields = JsonBody::of(&json)?.object("instance")?.ok_or_else(|| BodyError("instance is missing".into()))?;
    if fields.text("app")?.is_some_and(|named| named.to_lowercase() != app.to_lowercase()) {
        return Err(BodyError(format!("app in the body must be that of the path, {app:?}")));
    }
    let details = parse_details(&fields)?;
    let (plain, secure) = (enabled_port(&fields, "port", true)?, enabled_port(&fields, "securePort", false)?);
    let (host, port) = (fields.text("ipAddr")?.filter(|ip| !ip.is_empty()), plain.or(secure).unwrap_or(0));
    let host = host.unwrap_or(&details.host);
    let address = host.parse().map_or_else(|_| Endpoint::named(host, port), |ip| Endpoint::from((ip, port)));
    let mut instance = Instance::new(app.to_lowercase(), address).map_err(|error| BodyError(error.to_string()))?;
    instance.id = local_id(app, &details.id);
    instance.protocol = (plain.is_none() && secure.is_some()).then(|| "https".into());
    instance.ports.extend(secure.map(|port| ("https".into(), port)));
    // Java clients name the class of an empty map under `@class`.
    for (key, value) in fields.entries("metadata")?.into_iter().filter(|(key, _)| !key.starts_with('@')) {
        set_metadata(&mut instance, key, &as_text(value));
    }
    details.write(&mut instance);
    Ok(instance)
}

fn parse_details(fields: &JsonBody<'_>) -> Result<EurekaDetails, BodyError> {
    let text = |name| fields.text(name).map(|text| text.unwrap_or_default().to_owned());
    let status = |name, default| fields.text(name)?.map_or(Ok(default), EurekaStatus::parse);
    let lease = fields.object("leaseInfo")?;
    let seconds = |name, default| {
        let given = lease.as_ref().map_or(Ok(None), |lease| lease.number(name, CHECK_SPAN_MAX.as_secs()));
        given.map(|given| given.filter(|seconds| *seconds > 0).unwrap_or(default))
    };
    let host = text("hostName")?;
    if host.is_empty() {
        return Err(BodyError("hostName is missing".into()));
    }
    Ok(EurekaDetails {
        id: instance_id(fields, &host)?,
        host,
        vip: text("vipAddress")?,
        secure_vip: text("secureVipAddress")?,
        home_url: text("homePageUrl")?,
        status_url: text("statusPageUrl")?,
        health_url: text("healthCheckUrl")?,
        renewal_s: seconds("renewalIntervalInSecs", RENEWAL_S)?,
        duration_s: seconds("durationInSecs", DURATION_S)?,
        dirty_ms: fields.number("lastDirtyTimestamp", i64::MAX.cast_unsigned())?.unwrap_or(0),
        status: status("status", EurekaStatus::Up)?,
        overridden: status("overriddenStatus", EurekaStatus::Unknown)?,
    })
}

/// The id by which the client names its instance later, by the rules of Spring Cloud's `CloudJacksonJson` and of
/// Eureka's `InstanceInfo.getId`.
fn instance_id(fields: &JsonBody<'_>, host: &str) -> Result<String, BodyError> {
    let stated = fields.text("instanceId")?.map(str::to_owned);
    Ok(stated.or_else(|| id_in_metadata(fields, host)).or_else(|| id_at_amazon(fields)).unwrap_or_else(|| host.into()))
}

fn id_in_metadata(fields: &JsonBody<'_>, host: &str) -> Option<String> {
    let (_, id) = fields.entries("metadata").ok()?.into_iter().find(|(key, _)| *key == "instanceId")?;
    let id = Some(as_text(id)).filter(|id| !id.trim().is_empty())?;
    Some(if id.starts_with(host) { id } else { format!("{host}:{id}") })
}

fn id_at_amazon(fields: &JsonBody<'_>) -> Option<String> {
    let center = fields.object("dataCenterInfo").ok()??;
    let id = center.field("metadata")?.get("instance-id")?.as_str().filter(|id| !id.is_empty())?;
    (center.text("name").ok()?? == "Amazon").then(|| id.to_owned())
}

/// A value of the metadata, which Eureka reads as text.
fn as_text(value: &Value) -> String {
    value.as_str().or(value.is_null().then_some("")).map_or_else(|| value.to_string(), str::to_owned)
}

/// Reads a port: a number, or `{"$": 80, "@enabled": "true"}`. `None` if it is absent or not enabled.
fn enabled_port(fields: &JsonBody<'_>, name: &str, is_enabled_by_default: bool) -> Result<Option<u16>, BodyError> {
    let (number, enabled) = match fields.object(name) {
        Ok(Some(port)) => (port.number("$", u16::MAX.into()), port.field("@enabled")),
        _ => (fields.number(name, u16::MAX.into()), None),
    };
    let number = number.map_err(|error| BodyError(error.0.replacen('$', name, 1)))?;
    let is_enabled = enabled.map_or(is_enabled_by_default, |enabled| as_text(enabled).eq_ignore_ascii_case("true"));
    Ok(number.filter(|_| is_enabled).map(|number| number as u16))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::shape::tests::{info, offered};
    use super::super::{EurekaResponse, xml};
    use super::*;

    #[test]
    fn the_error_names_the_wrong_field() {
        for (instance, named) in [
            (json!({}), "hostName"),
            (json!({ "hostName": "h", "app": "other" }), "app"),
            (json!({ "hostName": "h", "status": "fine" }), "OUT_OF_SERVICE"),
            (json!({ "hostName": "h", "port": { "$": 70_000 } }), "port is 70000"),
            (json!({ "hostName": "h", "leaseInfo": { "durationInSecs": -1 } }), "durationInSecs"),
        ] {
            let error = parse_registration("web", json!({ "instance": instance }).to_string().as_bytes()).unwrap_err();
            assert!(error.0.contains(named), "{error}");
        }
    }

    proptest::proptest! {
        #[test]
        fn what_an_agent_answers_registers_the_same_instance(
            id in "[!-~]{1,20}", note in "([!-~ü][ -~]{0,9}[!-~])?", port in 1..u16::MAX, is_secure: bool,
            status in "UP|DOWN|STARTING|OUT_OF_SERVICE",
        ) {
            let body = json!({ "instance": {
                "instanceId": id, "hostName": "h", "ipAddr": "::1", "status": status, "metadata": { "note": note },
                "port": { "$": port, "@enabled": !is_secure }, "securePort": { "$": "443", "@enabled": is_secure },
            } });
            let instance = parse_registration("WEB", body.to_string().as_bytes()).unwrap();
            let listed = offered(instance.clone());
            let response = EurekaResponse::Instance(info(&listed));
            for bytes in [xml::to_xml(&response), super::super::json::to_json(&response)] {
                proptest::prop_assert_eq!(&parse_registration("web", &bytes).unwrap(), &instance);
            }
        }

        #[test]
        fn broken_xml_is_an_error(text in "<(instance|a b='&'|/a|/instance|[<>&;/]|!\\[CDATA\\[|.){0,20}") {
            proptest::prop_assert!(parse_registration("web", text.as_bytes()).is_err());
        }
    }
}
