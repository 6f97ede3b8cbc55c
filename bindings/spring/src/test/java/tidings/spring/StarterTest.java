package tidings.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.Mockito.CALLS_REAL_METHODS;
import static org.mockito.Mockito.mockStatic;
import static org.mockito.Mockito.never;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.discovery.ReactiveDiscoveryClient;
import org.springframework.cloud.client.discovery.event.HeartbeatEvent;
import org.springframework.cloud.client.discovery.event.HeartbeatMonitor;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.cloud.client.serviceregistry.ServiceRegistry;
import org.springframework.cloud.loadbalancer.core.ServiceInstanceListSupplier;
import org.springframework.cloud.loadbalancer.support.LoadBalancerClientFactory;
import org.springframework.cloud.openfeign.EnableFeignClients;
import org.springframework.cloud.openfeign.FeignClient;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.PropertySource;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;
import org.springframework.web.reactive.function.client.WebClient;

/** An application that calls itself by name, at a real member. */
@ExtendWith(OutputCaptureExtension.class)
class StarterTest {
    private final Agent agent = new Agent();
    private final int port = Agent.freePort();
    private ConfigurableApplicationContext context;
    private ApplicationRunner beforeReady = arguments -> {};

    @FeignClient("hello")
    interface Hello {
        @GetMapping("/")
        String hello();
    }

    @EnableAutoConfiguration
    @EnableFeignClients(clients = Hello.class)
    @RestController
    static class Application {
        @GetMapping("/")
        String hello() {
            return "hello";
        }

        @Bean
        @LoadBalanced
        RestClient.Builder blocking() {
            return RestClient.builder();
        }

        @Bean
        @LoadBalanced
        WebClient.Builder reactive() {
            return WebClient.builder();
        }

        @Bean
        @ConditionalOnProperty("other-registry")
        ServiceRegistry<?> eurekaServiceRegistry() {
            return org.mockito.Mockito.mock(ServiceRegistry.class);
        }
    }

    @PropertySource("file:../src/test/own.properties")
    static class WithOwnProperties {}

    @AfterEach
    void stop() {
        if (context != null) {
            context.close();
        }
        agent.kill();
    }

    @ParameterizedTest
    @ValueSource(strings = {"servlet", "reactive"})
    void itGetsCallsWhileItIsReadyAndDrainsBeforeItsPortCloses(String type) throws IOException {
        agent.start();
        beforeReady = arguments -> agent.waitFor("critical");
        start("--spring.main.web-application-type=" + type, "--tidings.instance.drain-delay=4s");
        Agent.eventually(this::callSucceeds);
        WebClient reactive = context.getBean(WebClient.Builder.class).build();
        assertThat(reactive.get().uri("http://hello/").retrieve().bodyToMono(String.class).block()).isEqualTo("hello");

        AvailabilityChangeEvent.publish(context, ReadinessState.REFUSING_TRAFFIC);
        Agent.eventually(() -> instances().isEmpty());
        assertThatThrownBy(this::callSucceeds).hasMessageContaining("hello");
        AvailabilityChangeEvent.publish(context, ReadinessState.ACCEPTING_TRAFFIC);
        Agent.eventually(this::callSucceeds);

        CompletableFuture<Void> closing = CompletableFuture.runAsync(context::close);
        agent.waitFor("draining");
        var direct = URI.create("http://127.0.0.1:" + port).toURL();
        Agent.eventually(() -> "close".equals(direct.openConnection().getHeaderField("Connection")));
        closing.join();
        assertThat(agent.status()).isEqualTo("none");
    }

    @Test
    void itOutlivesItsAgentButObeysAnOperator(CapturedOutput log) throws IOException {
        start();
        assertThat(instances()).isEmpty();
        assertThat(log).contains("no member answers at http://" + agent.address);
        agent.start();
        Agent.eventually(() -> context.getBean(Hello.class).hello().equals("hello"));

        int logged = log.length();
        agent.kill();
        Agent.eventually(() -> log.toString().substring(logged).contains("cannot update the instances of hello"));
        assertThat(callSucceeds()).isTrue();
        agent.start();
        agent.waitFor("passing");
        Agent.eventually(this::callSucceeds);

        agent.command("weight", "hello@127.0.0.1:" + port, "0");
        Agent.eventually(() -> instances().isEmpty());
        agent.command("deregister", "hello@127.0.0.1:" + port);
        Agent.eventually(() -> log.toString().contains("An operator has removed"));
        assertThat(agent.status()).isEqualTo("none");
    }

