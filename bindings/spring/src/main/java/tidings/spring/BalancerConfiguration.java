package tidings.spring;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.loadbalancer.core.ReactorLoadBalancer;
import org.springframework.cloud.loadbalancer.core.ServiceInstanceListSupplier;
import org.springframework.cloud.loadbalancer.support.LoadBalancerClientFactory;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Fallback;
import org.springframework.core.env.Environment;
import org.springframework.util.function.SingletonSupplier;

/** The beans that Spring makes for each called service. Those of the application's own configuration win. */
class BalancerConfiguration {
    /** Any other value asks for one of Spring's suppliers, which then reads the discovery client. */
    private static final String WANTS_PLAIN_LIST =
            "'${spring.cloud.loadbalancer.clients.${loadbalancer.client.name}.configurations:"
                    + "${spring.cloud.loadbalancer.configurations:default}}' matches 'default|weighted'";

    @Bean
    @Fallback
    @ConditionalOnMissingBean
    @ConditionalOnExpression(WANTS_PLAIN_LIST)
    ServiceInstanceListSupplier tidingsInstances(
            TidingsDiscoveryClient discovery, DiscoveryClient all, Environment environment) {
        return new TidingsDiscoveryClient.Instances(discovery, all, LoadBalancerClientFactory.getName(environment));
    }

    @Bean
    OpenCalls tidingsOpenCalls() {
        return new OpenCalls(System::nanoTime);
    }

    @Bean
    @Fallback
    @ConditionalOnMissingBean(ReactorLoadBalancer.class)
    LeastRequestBalancer tidingsBalancer(ObjectProvider<ServiceInstanceListSupplier> source, OpenCalls openCalls) {
        return new LeastRequestBalancer(SingletonSupplier.of(() -> source.getObject()), openCalls);
    }
}
