package demo;

import java.util.concurrent.Callable;

/** The loop of every consumer. */
final class Calls {
    private static final long EVERY_MS = 50;
    // An hour, which is longer than any test.
    private static final long COUNT = 3_600_000 / EVERY_MS;

    /** Makes calls, and prints a line for each. A call returns the port of the provider that has answered. */
    static void repeat(Callable<String> call) throws InterruptedException {
        for (long n = 0; n < COUNT; n++) {
            long start = System.currentTimeMillis();
            String outcome;
            try {
                outcome = "ok " + call.call();
            } catch (Exception error) {
                outcome = "failed " + error.toString().replaceAll("\\s+", " ");
            }
            System.out.println("call " + start + " " + outcome);
            Thread.sleep(Math.max(0, start + EVERY_MS - System.currentTimeMillis()));
        }
    }
}
