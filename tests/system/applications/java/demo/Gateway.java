package demo;

import java.time.Duration;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.gateway.route.RouteLocator;
import org.springframework.cloud.gateway.route.builder.RouteLocatorBuilder;
import org.springframework.context.annotation.Bean;
import org.springframework.http.client.SimpleClientHttpRequestFactory;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestTemplate;

/** Spring Cloud Gateway. The consumer sends its calls through its own route. */
@SpringBootApplication
@RestController
public class Gateway {
    @Value("${server.port}")
    String port;

    @GetMapping(path = "/", produces = "text/plain")
    String hello() {
        return port;
    }

    @Bean
    RouteLocator routes(RouteLocatorBuilder builder) {
        return builder.routes()
            .route(to -> to.path("/hello").filters(with -> with.setPath("/")).uri("lb://hello"))
            .build();
    }

    public static void main(String[] args) throws Exception {
        Gateway gateway = SpringApplication.run(Gateway.class, Arguments.forSpring(args)).getBean(Gateway.class);
        if (args[0].equals("consumer")) {
            // Without a timeout, one request that the gateway does not answer would end all calls.
            var requests = new SimpleClientHttpRequestFactory();
            requests.setReadTimeout(Duration.ofSeconds(10));
            RestTemplate http = new RestTemplate(requests);
            Calls.repeat(() -> http.getForObject("http://127.0.0.1:" + gateway.port + "/hello", String.class));
        }
    }
}
