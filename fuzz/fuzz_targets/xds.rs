//! Tests an xDS stream with any sequence of requests: no response may be repeated without a new request.
#![no_main]

use tidings::Instance;
use tidings::select::discovery::{Discovery as _, InMemory};
use tidings_interfaces::xds::messages::{DeltaDiscoveryRequest, DiscoveryRequest};
use tidings_interfaces::xds::session::{XdsRequest, XdsSession};

fn serve<R: XdsRequest>(mut bytes: &[u8]) {
    let web = Instance::new("web", std::net::SocketAddr::from(([10, 0, 0, 1], 80))).unwrap();
    let (mut session, view) = (XdsSession::default(), InMemory::of([web]).unwrap().reader());
    while let Ok(request) = R::decode_length_delimited(&mut bytes) {
        let _ = session.handle(request);
        session.responses::<R>(&view);
        assert!(session.responses::<R>(&view).is_empty());
    }
}

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    serve::<DiscoveryRequest>(bytes);
    serve::<DeltaDiscoveryRequest>(bytes);
});
