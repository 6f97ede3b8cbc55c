package demo;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.cloud.loadbalancer.core.RoundRobinLoadBalancer;
import org.springframework.cloud.loadbalancer.core.ServiceInstanceListSupplier;
import org.springframework.context.annotation.Bean;

/** Spring's own balancer, for the consumer with which the starter's is compared. */
class RoundRobin {
    @Bean
    @ConditionalOnProperty("round.robin")
    RoundRobinLoadBalancer balancer(ObjectProvider<ServiceInstanceListSupplier> instances) {
        return new RoundRobinLoadBalancer(instances, "hello");
    }
}
