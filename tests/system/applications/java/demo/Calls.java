package demo;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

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

    /** A call to the service with this name. It throws unless it has succeeded. */
    interface ByName {
        void call(String service) throws Exception;
    }

    /** Makes the calls that standard input asks for, as tests/system/faults/trial.py describes. */
    static void onRequest(ByName client) {
        ExecutorService threads = Executors.newCachedThreadPool();
        System.out.println("ready");
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> threads.execute(() -> {
            try {
                client.call(line.split(" ")[0]);
                System.out.println("done " + line + " ok");
            } catch (Exception error) {
                System.out.println("done " + line + " failed");
            }
        }));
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
