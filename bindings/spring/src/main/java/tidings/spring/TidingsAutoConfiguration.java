package tidings.spring;

import java.io.IOException;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.cloud.client.ConditionalOnDiscoveryEnabled;
import org.springframework.cloud.client.discovery.ReactiveDiscoveryClient;
import org.springframework.cloud.loadbalancer.annotation.LoadBalancerClients;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.Environment;
import org.springframework.web.server.WebFilter;

/** Registers the application with tidings, and lets it call services by name. */
@AutoConfiguration
@ConditionalOnDiscoveryEnabled
@ConditionalOnProperty(name = "tidings.enabled", matchIfMissing = true)
@EnableConfigurationProperties(TidingsProperties.class)
@Import(TidingsDefaults.class)
@LoadBalancerClients(defaultConfiguration = BalancerConfiguration.class)
public class TidingsAutoConfiguration {
    @Bean
    MemberClient tidingsMemberClient(TidingsProperties settings, Environment environment) throws IOException {
        return new MemberClient(settings, environment);
    }

    @Bean
    TidingsDiscoveryClient tidingsDiscoveryClient(
            ApplicationContext context, MemberClient member, TidingsProperties settings) {
        return new TidingsDiscoveryClient(member, settings.namespace(), context);
    }

    @Bean
    ReactiveDiscoveryClient tidingsReactiveDiscoveryClient(TidingsDiscoveryClient discovery) {
        return new TidingsDiscoveryClient.Reactive(discovery);
    }

    @Bean
    IncomingRequests tidingsIncomingRequests() {
        return new IncomingRequests();
    }

    @Bean
    @Lazy(false)
    InstanceLifecycle tidingsInstanceLifecycle(
            ApplicationContext context, TidingsProperties settings, MemberClient member, IncomingRequests requests) {
        return new InstanceLifecycle(context, settings, member, requests);
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.SERVLET)
    static class ForServlets {
        @Bean
        IncomingRequests.CountingFilter tidingsDrainFilter(IncomingRequests requests) {
            return new IncomingRequests.CountingFilter(requests);
        }
    }

    /** Netty has no queue behind the listen queue, so nothing is counted. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.REACTIVE)
    static class ForWebFlux {
        @Bean
        WebFilter tidingsDrainFilter(IncomingRequests requests) {
            return (exchange, chain) -> {
                if (requests.isDraining()) {
                    exchange.getResponse().getHeaders().set("Connection", "close");
                }
                return chain.filter(exchange);
            };
        }
    }
}
