//! Turns a key of etcd and its value into a service instance, and back.

use std::borrow::Cow;

use super::etcd_layout::KeyParts;
use super::stored_value;
use tidings_core::ledger::metadata::ETCD_LEASE as LEASE;
use tidings_core::records::Instance;
#[cfg(feature = "etcd")]
use tidings_core::records::InstanceStatus;

/// Maximum size of a value, in bytes. It must fit into the metadata of an instance with a lease.
const ETCD_VALUE_BYTES_MAX: usize = 50 * 1024;

/// The metadata key with the value as the client wrote it.
const VALUE: &str = "tidings-etcd-value";
/// The lease of a key that lasts until it is deleted.
pub const NO_LEASE: i64 = 0;

/// A key with its value and its lease.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EtcdEntry<'a> {
    /// The whole key.
    pub key: &'a str,
    /// The value as the client wrote it.
    pub value: &'a str,
    /// The id of the lease; 0 for none.
    pub lease: i64,
    /// The TTL of the lease.
    pub ttl_s: u32,
}

impl<'a> EtcdEntry<'a> {
    /// The entry of an instance; `None` if no etcd client has registered the instance.
    pub fn of(instance: &'a Instance) -> Option<Self> {
        let (lease, ttl_s) = instance.meta.get(LEASE)?.split_once('/')?;
        let (lease, ttl_s) = (u64::from_str_radix(lease, 16).ok()?.cast_signed(), ttl_s.parse().ok()?);
        let key = Some(instance.id.as_str()).filter(|key| service_of(key) == Some(&instance.service))?;
        Some(Self { key, value: instance.meta.get(VALUE)?, lease, ttl_s })
    }

    /// The value as clients read it. If its address is a wildcard, that is replaced by the host of `published`, the
    /// instance of this entry in the view.
    pub fn value_for_readers(&self, published: &Instance) -> Cow<'a, str> {
        let may_have_wildcard = self.value.contains("0.0.0.0") || self.value.contains("::");
        if !may_have_wildcard || !self.to_instance().is_ok_and(|written| written.address.host.is_wildcard()) {
            return Cow::Borrowed(self.value);
        }
        let (host, address) = (&published.address.host, published.address.to_string());
        let before_port = address.rsplit_once(':').map_or("", |(host, _)| host);
        // A wildcard stands at the start of the value, of a string, or of the host in a URL.
        let mut value = format!("\"{}", self.value);
        for (start, wildcard) in [("\"", "0.0.0.0"), ("\"", "[::]"), ("//", "0.0.0.0"), ("//", "[::]")] {
            value = value.replace(&format!("{start}{wildcard}:"), &format!("{start}{before_port}:"));
        }
        for wildcard in ["\"0.0.0.0\"", "\"::\""] {
            value = value.replace(wildcard, &format!("\"{host}\""));
        }
        Cow::Owned(value.split_off(1))
    }

    /// The instance that this entry describes. Its id is the key.
    ///
    /// # Errors
    /// The error says why the entry describes no instance.
    pub fn to_instance(&self) -> Result<Instance, String> {
        let parts = KeyParts::of(self.key).ok_or("it must end in SERVICE/INSTANCE, such as /services/web/1")?;
        if self.value.len() > ETCD_VALUE_BYTES_MAX {
            return Err(format!(
                "its value has {} bytes, the limit is {ETCD_VALUE_BYTES_MAX}; store less, or with go-micro use its \
                 registry for Consul, which compresses the schemas of methods",
                self.value.len()
            ));
        }
        let instance = stored_value::instance(parts.service, parts.instance, self.value).ok_or(
            "it holds no address, and tidings stores only service instances; end the key in HOST:PORT, or write as its \
             value HOST:PORT, or JSON with \"endpoints\", \"nodes\", \"Addr\", or \"address\" and \"port\"",
        )?;
        let lease = format!("{:x}/{}", self.lease, self.ttl_s);
        let instance = instance.with_id(self.key).with_meta(VALUE, self.value).with_meta(LEASE, lease);
        instance.check().map_err(|error| error.to_string())?;
        Ok(instance)
    }
}

