package tidings.spring;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.context.ApplicationContext;
import org.springframework.util.ReflectionUtils;

/**
 * Follows the health that Actuator reports. It asks the endpoint's bean, so neither Spring Security nor a queue of
 * requests is in the way. The bean's package differs between Boot 3 and 4, so it is called by reflection.
 */
final class ActuatorHealth implements AutoCloseable {
    private static final Log LOG = LogFactory.getLog(ActuatorHealth.class);
    private static final String ENDPOINT = "healthEndpoint";
    /** By default, Actuator answers with status 503 for these. */
    private static final Set<String> UNHEALTHY = Set.of("DOWN", "OUT_OF_SERVICE");
    private static final Duration ASK_EVERY = Duration.ofSeconds(2);
    /** Actuator learns of a new readiness from the same event as the starter, and perhaps later. */
    private static final Duration AFTER_EVENT = Duration.ofMillis(50);

    /** The values of tidings.health. */
    enum Source {
        READINESS,
        OVERALL,
        NONE
    }

    private final ApplicationContext context;
    private final Source source;
    private final Consumer<Boolean> publish;
    private final Semaphore events = new Semaphore(0);
    private volatile boolean isClosed;
    private volatile boolean isReady;
    private String logged = "";

    /** `publish` is told whether the application is healthy. */
    ActuatorHealth(ApplicationContext context, Source source, Consumer<Boolean> publish) {
        this.context = context;
        this.source = source;
        this.publish = publish;
        if (source != Source.NONE && context.containsBean(ENDPOINT)) {
            Thread thread = Threads.daemon("health", this::follow);
            thread.setContextClassLoader(context.getClassLoader());
            thread.start();
        } else if (source == Source.OVERALL) {
            throw new IllegalStateException("tidings.health=overall needs Actuator's health endpoint: add"
                    + " spring-boot-starter-actuator and expose that endpoint, or remove the property");
        } else {
            publish.accept(true);
        }
    }

    /** The indicators of an application that starts or stops are left alone. */
    void setReady(boolean ready) {
        isReady = ready;
        events.release();
    }

    @Override
    public void close() {
        isClosed = true;
        events.release();
    }

    /** An indicator that is slow, as under overload, leaves the last result in place. */
    private void follow() {
        try {
            while (!isClosed) {
                if (isReady) {
                    report(problem());
                }
                if (events.tryAcquire(ASK_EVERY.toMillis(), TimeUnit.MILLISECONDS)) {
                    events.drainPermits();
                    Threads.sleep(AFTER_EVENT);
                }
            }
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private void report(String problem) {
        if (!isReady) {
            return;
        }
        if (!problem.equals(logged)) {
            LOG.warn(problem.isEmpty() ? "The application is healthy again" : "tidings sends no calls: " + problem);
            logged = problem;
        }
        publish.accept(problem.isEmpty());
    }

    /** Empty if the application is healthy, or has no readiness group. */
    private String problem() {
        String[] path = source == Source.READINESS ? new String[] {"readiness"} : new String[0];
        try {
            Object endpoint = context.getBean(ENDPOINT);
            Method read = endpoint.getClass().getMethod("healthForPath", String[].class);
            Object health = ReflectionUtils.invokeMethod(read, endpoint, (Object) path);
            Object status = health == null ? "" : read.getReturnType().getMethod("getStatus").invoke(health);
            String name = source == Source.READINESS ? "readiness group" : "health";
            return UNHEALTHY.contains(status.toString()) ? "Actuator's " + name + " is " + status : "";
        } catch (ReflectiveOperationException | RuntimeException | Error error) {
            return "Actuator's health cannot be read: " + error;
        }
    }
}
