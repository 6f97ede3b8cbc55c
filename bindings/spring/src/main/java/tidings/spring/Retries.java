package tidings.spring;

import java.time.Duration;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

/** Paces a request that is repeated until it succeeds, and logs only when its outcome changes. */
final class Retries {
    private static final Log LOG = LogFactory.getLog(Retries.class);
    private static final Duration AFTER_FAILURE = Duration.ofMillis(200);
    private static final Duration AFTER_REFUSAL = Duration.ofSeconds(3);

    private final String action;
    private final MemberClient member;
    private String lastReason;

    Retries(String action, MemberClient member) {
        this.action = action;
        this.member = member;
    }

    /** Returns the pause before the next attempt. */
    synchronized Duration failed(Exception error) {
        String reason = member.explain(error);
        if (!reason.equals(lastReason)) {
            LOG.warn("tidings cannot " + action + ", and keeps trying: " + reason);
        }
        lastReason = reason;
        return MemberClient.isRefusal(error) ? AFTER_REFUSAL : AFTER_FAILURE;
    }

    synchronized void succeeded() {
        if (lastReason != null) {
            LOG.info("tidings can " + action + " again");
        }
        lastReason = null;
    }
}
