package tidings.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.mockito.AdditionalAnswers.delegatesTo;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.doAnswer;
import static org.mockito.Mockito.mock;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.core.env.StandardEnvironment;

/** A registration through a client that applies the timeout of a request to its body, as that of Java 26 does. */
class AgentRegistrationTest {
    private final Agent agent = new Agent();
    private final List<InputStream> streams = new CopyOnWriteArrayList<>();
    private OwnStatus status;
    private AgentRegistration registration;

    @BeforeEach
    void register() throws IOException {
        agent.start();
        var settings = new TidingsProperties(agent.address, "", null, null, true, null, null);
        var member = new MemberClient(settings, new StandardEnvironment(), this::withDeadlineForBodies);
        status = new OwnStatus(member);
        status.setReady(true);
        status.setHealthy(true);
        var fields = Map.<String, Object>of("service", "web", "id", "web", "address", Map.of("port", 80));
        registration = new AgentRegistration(member, fields, status);
        agent.waitFor("passing");
    }

    @AfterEach
    void stop() throws IOException {
        registration.close();
        status.close();
        agent.kill();
    }

    @Test
    void oneRequestHoldsItForAMinute() {
        await().during(Duration.ofMinutes(1)).atMost(Duration.ofMinutes(2)).until(() -> streams.size() == 1);
        assertThat(agent.status()).isEqualTo("passing");
    }

    @Test
    void aReconnectUndoesNoDrain() throws IOException {
        Agent.eventually(status::hasInstance);
        var drain = CompletableFuture.runAsync(() -> unchecked(() -> agent.command("drain", "web")));
        agent.waitFor("draining");
        streams.getFirst().close();
        Agent.eventually(() -> !status.hasInstance());
        drain.join();
        assertThat(streams).hasSize(1);
        assertThat(agent.status()).isIn("none", "draining");
    }

    private HttpClient withDeadlineForBodies(HttpClient real) {
        HttpClient client = mock(HttpClient.class, delegatesTo(real));
        doAnswer(call -> real.sendAsync(call.getArgument(0), call.getArgument(1)).thenApply(this::cutAtTimeout))
                .when(client)
                .sendAsync(any(), any());
        unchecked(() -> doAnswer(call -> cutAtTimeout(real.send(call.getArgument(0), call.getArgument(1))))
                .when(client)
                .send(any(), any()));
        return client;
    }

    private HttpResponse<?> cutAtTimeout(HttpResponse<?> response) {
        if (response.body() instanceof InputStream body) {
            streams.add(body);
            HttpRequest request = response.request();
            request.timeout()
                    .map(timeout -> CompletableFuture.delayedExecutor(timeout.toMillis(), TimeUnit.MILLISECONDS))
                    .ifPresent(later -> later.execute(() -> unchecked(body::close)));
        }
        return response;
    }

    private interface Step {
        void run() throws IOException, InterruptedException;
    }

    private static void unchecked(Step step) {
        try {
            step.run();
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }
}
