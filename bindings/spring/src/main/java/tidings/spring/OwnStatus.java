package tidings.spring;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

/** Keeps the status of the application's instance at the member equal to its readiness and health, until the drain. */
final class OwnStatus implements AutoCloseable {
    private static final Log LOG = LogFactory.getLog(OwnStatus.class);
    /** Spring refuses traffic a moment before it closes. That is a drain, and must not show as a failure first. */
    private static final Duration BEFORE_CRITICAL = Duration.ofMillis(100);
    private static final Duration DRAIN_TIMEOUT = Duration.ofSeconds(10);
    /** An agent that restarts is back soon, and the instance gets calls meanwhile. */
    private static final Duration AGENT_BACK_WITHIN = Duration.ofSeconds(5);

    private final MemberClient member;
    private final Retries retries;
    private final ScheduledExecutorService sender =
            Executors.newSingleThreadScheduledExecutor(work -> Threads.daemon("status", work));
    private final AtomicBoolean isRetryPlanned = new AtomicBoolean();
    private volatile boolean isReady;
    private volatile boolean isHealthy;
    private volatile boolean isDraining;
    /** Null while the application has no instance. */
    private String path;
    private String sent;

    OwnStatus(MemberClient member) {
        this.member = member;
        retries = new Retries("publish the application's status", member);
    }

    String wanted() {
        if (isDraining) {
            return "draining";
        }
        return isReady && isHealthy ? "passing" : "critical";
    }

    /** `status` is what the member has; null if that is not known. */
    synchronized void registered(String id, String status) {
        path = "/v2/registrations/" + MemberClient.escape(id);
        sent = status;
        send();
    }

    /** The id may belong to another process from now on. */
    synchronized void ended() {
        path = null;
    }

    void setReady(boolean ready) {
        isReady = ready;
        later(this::send, ready ? Duration.ZERO : BEFORE_CRITICAL);
    }

    void setHealthy(boolean healthy) {
        if (isHealthy != healthy) {
            isHealthy = healthy;
            later(this::send, healthy ? Duration.ZERO : BEFORE_CRITICAL);
        }
    }

    synchronized boolean hasInstance() {
        return path != null;
    }

    synchronized void beginDrain() {
        isDraining = true;
        if (member.isUnderRun()) {
            // A member that drains already may refuse this.
            send();
        } else {
            sendForDrain("PATCH", "", Map.of("own_status", wanted()), MemberClient.TIMEOUT);
        }
    }

    /** The agent answers when all members have confirmed the drain, and the listen queue is empty. */
    synchronized void finishDrain() {
        // The agent adds its own drain delay to the timeout.
        sendForDrain("POST", "/drain", Map.of("timeout_ms", DRAIN_TIMEOUT.toMillis()), DRAIN_TIMEOUT.multipliedBy(3));
        ended();
    }

    @Override
    public void close() {
        synchronized (sender) {
            sender.shutdownNow();
        }
    }

    private synchronized void send() {
        String status = wanted();
        if (path == null || status.equals(sent)) {
            return;
        }
        try {
            member.write("PATCH", path, Map.of("own_status", status), MemberClient.TIMEOUT);
            sent = status;
            retries.succeeded();
        } catch (IOException error) {
            sent = null;
            if (!isDraining && !isRetryPlanned.getAndSet(true)) {
                later(this::retry, retries.failed(error));
            }
        }
    }

    private void sendForDrain(String method, String route, Map<String, ?> body, Duration timeout) {
        long deadline = System.nanoTime() + AGENT_BACK_WITHIN.toNanos();
        while (path != null) {
            try {
                member.write(method, path + route, body, timeout);
                return;
            } catch (IOException error) {
                boolean mayRetry = !MemberClient.isRefusal(error) && System.nanoTime() - deadline < 0;
                if (!mayRetry || !Threads.sleep(retries.failed(error))) {
                    LOG.warn("tidings has not confirmed the drain: " + error);
                    ended();
                }
            }
        }
    }

    private void retry() {
        isRetryPlanned.set(false);
        send();
    }

    private void later(Runnable work, Duration delay) {
        synchronized (sender) {
            if (!sender.isShutdown()) {
                sender.schedule(work, delay.toMillis(), TimeUnit.MILLISECONDS);
            }
        }
    }
}
