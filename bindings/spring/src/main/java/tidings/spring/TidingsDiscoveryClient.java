package tidings.spring;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.discovery.ReactiveDiscoveryClient;
import org.springframework.cloud.client.discovery.event.HeartbeatEvent;
import org.springframework.cloud.loadbalancer.core.ServiceInstanceListSupplier;
import org.springframework.context.ApplicationEventPublisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Spring's interfaces for lookups. Each service, and the list of them, is watched from its first lookup on. */
final class TidingsDiscoveryClient implements DiscoveryClient, AutoCloseable {
    /** Each watch takes a thread and a connection. */
    static final int WATCHES_MAX = 512;

    private final MemberClient member;
    private final String scope;
    private final ApplicationEventPublisher events;
    private final Map<String, ServiceWatch> watches = new ConcurrentHashMap<>();
    /** A slow listener must not delay a watch. One waiting event covers all changes until it is published. */
    private final ExecutorService publisher = new ThreadPoolExecutor(
            1, 1, 0, TimeUnit.SECONDS, new ArrayBlockingQueue<>(1),
            work -> Threads.daemon("events", work), new ThreadPoolExecutor.DiscardPolicy());
    /** Null until the application lists the services. */
    private NamesWatch names;

    TidingsDiscoveryClient(MemberClient member, String namespace, ApplicationEventPublisher events) {
        this.member = member;
        this.events = events;
        scope = "namespace=" + MemberClient.escape(Objects.requireNonNullElse(namespace, "").strip());
    }

    @Override
    public String description() {
        return "tidings";
    }

    @Override
    public List<ServiceInstance> getInstances(String service) {
        return watch(service).current().join();
    }

    @Override
    public List<String> getServices() {
        return names().current().join();
    }

    @Override
    public synchronized void close() {
        publisher.shutdown();
        watches.values().forEach(ServiceWatch::close);
        if (names != null) {
            names.close();
        }
    }

    private synchronized NamesWatch names() {
        if (names == null) {
            names = new NamesWatch(member, scope, this::publishChange);
        }
        return names;
    }

    /**
     * Tells an application that lists the services to read them again, as Gateway's locator does. A change of
     * instances counts too: the locator skips a service without instances, and a new one may not be healthy yet.
     */
    private synchronized void publishChange() {
        if (names != null) {
            // Listeners ignore an event whose value equals the last one.
            publisher.execute(() -> events.publishEvent(new HeartbeatEvent(this, System.nanoTime())));
        }
    }

    private Mono<List<ServiceInstance>> instancesOf(String service) {
        return Mono.fromFuture(() -> watch(service).current());
    }

    private ServiceWatch watch(String service) {
        return watches.computeIfAbsent(service, name -> {
            if (watches.size() >= WATCHES_MAX) {
                throw new IllegalStateException("tidings cannot look up " + name + ": the limit is " + WATCHES_MAX
                        + " services; call other hosts with a client that is not @LoadBalanced");
            }
            return new ServiceWatch(member, name, scope, this::publishChange);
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
            return Mono.fromFuture(() -> discovery.names().current()).flatMapMany(Flux::fromIterable);
        }
    }
}
