package tidings.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.springframework.web.client.RestClient;

/** A real agent on loopback, alone in its cluster. */
final class Agent {
    final String address = "127.0.0.1:" + freePort();
    private Process process;

    static int freePort() {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return socket.getLocalPort();
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    static void eventually(Callable<Boolean> condition) {
        await().atMost(Duration.ofSeconds(60)).ignoreExceptions().until(condition);
    }

    void start() throws IOException {
        launch("node", "--output", "jsonl", "--control", "stdin", "--exit-on-eof", "--no-data-dir");
    }

    void startWithTokens(Path tokens) throws IOException {
        launch("node", "--control", "stdin", "--exit-on-eof", "--no-data-dir", "--http-tokens", tokens.toString());
    }

    /** Starts `tidings run`, and returns the variables that its program gets, as arguments for Spring. */
    String[] run(String service) throws IOException {
        launch("run", service, "--", "sh", "-c", "env | grep ^TIDINGS_; echo; read line");
        Stream<String> variables = process.inputReader().lines().takeWhile(line -> !line.isEmpty());
        return variables.map(variable -> "--" + variable).toArray(String[]::new);
    }

    void kill() {
        if (process != null) {
            process.destroyForcibly().onExit().join();
        }
    }

    void command(String... words) throws IOException {
        ProcessBuilder builder = tidings(words);
        builder.command().addAll(List.of("--api", address));
        assertThat(builder.start().onExit().join().exitValue()).isZero();
    }

    String get(String path) {
        return RestClient.create().get().uri("http://" + address + path).retrieve().body(String.class);
    }

    /** The status of the only instance, or "none". */
    Object status() {
        List<?> all = (List<?>) MemberClient.json(get("/v2/instances?namespace=*")).get("instances");
        return all.isEmpty() ? "none" : MemberClient.field(all.get(0), "record", "status", "state");
    }

    void waitFor(String status) {
        eventually(() -> status().equals(status));
    }

    private void launch(String command, String... more) throws IOException {
        var builder = tidings(command, "--name=a", "--cluster=spring", "--bind=127.0.0.1:0", "--http", address);
        builder.command().addAll(List.of(more));
        // Most instances of the tests are placeholders.
        builder.environment().put("TIDINGS_DEFAULT_CHECK", "false");
        process = builder.start();
        eventually(() -> get("/readyz").startsWith("ready"));
    }

    private static ProcessBuilder tidings(String... words) {
        ProcessBuilder builder = new ProcessBuilder(words).redirectError(ProcessBuilder.Redirect.DISCARD);
        builder.command().add(0, System.getenv("TIDINGS"));
        builder.environment().keySet().removeIf(name -> name.startsWith("TIDINGS"));
        return builder;
    }
}
