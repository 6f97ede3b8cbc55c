package tidings.spring;

import java.io.IOException;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import reactor.core.scheduler.Schedulers;

/** Follows a list with a blocking query. It keeps the last list while the member is away. */
abstract class Watch<T> implements AutoCloseable {
    private static final Duration WAIT = Duration.ofSeconds(30);
    /** An agent that has lost its data knows a service again only when that has registered again. */
    private static final Duration KEPT_AFTER_RETURN = Duration.ofSeconds(10);
    private static final Duration POLL_EVERY = Duration.ofMillis(200);
    private static final String NO_INDEX = "0";

    private final MemberClient member;
    private final String path;
    private final Runnable onChange;
    private final Retries retries;
    private final Thread thread;
    private final CompletableFuture<Void> firstAttempt = new CompletableFuture<>();
    private volatile List<T> items = List.of();
    private volatile boolean isClosed;
    private long keptUntil = System.nanoTime();

    /** `path` has a query string. The thread starts here, so a subclass must have no fields. */
    Watch(MemberClient member, String path, String subject, Runnable onChange) {
        this.member = member;
        this.path = path + "&wait=" + WAIT.toSeconds() + "s";
        this.onChange = onChange;
        retries = new Retries("update " + subject, member);
        thread = Threads.daemon("watch " + subject, this::follow);
        thread.start();
    }

    abstract List<T> read(HttpResponse<String> response) throws IOException;

    /** Whether the response lacks a service that the last list had. */
    abstract boolean lacksService(HttpResponse<String> response, List<T> last) throws IOException;

    /** Waits only for the very first lookup. The code of a waiting caller must not run on the thread of the watch. */
    CompletableFuture<List<T>> current() {
        if (firstAttempt.isDone()) {
            return CompletableFuture.completedFuture(items);
        }
        return firstAttempt.thenApplyAsync(done -> items, Schedulers.boundedElastic()::schedule);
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
        List<T> last = items;
        if (System.nanoTime() - keptUntil < 0 && lacksService(response, last)) {
            Threads.sleep(POLL_EVERY);
            return NO_INDEX;
        }
        items = read(response);
        if (firstAttempt.isDone() && !items.equals(last)) {
            onChange.run();
        }
        return next;
    }
}