/// The status that the value of an instance states.
#[cfg(feature = "etcd")]
pub fn stated_status(instance: &Instance) -> InstanceStatus {
    instance
        .meta
        .get(VALUE)
        .or(instance.meta.get(crate::catalog::metadata::IMPORTED_ETCD_VALUE))
        .map_or(InstanceStatus::Passing, |value| stored_value::status(value))
}

/// The service that a key names; `None` if it is no key of an instance.
pub fn service_of(key: &str) -> Option<&str> {
    KeyParts::of(key).map(|parts| parts.service)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry<'a>(key: &'a str, value: &'a str) -> EtcdEntry<'a> {
        EtcdEntry { key, value, lease: -7, ttl_s: 10 }
    }

    #[test]
    fn readers_get_the_address_of_the_member_in_place_of_a_wildcard() {
        for (written, read) in [
            ("0.0.0.0:80", "10.0.0.7:80"),
            (
                r#"{"endpoints":["http://[::]:80","grpc://0.0.0.0:90"]}"#,
                r#"{"endpoints":["http://10.0.0.7:80","grpc://10.0.0.7:90"]}"#,
            ),
            (
                r#"{"address":"::","port":80,"net":"10.0.0.0:1"}"#,
                r#"{"address":"10.0.0.7","port":80,"net":"10.0.0.0:1"}"#,
            ),
            (r#"{"Addr":"10.0.0.0:80","bind":"0.0.0.0:80"}"#, r#"{"Addr":"10.0.0.0:80","bind":"0.0.0.0:80"}"#),
        ] {
            let entry = entry("/web/1", written);
            let published = entry.to_instance().expect("it has an address").published_at([10, 0, 0, 7].into());
            assert_eq!(entry.value_for_readers(&published), read);
        }
    }

    #[test]
    fn the_values_of_known_clients_are_understood() {
        for (key, value, service, address) in [
            ("user.rpc/7587863", "10.0.0.1:8080", "user.rpc", "10.0.0.1:8080"),
            ("a/web/h:1", r#"{"Op":0,"Addr":"h:1","Metadata":null}"#, "web", "h:1"),
            ("/services/order/o-1", r#"{"address":"::1","port":9100}"#, "order", "[::1]:9100"),
            ("/m/hello/1", r#"{"endpoints":["http://h:80","grpc://h:90?isSecure=false"]}"#, "hello", "h:90"),
        ] {
            let instance = entry(key, value).to_instance().expect(value);
            assert_eq!((&*instance.service, &*instance.address.to_string()), (service, address));
        }
    }

    #[test]
    fn version_weight_and_ports_become_those_of_the_instance() {
        let value = r#"{"version":"v1","metadata":{"weight":"30"},"endpoints":["http://h:80","grpc://h:90"]}"#;
        let instance = entry("a/1", value).to_instance().unwrap();
        assert_eq!((instance.version.as_deref(), instance.weight, instance.ports["http"]), (Some("v1"), 30, 80));
    }

    #[test]
    fn configuration_is_refused() {
        for (key, value) in [("web", "h:1"), ("web/", "h:1"), ("a/b", ""), ("a/b", "30"), ("a/b", r#"{"port":1}"#)] {
            assert!(entry(key, value).to_instance().is_err(), "{key} {value}");
        }
    }

    proptest::proptest! {
        #[test]
        fn an_entry_is_refused_or_comes_back_unchanged(
            key in r"(.{0,6}/){0,2}\w{0,6}/.{0,6}",
            value in r#" ?(\w{0,4}://)?[a-z.:]{0,4}:[0-9]{1,5}.?|\{"Addr":"h:1","metadata":\{".?":".?"\}\}|.*"#,
        ) {
            if let Ok(instance) = entry(&key, &value).to_instance() {
                proptest::prop_assert_eq!(EtcdEntry::of(&instance), Some(entry(&key, &value)));
            }
        }
    }
}
