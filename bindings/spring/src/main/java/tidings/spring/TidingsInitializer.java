package tidings.spring;

import java.util.Map;
import org.springframework.boot.SpringBootVersion;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;

/** Checks the versions before Spring reads its auto-configurations. */
class TidingsInitializer implements ApplicationContextInitializer<ConfigurableApplicationContext> {
    /** The starter needs Boot's JsonWriter and Spring's @Fallback, which came with Boot 3.4. */
    private static final String TOO_OLD = "([12]|3[.][0-3])[.].*";
    /** The major version of Spring Cloud Commons for each of Boot. */
    private static final Map<String, String> CLOUD_OF_BOOT = Map.of("3", "4", "4", "5");

    @Override
    public void initialize(ConfigurableApplicationContext context) {
        if (context.getEnvironment().getProperty("tidings.enabled", Boolean.class, true)) {
            checkBoot(SpringBootVersion.getVersion());
        }
        Package cloud = ServiceInstance.class.getPackage();
        // In a shaded jar, the manifest is that of the application.
        if ("Spring Cloud Commons".equals(cloud.getImplementationTitle())) {
            checkVersions(SpringBootVersion.getVersion(), cloud.getImplementationVersion());
        }
    }

    static void checkBoot(String boot) {
        if (String.valueOf(boot).matches(TOO_OLD)) {
            throw new IllegalStateException("the starter of tidings needs Spring Boot 3.4 or newer, not " + boot
                    + "; upgrade Boot, or replace the starter with Spring Cloud Consul, which the agent also serves");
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
