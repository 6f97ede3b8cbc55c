package tidings.spring;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.loadbalancer.DefaultResponse;
import org.springframework.cloud.client.loadbalancer.EmptyResponse;
import org.springframework.cloud.client.loadbalancer.Request;
import org.springframework.cloud.client.loadbalancer.Response;
import org.springframework.cloud.loadbalancer.core.ReactorServiceInstanceLoadBalancer;
import org.springframework.cloud.loadbalancer.core.SelectedInstanceCallback;
import org.springframework.cloud.loadbalancer.core.ServiceInstanceListSupplier;
import reactor.core.publisher.Mono;

/** Draws an instance by weight. If that has open calls, it draws a second one, and takes the less loaded. */
final class LeastRequestBalancer implements ReactorServiceInstanceLoadBalancer {
    private final Supplier<ServiceInstanceListSupplier> source;
    private final OpenCalls openCalls;

    LeastRequestBalancer(Supplier<ServiceInstanceListSupplier> source, OpenCalls openCalls) {
        this.source = source;
        this.openCalls = openCalls;
    }

    @Override
    @SuppressWarnings("rawtypes") // Spring's interface has the raw type.
    public Mono<Response<ServiceInstance>> choose(Request request) {
        return source.get().get(request).next().map(instances -> {
            if (instances.isEmpty()) {
                return new EmptyResponse();
            }
            ServiceInstance chosen = pick(instances, ThreadLocalRandom.current());
            if (source.get() instanceof SelectedInstanceCallback callback) {
                callback.selectedServiceInstance(chosen);
            }
            return new DefaultResponse(chosen);
        });
    }

    ServiceInstance pick(List<ServiceInstance> instances, Random random) {
        ServiceInstance first = draw(instances, random);
        if (instances.size() == 1 || openCalls.to(first) == 0) {
            return first;
        }
        List<ServiceInstance> others = new ArrayList<>(instances);
        others.remove(first);
        ServiceInstance second = draw(others, random);
        return isWorthMoving(first, second) ? second : first;
    }

    /** The new call counts at its target. Otherwise an idle instance would win, however small its weight is. */
    private boolean isWorthMoving(ServiceInstance from, ServiceInstance to) {
        return (openCalls.to(to) + 1) * weight(from) <= openCalls.to(from) * weight(to);
    }

    private static ServiceInstance draw(List<ServiceInstance> instances, Random random) {
        long rest = random.nextLong(instances.stream().mapToLong(LeastRequestBalancer::weight).sum());
        int index = -1;
        while (rest >= 0) {
            index++;
            rest -= weight(instances.get(index));
        }
        return instances.get(index);
    }

    /** An application's own supplier may list instances that are not from tidings. */
    private static long weight(ServiceInstance instance) {
        Map<String, String> metadata = Objects.requireNonNullElse(instance.getMetadata(), Map.of());
        return Math.max(1, Long.parseLong(metadata.getOrDefault(ServiceWatch.WEIGHT, "1")));
    }
}
