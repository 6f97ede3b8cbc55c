package tidings.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.cloud.client.DefaultServiceInstance;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.loadbalancer.CompletionContext;
import org.springframework.cloud.client.loadbalancer.DefaultRequest;
import org.springframework.cloud.client.loadbalancer.DefaultResponse;
import org.springframework.cloud.client.loadbalancer.ResponseData;
import org.springframework.http.HttpStatusCode;

class BalancerTest {
    private long now;
    private final Random random = new Random(1);
    private final OpenCalls calls = new OpenCalls(() -> now);
    private final LeastRequestBalancer balancer = new LeastRequestBalancer(null, calls);

    @Test
    void aLightInstanceKeepsItsSmallShareWhileTheHeavyOneWorks() {
        ServiceInstance light = instance(1, 1);
        ServiceInstance heavy = instance(2, 9);
        assertThat(picksOfFirst(light, heavy)).isBetween(70L, 130L);
        begin(heavy);
        begin(heavy);
        assertThat(picksOfFirst(light, heavy)).isBetween(70L, 130L);
    }

    @Test
    void anInstanceWithAnOpenCallIsAvoidedUntilItAnswers() {
        ServiceInstance slow = instance(1, 1);
        begin(slow);
        assertThat(picksOfFirst(slow, instance(2, 1))).isZero();
        assertThat(picksOfFirst(slow)).isEqualTo(1_000);
        end(slow, CompletionContext.Status.SUCCESS);
        assertThat(picksOfFirst(slow, instance(2, 1))).isBetween(450L, 550L);
    }

    @Test
    void failedAndCancelledCallsCountForALimitedTime() {
        ServiceInstance instance = instance(1, 1);
        begin(instance);
        begin(instance);
        end(instance, CompletionContext.Status.FAILED);
        now += OpenCalls.COUNTED_FOR.toNanos() - 1;
        begin(instance);
        end(instance, CompletionContext.Status.SUCCESS);
        assertThat(calls.to(instance)).isEqualTo(2);
        now++;
        assertThat(calls.to(instance)).isZero();
    }

    @Test
    void aServerErrorStaysCountedAndAClientErrorDoesNot() {
        for (int status : List.of(200, 404, 429, 500, 503)) {
            ServiceInstance instance = instance(status, 1);
            begin(instance);
            var response = new ResponseData(HttpStatusCode.valueOf(status), null, null, null);
            calls.onComplete(new CompletionContext<>(
                    CompletionContext.Status.SUCCESS, new DefaultRequest<>(), new DefaultResponse(instance), response));
            assertThat(calls.to(instance)).isEqualTo(status < 500 ? 0 : 1);
        }
    }

    private static ServiceInstance instance(int port, int weight) {
        Map<String, String> metadata = Map.of(ServiceWatch.WEIGHT, String.valueOf(weight));
        return new DefaultServiceInstance("web-" + port, "web", "127.0.0.1", port, false, metadata);
    }

    private long picksOfFirst(ServiceInstance... all) {
        return Stream.generate(() -> balancer.pick(List.of(all), random)).limit(1_000).filter(all[0]::equals).count();
    }

    private void begin(ServiceInstance instance) {
        calls.onStartRequest(new DefaultRequest<>(), new DefaultResponse(instance));
    }

    private void end(ServiceInstance instance, CompletionContext.Status status) {
        calls.onComplete(new CompletionContext<>(status, new DefaultRequest<>(), new DefaultResponse(instance)));
    }
}
