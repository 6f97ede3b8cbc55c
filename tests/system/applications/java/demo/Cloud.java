package demo;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.annotation.Bean;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestTemplate;

/** Spring Cloud. The starter on the class path chooses the registry. */
@SpringBootApplication
@RestController
public class Cloud {
    @Value("${server.port}")
    String port;

    @GetMapping(path = "/", produces = "text/plain")
    String hello() {
        return port;
    }

    @Bean
    @LoadBalanced
    RestTemplate http() {
        return new RestTemplate();
    }

    public static void main(String[] args) throws Exception {
        RestTemplate http = SpringApplication.run(Cloud.class, Arguments.forSpring(args)).getBean(RestTemplate.class);
        if (args[0].equals("consumer")) {
            Calls.repeat(() -> http.getForObject("http://hello/", String.class));
        }
    }
}
