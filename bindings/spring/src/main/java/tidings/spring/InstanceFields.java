package tidings.spring;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.core.env.Environment;

/** What the application registers at an agent. */
final class InstanceFields {
    private static final Log LOG = LogFactory.getLog(InstanceFields.class);
    private static final List<String> WILDCARDS = List.of("", "0.0.0.0", "::");

    private InstanceFields() {}

    /** Empty if there is nothing to register. Call this when the port is open. */
    static Optional<Map<String, Object>> of(TidingsProperties settings, Environment environment) {
        TidingsProperties.Instance instance = settings.instance();
        Integer boundPort = environment.getProperty("local.server.port", Integer.class);
        Integer port = instance.port() == null ? boundPort : instance.port();
        if (port == null || port < 0) {
            LOG.info("tidings registers nothing, because there is neither a web server nor tidings.instance.port");
            return Optional.empty();
        }
        String service = environment.getProperty("spring.application.name", "").strip();
        if (service.isEmpty()) {
            LOG.warn("tidings registers nothing: set spring.application.name to the name of the service");
            return Optional.empty();
        }
        if (!service.matches("[A-Za-z0-9.-]+")) {
            LOG.warn("Spring's clients cannot call " + service + ", which is no host name; use only letters, digits"
                    + " and hyphens in spring.application.name");
        }
        String host = instance.host() == null ? boundHost(environment) : instance.host().strip();
        Map<String, Object> fields = new HashMap<>();
        fields.put("service", service);
        // The default id names only the agent and the port, which the containers of one machine have in common.
        fields.put("id", WILDCARDS.contains(host) ? null : service + "@" + host + ":" + port);
        fields.put("address", Map.of("host", host, "port", port));
        fields.put("protocol", hasTls(environment) ? "https" : null);
        fields.put("namespace", settings.namespace());
        fields.put("weight", instance.weight());
        fields.put("version", instance.version());
        fields.put("tags", instance.tags());
        fields.put("meta", instance.meta());
        // A properties file keeps the spaces at the end of a line.
        fields.replaceAll((key, value) -> value instanceof String text ? text.strip() : value);
        fields.values().removeIf(value -> value == null || value.equals(""));
        return Optional.of(fields);
    }

    /** An empty host stands for the agent's own address. */
    private static String boundHost(Environment environment) {
        String host = environment.getProperty("server.address", "").strip();
        if (host.startsWith("127.") || List.of("localhost", "::1").contains(host)) {
            LOG.warn("Other machines cannot call " + host + ": remove server.address, or set tidings.instance.host");
        }
        return host;
    }

    private static boolean hasTls(Environment environment) {
        Stream<String> sources = Stream.of("server.ssl.bundle", "server.ssl.key-store", "server.ssl.certificate");
        boolean hasCertificate = sources.anyMatch(environment::containsProperty);
        return environment.getProperty("server.ssl.enabled", Boolean.class, hasCertificate);
    }
}