    @Test
    void anEmptiedAgentTakesTheLastInstancesOnlyAfterAWhile(CapturedOutput log) throws IOException {
        agent.start();
        agent.command("register", "name=hello,addr=[::1]:80");
        start("--spring.main.web-application-type=none");
        Agent.eventually(() -> instances().get(0).getUri().equals(URI.create("http://[::1]:80")));
        DiscoveryClient discovery = context.getBean(DiscoveryClient.class);
        assertThat(discovery.getServices()).containsOnly("hello");
        agent.kill();
        agent.start();
        Agent.eventually(() -> log.toString().contains("can update the instances of hello again"));
        Agent.eventually(() -> log.toString().contains("can update the list of services again"));
        assertThat(instances()).hasSize(1);
        assertThat(discovery.getServices()).containsOnly("hello");
        Agent.eventually(() -> instances().isEmpty() && discovery.getServices().isEmpty());
    }

    /** Like Gateway's locator, this reads the routes again at each new heartbeat. */
    @Test
    void aLocatorLearnsOfANewServiceAndOfItsFirstHealthyInstance() throws IOException {
        agent.start();
        start("--spring.main.web-application-type=none");
        ReactiveDiscoveryClient discovery = context.getBean(ReactiveDiscoveryClient.class);
        var locator = discovery.getServices().collectMap(name -> name, name -> !instances().isEmpty());
        var routes = new AtomicReference<>(locator.block());
        HeartbeatMonitor monitor = new HeartbeatMonitor();
        context.addApplicationListener(event -> {
            if (event instanceof HeartbeatEvent heartbeat && monitor.update(heartbeat.getValue())) {
                routes.set(locator.block());
            }
        });
        agent.command("register", "name=hello,addr=127.0.0.1:80,id=late,weight=0");
        Agent.eventually(() -> routes.get().equals(Map.of("hello", false)));
        agent.command("weight", "late", "1");
        Agent.eventually(() -> routes.get().equals(Map.of("hello", true)));
    }

    @ParameterizedTest
    @ValueSource(strings = {"tidings.register", "spring.cloud.service-registry.auto-registration.enabled"})
    void eitherSwitchPreventsTheRegistration(String property) {
        start("--spring.main.web-application-type=none", "--tidings.instance.port=80", "--" + property + "=false");
        assertThat(context.getBean(InstanceLifecycle.class)).extracting("registration").isNull();
    }

    @Test
    void itsDefaultsApplyOnlyWhileItIsOnAndYieldToTheApplication() {
        var on = new ApplicationContextRunner()
                .withInitializer(new TidingsInitializer())
                .withConfiguration(AutoConfigurations.of(TidingsAutoConfiguration.class));
        assertCacheIs("false", on);
        assertCacheIs("true", on.withUserConfiguration(WithOwnProperties.class));
        assertCacheIs(null, on.withPropertyValues("tidings.enabled=false"));
        assertCacheIs(null, on.withPropertyValues("spring.cloud.discovery.enabled=false"));
    }

    /** Otherwise the JVM would ignore a trust store that the application sets after its start. */
    @Test
    void itLeavesTheDefaultTlsContextUninitialised() {
        var runner = new ApplicationContextRunner().withUserConfiguration(TidingsAutoConfiguration.class);
        try (var tls = mockStatic(SSLContext.class, CALLS_REAL_METHODS)) {
            runner.run(started -> assertThat(started).hasSingleBean(MemberClient.class));
            tls.verify(SSLContext::getDefault, never());
        }
    }

    @Test
    void underRunAnOpenPortIsNotEnough() throws IOException {
        beforeReady = arguments -> {
            Agent.eventually(() -> !agent.get("/v2/checks").contains("critical"));
            assertThat(agent.status()).isEqualTo("critical");
        };
        start(agent.run("hello:" + port));
        Agent.eventually(this::callSucceeds);
        assertThat(agent.get("/v2/checks")).doesNotContain("connection:");
    }

