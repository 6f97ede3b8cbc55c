package demo;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.netflix.eureka.server.EnableEurekaServer;

/** Eureka's own server, without peers. */
@SpringBootApplication
@EnableEurekaServer
public class EurekaServer {
    public static void main(String[] args) {
        System.setProperty("eureka.client.register-with-eureka", "false");
        System.setProperty("eureka.client.fetch-registry", "false");
        // The server leaves its own address out of its peers.
        System.setProperty("eureka.instance.hostname", "localhost");
        System.setProperty("eureka.client.service-url.defaultZone", "http://localhost:${server.port}/eureka/");
        SpringApplication.run(EurekaServer.class, args);
    }
}
