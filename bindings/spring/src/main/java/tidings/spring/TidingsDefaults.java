package tidings.spring;

import java.util.Map;
import org.springframework.context.annotation.ImportSelector;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.type.AnnotationMetadata;

/**
 * The defaults of Spring Cloud that the starter changes. As an import of the auto-configuration, they apply only while
 * the starter is on, and rank below all sources of the application.
 */
record TidingsDefaults(Environment environment) implements ImportSelector {
    private static final Map<String, Object> DEFAULTS = Map.of(
            // This also covers the suppliers that an application builds itself.
            "spring.cloud.loadbalancer.cache.enabled", "false",
            // The application works without its agent, so its health must not depend on that.
            "spring.cloud.discovery.client.health-indicator.enabled", "false");

    @Override
    public String[] selectImports(AnnotationMetadata importer) {
        var sources = ((ConfigurableEnvironment) environment).getPropertySources();
        sources.addLast(new MapPropertySource("tidingsDefaults", DEFAULTS));
        return new String[0];
    }
}
