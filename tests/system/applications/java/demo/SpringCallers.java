package demo;

import feign.Feign;
import feign.Request;
import feign.RequestLine;
import feign.Retryer;
import java.net.URI;
import java.time.Duration;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.annotation.Bean;
import org.springframework.http.client.SimpleClientHttpRequestFactory;
import org.springframework.web.client.RestClient;

/** Calls services through the starter, with the client that the argument names. */
@SpringBootApplication
public class SpringCallers {
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    interface Orders {
        @RequestLine("POST /")
        String post(URI service, String body);
    }

    @Bean
    @LoadBalanced
    RestClient.Builder byName() {
        return builder(TIMEOUT);
    }

    public static void main(String[] args) {
        var context = SpringApplication.run(
                SpringCallers.class,
                "--logging.level.org.springframework=off",
                "--spring.cloud.gateway.server.webflux.discovery.locator.enabled=true",
                "--spring.cloud.gateway.server.webflux.httpclient.response-timeout=" + TIMEOUT);
        RestClient rest = context.getBean(RestClient.Builder.class).build();
        RestClient gateway = builder(TIMEOUT.multipliedBy(2)).baseUrl("http://127.0.0.1:8080").build();
        Orders orders = Feign.builder()
                .client(context.getBean(feign.Client.class))
                .retryer(Retryer.NEVER_RETRY)
                .options(new Request.Options(TIMEOUT, TIMEOUT, false))
                .target(Orders.class, "http://unused");
        Calls.onRequest(service -> {
            switch (args[0]) {
                case "feign" -> orders.post(URI.create("http://" + service), "order");
                case "gateway" -> gateway.post().uri("/" + service + "/").body("order").retrieve().body(String.class);
                default -> rest.post().uri("http://" + service + "/").body("order").retrieve().body(String.class);
            }
        });
    }

    private static RestClient.Builder builder(Duration timeout) {
        var requests = new SimpleClientHttpRequestFactory();
        requests.setReadTimeout(timeout);
        return RestClient.builder().requestFactory(requests);
    }
}
