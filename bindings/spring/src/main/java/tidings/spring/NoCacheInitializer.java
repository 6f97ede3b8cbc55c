package tidings.spring;

import java.util.Map;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;

/** Turns Spring's cache of instances off, also for the suppliers that an application builds itself. */
class NoCacheInitializer implements ApplicationContextInitializer<ConfigurableApplicationContext> {
    @Override
    public void initialize(ConfigurableApplicationContext context) {
        if (context.getEnvironment().getProperty("tidings.enabled", Boolean.class, true)) {
            Map<String, Object> defaults = Map.of("spring.cloud.loadbalancer.cache.enabled", "false");
            context.getEnvironment().getPropertySources().addLast(new MapPropertySource("tidingsDefaults", defaults));
        }
    }
}
