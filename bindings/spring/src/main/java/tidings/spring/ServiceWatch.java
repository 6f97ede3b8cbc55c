package tidings.spring;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.springframework.cloud.client.DefaultServiceInstance;
import org.springframework.cloud.client.ServiceInstance;
import reactor.core.scheduler.Schedulers;

/** Follows the instances of one service with a blocking query. It keeps the last ones while the member is away. */
final class ServiceWatch implements AutoCloseable {
    /** The metadata key under which an instance carries its weight to the balancer. */
    static final String WEIGHT = "tidings-weight";
    private static final Duration WAIT = Duration.ofSeconds(30);
    /** An agent that has lost its data knows a service again only when that has registered again. */
    private static final Duration KEPT_AFTER_RETURN = Duration.ofSeconds(10);
    private static final Duration POLL_EVERY = Duration.ofMillis(200);
    private static final String NO_INDEX = "0";

    private final MemberClient member;
    private final String path;
    private final Retries retries;
    private final Thread thread;
    private final CompletableFuture<Void> firstAttempt = new CompletableFuture<>();
    private volatile List<ServiceInstance> instances = List.of();
    private volatile boolean isClosed;
    private long keptUntil = System.nanoTime();

    /** `scope` is a part of a query string. */
    ServiceWatch(MemberClient member, String service, String scope) {
        this.member = member;
        path = "/v2/services/" + MemberClient.escape(service) + "?healthy=true&wait=" + WAIT.toSeconds() + "s&" + scope;
        retries = new Retries("update the instances of " + service, member);
        thread = Threads.daemon("watch-" + service, this::follow);
        thread.start();
    }

    /** Waits only for the very first lookup. The code of a waiting caller must not run on the thread of the watch. */
    CompletableFuture<List<ServiceInstance>> instances() {
        if (firstAttempt.isDone()) {
            return CompletableFuture.completedFuture(instances);
        }
        return firstAttempt.thenApplyAsync(done -> instances, Schedulers.boundedElastic()::schedule);
    }

    @Override
    public void close() {
        isClosed = true;
        thread.interrupt();
        firstAttempt.complete(null);
    }

    private void follow() {
        String index = NO_INDEX;
        while (!isClosed) {
            Duration pause = Duration.ZERO;
            try {
                index = update(index);
                retries.succeeded();
            } catch (IOException | RuntimeException error) {
                index = NO_INDEX;
                keptUntil = System.nanoTime() + KEPT_AFTER_RETURN.toNanos();
                pause = isClosed ? Duration.ZERO : retries.failed(error);
            }
            firstAttempt.complete(null);
            Threads.sleep(pause);
        }
    }

    /** Returns the index for the next query. */
    private String update(String index) throws IOException {
        Duration timeout = index.equals(NO_INDEX) ? MemberClient.TIMEOUT : WAIT.plus(MemberClient.TIMEOUT);
        HttpResponse<String> response = member.get(path + "&index=" + index, timeout);
        String next = response.headers()
                .firstValue("x-tidings-index")
                .orElseThrow(() -> new MemberClient.StatusException(response.statusCode(), response.body()));
        boolean isUnknown = response.statusCode() == 404;
        if (isUnknown && !instances.isEmpty() && System.nanoTime() - keptUntil < 0) {
            Threads.sleep(POLL_EVERY);
            return NO_INDEX;
        }
        instances = isUnknown ? List.of() : callable(MemberClient.json(response));
        return next;
    }

    private static List<ServiceInstance> callable(Map<String, Object> answer) {
        return ((List<?>) answer.get("instances")).stream()
                .map(ServiceWatch::instance)
                .filter(instance -> instance.getPort() != 0 && !instance.getMetadata().get(WEIGHT).equals("0"))
                .toList();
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
        metadata.put(WEIGHT, String.valueOf(((Number) record.get("weight")).intValue()));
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
