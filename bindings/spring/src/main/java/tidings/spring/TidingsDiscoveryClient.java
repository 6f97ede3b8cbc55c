package tidings.spring;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.discovery.ReactiveDiscoveryClient;
import org.springframework.cloud.loadbalancer.core.ServiceInstanceListSupplier;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Spring's interfaces for lookups. Each service is watched from its first lookup on. */
final class TidingsDiscoveryClient implements DiscoveryClient, AutoCloseable {
    /** Each watch takes a thread and a connection. */
    static final int WATCHES_MAX = 512;

    private final MemberClient member;
    private final String scope;
    private final Retries listings;
    private final Map<String, ServiceWatch> watches = new ConcurrentHashMap<>();
    private volatile List<String> lastServices = List.of();

    TidingsDiscoveryClient(MemberClient member, String namespace) {
        this.member = member;
        scope = "namespace=" + MemberClient.escape(Objects.requireNonNullElse(namespace, "").strip());
        listings = new Retries("list the services", member);
    }

    @Override
    public String description() {
        return "tidings";
    }

    @Override
    public List<ServiceInstance> getInstances(String service) {
        return watch(service).instances().join();
    }

    @Override
    public List<String> getServices() {
        try {
            Map<String, Object> answer = MemberClient.json(member.get("/v2/services?" + scope, MemberClient.TIMEOUT));
            List<?> rows = (List<?>) answer.get("services");
            lastServices = rows.stream().map(row -> (String) MemberClient.field(row, "service")).toList();
            listings.succeeded();
        } catch (IOException error) {
            listings.failed(error);
        }
        return lastServices;
    }

    @Override
    public void close() {
        watches.values().forEach(ServiceWatch::close);
    }

    private Mono<List<ServiceInstance>> instancesOf(String service) {
        return Mono.fromFuture(() -> watch(service).instances());
    }

    private ServiceWatch watch(String service) {
        return watches.computeIfAbsent(service, name -> {
            if (watches.size() >= WATCHES_MAX) {
                throw new IllegalStateException("tidings cannot look up " + name + ": the limit is " + WATCHES_MAX
                        + " services; call other hosts with a client that is not @LoadBalanced");
            }
            return new ServiceWatch(member, name, scope);
        });
    }

    /** The instances for one balancer, without Spring's cache. `all` includes Spring's static lists. */
    record Instances(TidingsDiscoveryClient discovery, DiscoveryClient all, String service)
            implements ServiceInstanceListSupplier {
        @Override
        public String getServiceId() {
            return service;
        }

        @Override
        public Flux<List<ServiceInstance>> get() {
            var elsewhere = Mono.fromCallable(() -> all.getInstances(service)).subscribeOn(Schedulers.boundedElastic());
            return discovery.instancesOf(service).filter(found -> !found.isEmpty()).switchIfEmpty(elsewhere).flux();
        }
    }

    /** The same lookups for WebFlux and Spring Cloud Gateway. */
    record Reactive(TidingsDiscoveryClient discovery) implements ReactiveDiscoveryClient {
        @Override
        public String description() {
            return discovery.description();
        }

        @Override
        public Flux<ServiceInstance> getInstances(String service) {
            return discovery.instancesOf(service).flatMapMany(Flux::fromIterable);
        }

        @Override
        public Flux<String> getServices() {
            return Flux.defer(() -> Flux.fromIterable(discovery.getServices()))
                    .subscribeOn(Schedulers.boundedElastic());
        }
    }
}
