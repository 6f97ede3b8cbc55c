package demo;

import org.apache.dubbo.config.annotation.DubboReference;
import org.apache.dubbo.config.annotation.DubboService;
import org.apache.dubbo.config.spring.context.annotation.EnableDubbo;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;

/** Dubbo with its starter for Spring Boot. */
public class Dubbo {
    @EnableAutoConfiguration
    @EnableDubbo
    public static class Provider {
        @Bean
        @DubboService
        Greeter greeter(@Value("${dubbo.protocol.port}") String port) {
            return name -> port;
        }
    }

    @EnableAutoConfiguration
    @EnableDubbo
    public static class Consumer {
        @DubboReference
        Greeter greeter;
    }

    public static void main(String[] args) throws Exception {
        if (args[0].equals("provider")) {
            SpringApplication.run(Provider.class, Arguments.forSpring(args));
            return;
        }
        Consumer consumer = SpringApplication.run(Consumer.class, Arguments.forSpring(args)).getBean(Consumer.class);
        Calls.repeat(() -> consumer.greeter.hello("shop"));
    }
}
