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

/**
 * Counts the calls to each instance of a service. A call counts until it has a response, but for ten seconds at most.
 *
 * <p>So a call that has timed out steers the next ones away for a while. And Spring does not report a cancelled call of
 * a WebClient, which would otherwise count for ever.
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
        if (call.status() == CompletionContext.Status.SUCCESS && chosen != null && chosen.hasServer()) {
            // The newest start goes, so that those of unanswered calls grow old.
            startsOf(chosen.getServer()).pollLast();
        }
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