    @Test
    void settingsOfBothApplyAndAnotherRegistryIsNamed(CapturedOutput log) throws IOException {
        String text = "\"{ü}\", \\ & [";
        agent.start();
        start(
                "--tidings.namespace=a&b c ",
                "--tidings.instance.meta.note=" + text,
                "--spring.cloud.loadbalancer.clients.hello.configurations=zone-preference",
                "--spring.cloud.discovery.client.simple.instances.fixed[0].uri=http://127.0.0.1:" + port,
                "--other-registry=true");
        Agent.eventually(this::callSucceeds);
        assertThat(instances().get(0).getMetadata()).containsEntry("note", text);
        assertThat(context.getBean(DiscoveryClient.class).getServices()).containsOnly("hello", "fixed");
        assertThat(call("fixed")).isEqualTo("hello");
        var balancers = context.getBean(LoadBalancerClientFactory.class);
        assertThat(balancers.getInstance("hello", ServiceInstanceListSupplier.class)).asString().contains("Zone");
        assertThat(log).contains("beside that of tidings (eurekaServiceRegistry)");
    }

    @Test
    void aCorrectedTokenFileNeedsNoRestart(@TempDir Path folder, CapturedOutput log) throws IOException {
        String token = "0123456789abcdef0123456789abcdef";
        Path tokens = Files.createTempFile(folder, "tokens", "");
        agent.startWithTokens(Files.writeString(tokens, token + " register services=hello"));
        Path own = Files.writeString(folder.resolve("own"), "wrong");
        start("--tidings.http-token-file=" + own);
        Agent.eventually(() -> log.toString().contains("check tidings.http-token"));
        Files.delete(own);
        Agent.eventually(() -> log.toString().contains("must be a readable file"));
        assertThat(log).doesNotContainPattern("no member answers.*must be a readable file");
        Files.writeString(own, "\uFEFF" + token + "\r\n");
        Agent.eventually(this::callSucceeds);
    }

    @Test
    void theWrongStarterIsNamed() {
        assertThat(ServiceInstance.class.getPackage().getImplementationTitle()).isEqualTo("Spring Cloud Commons");
        assertThatThrownBy(() -> TidingsInitializer.checkVersions("4.2.0", "4.3.0")).hasMessageContaining("boot4");
    }

    @Test
    void anOldBootIsRefused() {
        for (String old : List.of("2.7.18", "3.0.0", "3.3.13")) {
            assertThatThrownBy(() -> TidingsInitializer.checkBoot(old)).hasMessageContaining("or newer, not " + old);
        }
        List.of("3.4.0", "3.10.0", "4.0.0-M1").forEach(TidingsInitializer::checkBoot);
    }

    @Test
    void theOverallHealthNeedsActuator() {
        assertThatThrownBy(() -> start("--tidings.health=overall")).rootCause().hasMessageContaining("actuator");
    }

    @Test
    void aWrongAddressStopsTheStart() {
        assertThatThrownBy(() -> start("--tidings.http-addr=8500")).rootCause().hasMessageContaining("HOST:PORT");
    }

    private static void assertCacheIs(String expected, ApplicationContextRunner runner) {
        String key = "spring.cloud.loadbalancer.cache.enabled";
        runner.run(started -> assertThat(started.getEnvironment().getProperty(key)).isEqualTo(expected));
    }

    private void start(String... arguments) {
        SpringApplication application = new SpringApplication(Application.class);
        application.setDefaultProperties(Map.of(
                "spring.application.name", "hello",
                "server.address", "127.0.0.1",
                "server.port", port,
                "tidings.http-addr", agent.address));
        application.addInitializers(starting -> starting.getBeanFactory().registerSingleton("runner", beforeReady));
        context = application.run(arguments);
    }

    private boolean callSucceeds() {
        return "hello".equals(call("hello"));
    }

    private String call(String service) {
        RestClient client = context.getBean(RestClient.Builder.class).build();
        return client.get().uri("http://" + service + "/").retrieve().body(String.class);
    }

    private List<ServiceInstance> instances() {
        return context.getBean(DiscoveryClient.class).getInstances("hello");
    }
}
