package tidings.spring;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

/** Holds a registration that ends with its connection, and makes it again whenever that connection breaks. */
final class AgentRegistration implements AutoCloseable {
    private static final Log LOG = LogFactory.getLog(AgentRegistration.class);
    private static final String DATA = "data: ";
    private static final String ROUTE = "/v2/connected-registrations";
    /** The agent takes the JVM for hung after ten seconds without one. */
    private static final Duration HEARTBEAT_EVERY = Duration.ofSeconds(2);

    private final MemberClient member;
    private final Map<String, Object> fields;
    private final OwnStatus status;
    private final Retries retries;
    private volatile boolean isWanted = true;
    private volatile boolean isClosed;
    private volatile InputStream connection = InputStream.nullInputStream();
    /** Null while the agent expects no heartbeats. */
    private volatile String heartbeatPath;
    /** Null until the first registration. */
    private String id;

    AgentRegistration(MemberClient member, Map<String, Object> fields, OwnStatus status) {
        this.member = member;
        this.fields = new HashMap<>(fields);
        this.status = status;
        retries = new Retries("register " + fields.get("service"), member);
        Threads.daemon("registration", this::keepRegistered).start();
        Threads.daemon("heartbeat", this::sendHeartbeats).start();
    }

    /** The present connection stays open. */
    void stopReconnecting() {
        isWanted = false;
    }

    @Override
    public void close() throws IOException {
        isClosed = true;
        stopReconnecting();
        connection.close();
    }

    private void keepRegistered() {
        while (isWanted) {
            try {
                if (!isDrainedByOperator()) {
                    holdUntilEnded();
                }
                status.ended();
                if (isWanted) {
                    LOG.warn("An operator has removed " + id + " from tidings, or another process has taken that id;"
                            + " restart the application to register it again");
                }
                return;
            } catch (IOException | RuntimeException error) {
                if (isWanted) {
                    Threads.sleep(retries.failed(error));
                }
            }
        }
    }

    /** A registration would end that drain. */
    private boolean isDrainedByOperator() throws IOException {
        if (id == null || status.wanted().equals("draining")) {
            return false;
        }
        var response = member.get("/v2/registrations/" + MemberClient.escape(id), MemberClient.TIMEOUT);
        if (response.statusCode() == 404) {
            return false;
        }
        Object state = MemberClient.field(MemberClient.json(response), "registration", "record", "status", "state");
        return "draining".equals(state);
    }

    private void holdUntilEnded() throws IOException {
        String stated = status.wanted();
        fields.put("own_status", stated);
        connection = member.openStream(ROUTE + "?heartbeat=true", fields);
        try (BufferedReader events = new BufferedReader(new InputStreamReader(connection, StandardCharsets.UTF_8))) {
            // `close` may have run before there was this connection.
            if (!isWanted) {
                return;
            }
            Object registration = MemberClient.field(waitFor("registered", events), "registration");
            id = (String) MemberClient.field(registration, "record", "id");
            heartbeatPath = heartbeatPathOf(registration);
            retries.succeeded();
            LOG.info("tidings has registered " + id);
            status.registered(id, stated);
            waitFor("ended", events);
        } finally {
            heartbeatPath = null;
        }
    }

    private void sendHeartbeats() {
        Retries heartbeatRetries = new Retries("send heartbeats", member);
        while (Threads.sleep(HEARTBEAT_EVERY) && !isClosed) {
            String path = heartbeatPath;
            try {
                if (path != null) {
                    member.write("PUT", path, Map.of("status", "passing"), HEARTBEAT_EVERY);
                    heartbeatRetries.succeeded();
                }
            } catch (IOException | RuntimeException error) {
                heartbeatRetries.failed(error);
            }
        }
    }

    private static String heartbeatPathOf(Object registration) {
        for (Object check : (List<?>) MemberClient.field(registration, "checks")) {
            if ("heartbeat".equals(MemberClient.field(check, "name"))) {
                return "/v2/checks/" + MemberClient.escape((String) MemberClient.field(check, "id"));
            }
        }
        return null;
    }

    /** Returns the data of the next event with this name. */
    private static Map<String, Object> waitFor(String name, BufferedReader events) throws IOException {
        String previous = "";
        for (String line = events.readLine(); line != null; line = events.readLine()) {
            if (previous.equals("event: " + name) && line.startsWith(DATA)) {
                return MemberClient.json(line.substring(DATA.length()));
            }
            previous = line;
        }
        throw new IOException("the agent has closed the connection");
    }
}
