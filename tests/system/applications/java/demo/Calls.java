package demo;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** The loop of every consumer. */
final class Calls {
    private static final long EVERY_MS = 50;
    // An hour, which is longer than any test.
    private static final long COUNT = 3_600_000 / EVERY_MS;

    /** Makes calls, and prints a line for each. A call returns the port of the provider that has answered. */
    static void repeat(Callable<String> call) throws InterruptedException {
        atFixedRate(() -> report(call));
    }

    /** The same, but a call does not wait for the one before. */
    static void repeatConcurrently(Callable<String> call) throws InterruptedException {
        // The first call loads many classes.
        report(call);
        ExecutorService threads = Executors.newCachedThreadPool();
        atFixedRate(() -> threads.execute(() -> report(call)));
    }

    /** A provider answers no call in time once its folder has the file `hang`. */
    static void hangIfAsked() {
        if (Files.exists(Path.of("hang"))) {
            new CompletableFuture<>().completeOnTimeout(null, 1, TimeUnit.MINUTES).join();
        }
    }

    private static void atFixedRate(Runnable work) throws InterruptedException {
        for (long n = 0; n < COUNT; n++) {
            long start = System.currentTimeMillis();
            work.run();
            Thread.sleep(Math.max(0, start + EVERY_MS - System.currentTimeMillis()));
        }
    }

    private static void report(Callable<String> call) {
        long start = System.currentTimeMillis();
        String outcome;
        try {
            outcome = "ok " + call.call();
        } catch (Exception error) {
            outcome = "failed " + error.toString().replaceAll("\\s+", " ");
        }
        System.out.println("call " + start + " " + outcome);
    }
}
