package demo;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.web.SecurityFilterChain;

/** An application with Actuator and the starter, in which Spring Security refuses every request. */
@SpringBootApplication
public class Secured {
    @Bean
    SecurityFilterChain refuseAll(HttpSecurity http) throws Exception {
        return http.authorizeHttpRequests(requests -> requests.anyRequest().denyAll()).build();
    }

    public static void main(String[] args) {
        SpringApplication.run(Secured.class, args);
    }
}
