package tidings.spring;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.springframework.cloud.client.DefaultServiceInstance;
import org.springframework.cloud.client.ServiceInstance;

/** Follows the instances of one service that get calls. */
final class ServiceWatch extends Watch<ServiceInstance> {
    /** The metadata key under which an instance carries its weight to the balancer. */
    static final String WEIGHT = "tidings-weight";

    /** `scope` is a part of a query string. */
    ServiceWatch(MemberClient member, String service, String scope, Runnable onChange) {
        super(member, "/v2/services/" + MemberClient.escape(service) + "?healthy=true&" + scope,
                "the instances of " + service, onChange);
    }

    @Override
    List<ServiceInstance> read(HttpResponse<String> response) throws IOException {
        if (response.statusCode() == 404) {
            return List.of();
        }
        return ((List<?>) MemberClient.json(response).get("instances")).stream()
                .map(ServiceWatch::instance)
                .filter(instance -> instance.getPort() != 0 && !instance.getMetadata().get(WEIGHT).equals("0"))
                .toList();
    }

    @Override
    boolean lacksService(HttpResponse<String> response, List<ServiceInstance> last) {
        return response.statusCode() == 404 && !last.isEmpty();
    }

    private static ServiceInstance instance(Object listed) {
        Map<?, ?> record = (Map<?, ?>) MemberClient.field(listed, "record");
        Map<String, String> metadata = new HashMap<>();
        for (String key : List.of("zone", "version")) {
            metadata.computeIfAbsent(key, absent -> (String) record.get(key));
        }
        if (record.get("meta") instanceof Map<?, ?> meta) {
            meta.forEach((key, value) -> metadata.put((String) key, (String) value));
        }
        Object scaled = ((Map<?, ?>) listed).get("scaled_weight");
        metadata.put(WEIGHT, String.valueOf(((Number) (scaled == null ? record.get("weight") : scaled)).intValue()));
        String host = (String) MemberClient.field(record, "address", "host");
        return new DefaultServiceInstance(
                (String) record.get("id"),
                (String) record.get("service"),
                host.contains(":") ? "[" + host + "]" : host,
                ((Number) MemberClient.field(record, "address", "port")).intValue(),
                "https".equals(record.get("protocol")),
                metadata);
    }
}
