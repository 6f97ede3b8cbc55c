//! Turns an ephemeral node into a service instance, and back.

use std::borrow::Cow;

use data_encoding::BASE64;
use serde_json::Value;

use super::layout::{InstancePlace, PathPlace, TreeLayout, is_valid_path, url_decoded};
use tidings_agent_runtime::catalog::metadata::{ZOOKEEPER, ZOOKEEPER_DATA, ZOOKEEPER_PATH, id_for, set_metadata};
use tidings_agent_runtime::formats::dubbo::instance_of_url;
use tidings_agent_runtime::formats::json_body::{JsonBody, as_text};
use tidings_agent_runtime::formats::prefixes::PrefixTable;
use tidings_agent_runtime::formats::stored_value;
use tidings_core::records::{Instance, InstanceStatus};

/// Maximum size of the data of a node, in bytes.
const NODE_DATA_BYTES_MAX: usize = 15 * 1024;

/// Stored data begins with one of these.
const AS_TEXT: char = 't';
const AS_BASE64: char = 'b';

const OUT_OF_SERVICE: &str = "out of service in ZooKeeper";

/// An ephemeral node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EphemeralNode<'a> {
    pub path: &'a str,
    /// ZooKeeper tells null from empty data.
    pub data: Option<Cow<'a, [u8]>>,
    pub head: NodeHead,
}

/// What all agents tell alike about a node.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct NodeHead {
    pub session: i64,
    pub timeout_ms: u32,
    pub version: i32,
    /// Milliseconds since the Unix epoch.
    pub created_ms: i64,
    pub modified_ms: i64,
}

impl NodeHead {
    /// Reads `SESSION/TIMEOUT/VERSION/CREATED/MODIFIED/STATUS`, but for the status.
    pub(super) fn of(instance: &Instance) -> Option<Self> {
        let mut parts = instance.meta.get(ZOOKEEPER)?.split('/');
        Some(Self {
            session: parts.next()?.parse().ok()?,
            timeout_ms: parts.next()?.parse().ok()?,
            version: parts.next()?.parse().ok()?,
            created_ms: parts.next()?.parse().ok()?,
            modified_ms: parts.next()?.parse().ok()?,
        })
    }

    fn text(&self, status: &InstanceStatus) -> String {
        let Self { session, timeout_ms, version, created_ms, modified_ms } = self;
        format!("{session}/{timeout_ms}/{version}/{created_ms}/{modified_ms}/{}", status.as_str())
    }
}

impl<'a> EphemeralNode<'a> {
    /// The node of an instance; `None` if no client of ZooKeeper has registered the instance.
    pub fn of(instance: &'a Instance) -> Option<Self> {
        let data = match instance.meta.get(ZOOKEEPER_DATA) {
            None => None,
            Some(stored) => Some(match stored.strip_prefix(AS_TEXT) {
                Some(text) => text.as_bytes().into(),
                None => BASE64.decode(stored.strip_prefix(AS_BASE64)?.as_bytes()).ok()?.into(),
            }),
        };
        Some(Self { path: path_of(instance)?, data, head: NodeHead::of(instance)? })
    }

    /// The instance that this node describes below the default roots.
    ///
    /// # Errors
    /// The error says why the node describes no instance.
    pub fn to_instance(&self) -> Result<Instance, String> {
        match is_valid_path(self.path).then(|| TreeLayout::new(&PrefixTable::default()).place(self.path)) {
            Some(PathPlace::Instance(place)) => self.instance_at(&place),
            _ => Err("this is no path of an instance".to_owned()),
        }
    }

    pub(super) fn instance_at(&self, place: &InstancePlace<'_>) -> Result<Instance, String> {
        let data = self.data.as_deref().unwrap_or_default();
        if data.len() > NODE_DATA_BYTES_MAX {
            return Err(format!("the data has {} bytes, the limit is {NODE_DATA_BYTES_MAX}", data.len()));
        }
        let mut instance = match place.role {
            Some(role) => instance_of_url(&place.folder, role, &url_decoded(place.name))?,
            None => plain_instance(place, str::from_utf8(data).unwrap_or_default())?,
        };
        instance.id = id_for(self.path);
        instance.namespace.clone_from(&place.namespace);
        instance.meta.insert(ZOOKEEPER.into(), self.head.text(&instance.status).into());
        instance.meta.insert(ZOOKEEPER_PATH.into(), self.path.into());
        instance.meta.extend(self.data.as_deref().map(|data| (ZOOKEEPER_DATA.into(), stored(data).into())));
        instance.check().map_err(|error| error.to_string())?;
        Ok(instance)
    }
}

