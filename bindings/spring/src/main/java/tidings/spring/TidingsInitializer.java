package tidings.spring;

import java.util.Map;
import org.springframework.boot.SpringBootVersion;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;

/** What must happen before Spring reads its auto-configurations. */
class TidingsInitializer implements ApplicationContextInitializer<ConfigurableApplicationContext> {
    private static final Map<String, Object> DEFAULTS = Map.of(
            // This also covers the suppliers that an application builds itself.
            "spring.cloud.loadbalancer.cache.enabled", "false",
            // The application works without its agent, so its health must not depend on that.
            "spring.cloud.discovery.client.health-indicator.enabled", "false");
    /** The major version of Spring Cloud Commons for each of Boot. */
    private static final Map<String, String> CLOUD_OF_BOOT = Map.of("3", "4", "4", "5");

    @Override
    public void initialize(ConfigurableApplicationContext context) {
        Package cloud = ServiceInstance.class.getPackage();
        // In a shaded jar, the manifest is that of the application.
        if ("Spring Cloud Commons".equals(cloud.getImplementationTitle())) {
            checkVersions(SpringBootVersion.getVersion(), cloud.getImplementationVersion());
        }
        if (context.getEnvironment().getProperty("tidings.enabled", Boolean.class, true)) {
            context.getEnvironment().getPropertySources().addLast(new MapPropertySource("tidingsDefaults", DEFAULTS));
        }
    }

    /** With the wrong starter, Spring would fail with the name of a missing class. */
    static void checkVersions(String boot, String cloud) {
        String needed = CLOUD_OF_BOOT.get(major(boot));
        if (needed != null && !needed.equals(major(cloud))) {
            throw new IllegalStateException("Spring Boot " + boot + " does not work with Spring Cloud Commons " + cloud
                    + "; use tidings-spring-boot" + major(boot) + "-starter");
        }
    }

    private static String major(String version) {
        return String.valueOf(version).split("[.]")[0];
    }
}
