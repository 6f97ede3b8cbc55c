package tidings.spring;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.loadbalancer.CompletionContext;
import org.springframework.cloud.client.loadbalancer.LoadBalancerLifecycle;
import org.springframework.cloud.client.loadbalancer.Request;
import org.springframework.cloud.client.loadbalancer.Response;
import org.springframework.cloud.client.loadbalancer.ResponseData;
import org.springframework.http.HttpStatusCode;
import org.springframework.http.client.ClientHttpResponse;

/**
 * Counts the calls to each instance of a service. A call counts until it has succeeded, but for ten seconds at most.
 *
 * <p>So a call that has timed out or got a server error steers the next ones away for a while, and an instance that
 * fails fast does not look idle. If all instances fail, their counts grow alike, and the calls stay spread. Spring does
 * not report a cancelled call of a WebClient, which would otherwise count for ever.
 */
final class OpenCalls implements LoadBalancerLifecycle<Object, Object, ServiceInstance> {
    static final Duration COUNTED_FOR = Duration.ofSeconds(10);

    private final LongSupplier nanoTime;
    /** When the calls to each address began, the oldest first. */
    private final Map<String, Deque<Long>> starts = new HashMap<>();
    private long sweptAt;

    OpenCalls(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
        sweptAt = nanoTime.getAsLong();
    }

    synchronized int to(ServiceInstance instance) {
        return startsOf(instance).size();
    }

    @Override
    public void onStart(Request<Object> request) {
        // No instance is chosen yet.
    }

    @Override
    public synchronized void onStartRequest(Request<Object> request, Response<ServiceInstance> chosen) {
        if (isOld(sweptAt)) {
            sweptAt = nanoTime.getAsLong();
            starts.values().removeIf(times -> times.isEmpty() || isOld(times.getLast()));
        }
        if (chosen.hasServer()) {
            startsOf(chosen.getServer()).addLast(nanoTime.getAsLong());
        }
    }

    @Override
    public synchronized void onComplete(CompletionContext<Object, ServiceInstance, Object> call) {
        Response<ServiceInstance> chosen = call.getLoadBalancerResponse();
        if (hasSucceeded(call) && chosen != null && chosen.hasServer()) {
            // The newest start goes, so that those of unanswered calls grow old.
            startsOf(chosen.getServer()).pollLast();
        }
    }

    /** As in the library, a status below 500 says nothing against the instance. */
    private static boolean hasSucceeded(CompletionContext<Object, ServiceInstance, Object> call) {
        // Spring reports a success with the bare response if it could not read the status, as after a POST's timeout.
        if (call.getClientResponse() instanceof ClientHttpResponse) {
            return false;
        }
        HttpStatusCode status = call.getClientResponse() instanceof ResponseData data ? data.getHttpStatus() : null;
        return call.status() == CompletionContext.Status.SUCCESS && (status == null || !status.is5xxServerError());
    }

    private Deque<Long> startsOf(ServiceInstance instance) {
        String address = instance.getHost() + ":" + instance.getPort();
        Deque<Long> times = starts.computeIfAbsent(address, unknown -> new ArrayDeque<>());
        while (!times.isEmpty() && isOld(times.getFirst())) {
            times.removeFirst();
        }
        return times;
    }

    private boolean isOld(long time) {
        return nanoTime.getAsLong() - time >= COUNTED_FOR.toNanos();
    }
}