/// The path of an instance; `None` if no client of ZooKeeper has registered it.
pub(super) fn path_of(instance: &Instance) -> Option<&str> {
    instance.meta.get(ZOOKEEPER_PATH).map(|path| &**path)
}

/// The status that the data of a node states.
pub(super) fn stated_status(instance: &Instance) -> InstanceStatus {
    match instance.meta.get(ZOOKEEPER).and_then(|head| head.rsplit('/').next()?.parse().ok()) {
        Some(InstanceStatus::Maintenance(_)) => InstanceStatus::Maintenance(OUT_OF_SERVICE.into()),
        status => status.unwrap_or_default(),
    }
}

fn plain_instance(place: &InstancePlace<'_>, data: &str) -> Result<Instance, String> {
    Instance::on_port(&*place.folder, 0).map_err(|error| error.to_string())?;
    let mut instance = stored_value::instance(&place.folder, place.name, data).ok_or(
        "the node holds no address, and tidings stores only service instances; name it HOST:PORT, or write as its \
         data HOST:PORT or Curator's JSON",
    )?;
    if let Ok(fields) = JsonBody::of(&serde_json::from_str::<Value>(data).unwrap_or_default()) {
        add_curator_fields(&mut instance, &fields);
    }
    Ok(instance)
}

/// Spring Cloud and Dubbo keep their metadata in the payload, and Spring also its status.
fn add_curator_fields(instance: &mut Instance, fields: &JsonBody<'_>) {
    let payload = fields.object("payload").ok().flatten();
    for (key, value) in payload.iter().flat_map(|payload| payload.entries("metadata").unwrap_or_default()) {
        set_metadata(instance, key, &as_text(value));
    }
    if let Some(port) = fields.number("sslPort", u16::MAX.into()).ok().flatten().map(|port| port as u16) {
        instance.ports.insert("https".into(), port);
        if instance.address.port == 0 {
            (instance.address.port, instance.protocol) = (port, Some("https".into()));
        }
    }
    let is_disabled = fields.field("enabled") == Some(&Value::Bool(false));
    if is_disabled || instance.meta.get("instance_status").is_some_and(|status| &**status == "OUT_OF_SERVICE") {
        instance.status = InstanceStatus::Maintenance(OUT_OF_SERVICE.into());
    }
}

fn stored(data: &[u8]) -> String {
    match str::from_utf8(data) {
        Ok(text) => format!("{AS_TEXT}{text}"),
        Err(_) => format!("{AS_BASE64}{}", BASE64.encode(data)),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn node<'a>(path: &'a str, data: Option<&'a [u8]>) -> EphemeralNode<'a> {
        let head = NodeHead { session: 7, timeout_ms: 4_000, version: 1, created_ms: 2, modified_ms: 3 };
        EphemeralNode { path, data: data.map(Cow::Borrowed), head }
    }

    #[test]
    fn the_payload_of_spring_gives_metadata_weight_and_status() {
        let data = br#"{"address":"h","port":null,"sslPort":443,"payload":{"@class":"x","metadata":
            {"instance_status":"OUT_OF_SERVICE","weight":"5"}}}"#;
        let instance = node("/services/web/1", Some(data)).to_instance().unwrap();
        assert_eq!((instance.address.port, instance.protocol.as_deref(), instance.weight), (443, Some("https"), 5));
        assert_eq!(stated_status(&instance), InstanceStatus::Maintenance(OUT_OF_SERVICE.into()));
    }

    #[test]
    fn a_url_that_is_too_long_for_an_id_is_accepted() {
        let path = format!("/dubbo/a.Cart/providers/dubbo%3A%2F%2Fh%3A1%2Fa.Cart%3Fmethods%3D{}", "add%2C".repeat(500));
        let instance = node(&path, None).to_instance().unwrap();
        assert_eq!((&*instance.service, path_of(&instance)), ("a.Cart", Some(&*path)));
    }

    proptest! {
        #[test]
        fn a_node_is_refused_or_comes_back_unchanged(
            path in r"/services/.{1,4}/(h:1|.{0,4})|/dubbo/\w{1,4}/(providers|consumers)/tri%3A%2F%2Fh%3A1.{0,9}",
            data in prop::option::of(prop_oneof![
                prop::collection::vec(any::<u8>(), 0..9),
                r#"h:[0-9]{1,5}|\{"address":"h","port":1,"payload":\{"metadata":\{".?":".?"\}\}\}"#.prop_map(String::into_bytes),
            ]),
        ) {
            let written = node(&path, data.as_deref());
            if let Ok(instance) = written.to_instance() {
                prop_assert_eq!(EphemeralNode::of(&instance), Some(written));
            }
        }
    }
}
