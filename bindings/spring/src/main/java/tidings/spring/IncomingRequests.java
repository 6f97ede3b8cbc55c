package tidings.spring;

import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;

/**
 * The requests that the application's own server is handling.
 *
 * <p>Spring's graceful shutdown refuses those that Tomcat has accepted, but for which it has no thread yet. So a drain
 * first waits until the server is idle.
 */
final class IncomingRequests {
    private static final Duration IDLE_FOR = Duration.ofMillis(100);
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    private final AtomicInteger open = new AtomicInteger();
    private volatile long lastEnd = System.nanoTime();
    private volatile boolean isDraining;

    void beginDrain() {
        isDraining = true;
    }

    boolean isDraining() {
        return isDraining;
    }

    void waitUntilIdle() {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (open.get() > 0 || System.nanoTime() - lastEnd < IDLE_FOR.toNanos()) {
            if (System.nanoTime() - deadline >= 0 || !Threads.sleep(IDLE_FOR.dividedBy(10))) {
                return;
            }
        }
    }

    /** Counts the requests of a servlet container. In a drain, it tells each client to close its connection. */
    @Order(Ordered.HIGHEST_PRECEDENCE)
    record CountingFilter(IncomingRequests requests) implements Filter {
        @Override
        public void doFilter(ServletRequest request, ServletResponse response, FilterChain chain)
                throws IOException, ServletException {
            if (requests.isDraining && request.getProtocol().startsWith("HTTP/1")) {
                ((HttpServletResponse) response).setHeader("Connection", "close");
            }
            requests.open.incrementAndGet();
            try {
                chain.doFilter(request, response);
            } finally {
                requests.lastEnd = System.nanoTime();
                requests.open.decrementAndGet();
            }
        }
    }
}
