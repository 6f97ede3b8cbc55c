//! Tests the decoder for requests of ZooKeeper clients: a node that it accepts must come back unchanged.
#![no_main]

use tidings_interfaces::zookeeper::node::{EphemeralNode, NodeHead};
use tidings_interfaces::zookeeper::wire::{ConnectRequest, WriteRequest, ZooKeeperRequest};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let _ = ConnectRequest::decode(bytes);
    let Ok((_, ZooKeeperRequest::Write(WriteRequest::Create(create)))) = ZooKeeperRequest::decode(bytes) else {
        return;
    };
    let node = EphemeralNode { path: create.path, data: create.data.map(Into::into), head: NodeHead::default() };
    if let Ok(instance) = node.to_instance() {
        assert_eq!(EphemeralNode::of(&instance), Some(node));
    }
});
