package demo;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.annotation.Bean;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestTemplate;

/** The service "payments" of mixed.py. It calls "till" and "shop", which pass each call back to it. */
@SpringBootApplication
@RestController
public class Payments {
    @GetMapping(path = "/", produces = "text/plain")
    String pay() {
        return "paid";
    }

    @Bean
    @LoadBalanced
    RestTemplate http() {
        return new RestTemplate();
    }

    public static void main(String[] args) throws Exception {
        RestTemplate http = SpringApplication.run(Payments.class, args).getBean(RestTemplate.class);
        Calls.repeat(() -> "till=" + http.getForObject("http://till/", String.class)
            + " shop=" + http.getForObject("http://shop/", String.class));
    }
}
