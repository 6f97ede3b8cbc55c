package demo;

import java.net.http.HttpClient;
import java.time.Duration;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.annotation.Bean;
import org.springframework.http.client.JdkClientHttpRequestFactory;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

/** Spring Boot with the starter of tidings. It gets only its name and its port. */
@SpringBootApplication
@RestController
public class Starter {
    @Value("${server.port}")
    String port;

    @GetMapping(path = "/", produces = "text/plain")
    String hello() {
        return port;
    }

    @Bean(defaultCandidate = false)
    @LoadBalanced
    RestClient.Builder byName() {
        var client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
        var requests = new JdkClientHttpRequestFactory(client);
        requests.setReadTimeout(Duration.ofSeconds(3));
        return RestClient.builder().requestFactory(requests);
    }

    public static void main(String[] args) throws Exception {
        boolean isProvider = args[0].equals("provider");
        var context = SpringApplication.run(
                Starter.class,
                "--spring.application.name=" + (isProvider ? "hello" : "shop"),
                "--server.port=" + (isProvider ? args[2] : "8080"));
        if (!isProvider) {
            RestClient http = context.getBean("byName", RestClient.Builder.class).build();
            Calls.repeatConcurrently(() -> http.get().uri("http://hello/").retrieve().body(String.class));
        }
    }
}
