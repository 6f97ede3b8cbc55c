package tidings.spring;

import java.time.Duration;

/** The starter's threads never keep the JVM alive. */
final class Threads {
    private Threads() {}

    static Thread daemon(String job, Runnable work) {
        Thread thread = new Thread(null, work, "tidings-" + job, 0, false);
        thread.setDaemon(true);
        // Otherwise Tomcat reports a thread that a request has started as a leak.
        thread.setContextClassLoader(Threads.class.getClassLoader());
        return thread;
    }

    /** Returns false if the thread is interrupted. */
    static boolean sleep(Duration time) {
        try {
            Thread.sleep(time.toMillis());
            return true;
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
