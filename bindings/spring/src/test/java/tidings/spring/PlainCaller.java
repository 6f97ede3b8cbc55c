package tidings.spring;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.cloud.openfeign.EnableFeignClients;
import org.springframework.cloud.openfeign.FeignClient;
import org.springframework.context.annotation.Bean;
import org.springframework.http.HttpMethod;
import org.springframework.http.client.JdkClientHttpRequestFactory;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.client.RestClient;
import org.springframework.web.reactive.function.client.WebClient;

/** An application that runs with and without the starter, and writes the results of its requests to a file. */
@EnableAutoConfiguration
@EnableFeignClients(clients = PlainCaller.Echo.class)
class PlainCaller {
    private static final List<String> METHODS = List.of("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS");
    private static final List<String> PATHS = List.of("/200/a%2Fb?q=%20&q=%C3%BC", "/302", "/404", "/503");

    @FeignClient(name = "plain", url = "${plain}")
    interface Echo {
        @PostMapping("/200")
        String post(@RequestBody List<String> json);
    }

    @Bean(defaultCandidate = false)
    @LoadBalanced
    RestClient.Builder byName() {
        var client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
        var requests = new JdkClientHttpRequestFactory(client);
        requests.setReadTimeout(Duration.ofSeconds(3));
        return RestClient.builder().requestFactory(requests);
    }

    /** What other code gets. Boot 4 has a builder only with a further module. */
    @Bean
    RestClient usual(Optional<RestClient.Builder> builder) {
        return builder.orElseGet(RestClient::builder).build();
    }

    /** The arguments: the file, the plain address, the address for the guide's client, and that of the agent. */
    public static void main(String... args) throws IOException {
        String plain = args[1];
        String[] settings = {
            "--spring.main.web-application-type=none", "--plain=" + plain, "--tidings.http-addr=" + args[3]
        };
        try (var context = SpringApplication.run(PlainCaller.class, settings)) {
            RestClient usual = context.getBean("usual", RestClient.class);
            WebClient reactive = context.getBeanProvider(WebClient.Builder.class)
                    .getIfAvailable(WebClient::builder).build();
            RestClient ofGuide = context.getBean("byName", RestClient.Builder.class).build();
            List<String> results = new ArrayList<>(List.of(context.getBean(Echo.class).post(List.of("a"))));
            for (String name : METHODS) {
                HttpMethod method = HttpMethod.valueOf(name);
                for (String path : PATHS) {
                    results.add(send(usual, method, plain + path));
                    results.add(send(ofGuide, method, args[2] + path));
                    results.add(reactive.method(method).uri(URI.create(plain + path))
                            .exchangeToMono(response -> response.toEntity(String.class))
                            .map(response -> response.getStatusCode() + " " + response.getBody())
                            .block());
                }
            }
            Files.write(Path.of(args[0]), results);
        }
    }

    private static String send(RestClient client, HttpMethod method, String url) {
        var request = client.method(method).uri(URI.create(url)).header("Cookie", "a=b");
        if (method.name().startsWith("P")) {
            request.body("text");
        }
        return request.exchange((sent, response) -> response.getStatusCode() + " " + response.bodyTo(String.class));
    }
}
