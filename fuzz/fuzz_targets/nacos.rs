//! Tests the decoder for messages of Nacos clients: an instance that it accepts must keep its weight.
#![no_main]

use prost::Message as _;
use tidings_interfaces::nacos::messages::NacosPayload;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let Ok(Ok(request)) = NacosPayload::decode(bytes).map(|payload| payload.request()) else { return };
    for stated in request.instance.iter().chain(&request.instances) {
        // Dubbo leaves the field at 1, and states its weight in the metadata.
        let is_dubbos =
            stated.weight == 1.0 && ["providers:", "consumers:"].iter().any(|role| request.service_name.contains(role));
        if let Ok(instance) = stated.to_instance(&request.service_name)
            && !is_dubbos
        {
            assert_eq!(instance.exact_weight(), stated.weight);
        }
    }
});
