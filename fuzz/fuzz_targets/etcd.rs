//! Tests the parser for keys and values of etcd clients: what it accepts must come back unchanged.
#![no_main]

use prost::Message as _;
use tidings_interfaces::etcd::entry::EtcdEntry;
use tidings_interfaces::etcd::messages::{PutRequest, RequestOp, TxnRequest, WatchRequest};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let _ = (TxnRequest::decode(bytes), RequestOp::decode(bytes), WatchRequest::decode(bytes));
    let Ok(put) = PutRequest::decode(bytes) else { return };
    let (Ok(key), Ok(value)) = (str::from_utf8(&put.key), str::from_utf8(&put.value)) else { return };
    let entry = EtcdEntry { key, value, lease: put.lease, ttl_s: 10 };
    if let Ok(instance) = entry.to_instance() {
        assert_eq!(EtcdEntry::of(&instance), Some(entry));
    }
});
