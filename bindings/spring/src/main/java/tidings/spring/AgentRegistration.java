package tidings.spring;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

/** Holds a registration that ends with its connection, and makes it again whenever that connection breaks. */
final class AgentRegistration implements AutoCloseable {
    private static final Log LOG = LogFactory.getLog(AgentRegistration.class);
    private static final String DATA = "data: ";

    private final MemberClient member;
    private final Map<String, Object> fields;
    private final OwnStatus status;
    private final Retries retries;
    private volatile boolean isWanted = true;
    private volatile InputStream connection = InputStream.nullInputStream();

    AgentRegistration(MemberClient member, Map<String, Object> fields, OwnStatus status) {
        this.member = member;
        this.fields = new HashMap<>(fields);
        this.status = status;
        retries = new Retries("register " + fields.get("service"), member);
        Threads.daemon("registration", this::keepRegistered).start();
    }

    /** The present connection stays open. */
    void stopReconnecting() {
        isWanted = false;
    }

    @Override
    public void close() throws IOException {
        stopReconnecting();
        connection.close();
    }

    private void keepRegistered() {
        while (isWanted) {
            try {
                holdUntilEnded();
                return;
            } catch (IOException | RuntimeException error) {
                if (isWanted) {
                    Threads.sleep(retries.failed(error));
                }
            }
        }
    }

    private void holdUntilEnded() throws IOException {
        String stated = status.wanted();
        fields.put("own_status", stated);
        connection = member.openStream("/v2/connected-registrations", fields);
        try (BufferedReader events = new BufferedReader(new InputStreamReader(connection, StandardCharsets.UTF_8))) {
            // `close` may have run before there was this connection.
            if (!isWanted) {
                return;
            }
            String id = (String) MemberClient.field(waitFor("registered", events), "registration", "record", "id");
            retries.succeeded();
            LOG.info("tidings has registered " + id);
            status.registered(id, stated);
            waitFor("ended", events);
            status.ended();
            if (isWanted) {
                LOG.warn("An operator has removed " + id + " from tidings, or another process has taken that id;"
                        + " restart the application to register it again");
            }
        }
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
