package demo;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.annotation.Bean;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestTemplate;

/** The starter in a rolling deployment. deployments/rollout.py describes the requests. */
@SpringBootApplication
@RestController
public class Deployed {
    private final RestTemplate http = new RestTemplate();

    @PostMapping(path = "/", produces = "text/plain")
    String pay(@RequestBody String id) throws InterruptedException {
        System.out.println("got " + id);
        Thread.sleep(20);
        if (id.startsWith("slow")) {
            Thread.sleep(2_500);
            http.getForObject("http://ledger/", String.class);
        }
        return id;
    }

    @Bean
    @LoadBalanced
    RestTemplate byName() {
        return http;
    }

    public static void main(String[] args) {
        SpringApplication.run(Deployed.class, args);
    }
}
