package tidings.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.File;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The starter changes no request to a plain address. The guide's client sends the same requests by name. */
class PlainCallsTest {
    @Test
    void theResultsAreEqualWithAndWithoutTheStarter(@TempDir Path folder) throws Exception {
        Path without = folder.resolve("without");
        Path with = folder.resolve("with");
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/", PlainCallsTest::echo);
        server.start();
        String address = "127.0.0.1:" + server.getAddress().getPort();
        String plain = "http://" + address;
        Agent agent = new Agent();
        Process other = startWithoutStarter(folder.resolve("log"), without.toString(), plain, plain, agent.address);
        try {
            agent.start();
            agent.command("register", "echo", address);
            PlainCaller.main(with.toString(), plain, "http://echo", agent.address);
            assertThat(other.waitFor(120, TimeUnit.SECONDS)).isTrue();
            assertThat(other.exitValue()).as(Files.readString(folder.resolve("log"))).isZero();
        } finally {
            other.destroyForcibly();
            agent.kill();
            server.stop(0);
        }
        assertThat(with).hasSameTextualContentAs(without).content().contains("200 OK PATCH");
    }

    @Test
    void theTestedClientIsThatOfTheGuide() throws IOException {
        String guide = Files.readString(Path.of("../../../docs/interfaces/java.md"));
        String block = guide.split("```java")[1].split("```")[0];
        assertThat(Path.of("../src/test/java/tidings/spring/PlainCaller.java")).content()
                .containsIgnoringWhitespaces(block);
    }

    /** The class path also lacks Spring's balancer, which the starter brings. */
    private static Process startWithoutStarter(Path log, String... arguments) throws IOException {
        String classes = Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
                .filter(entry -> !Path.of(entry).endsWith("classes") && !entry.contains("spring-cloud-loadbalancer"))
                .collect(Collectors.joining(File.pathSeparator));
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        var builder = new ProcessBuilder(java, "-XX:TieredStopAtLevel=1", "-cp", classes, PlainCaller.class.getName());
        Stream.of(arguments).forEach(builder.command()::add);
        return builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
    }

    /** Answers with the whole request, and with the status that the path begins with. */
    private static void echo(HttpExchange exchange) throws IOException {
        try (exchange) {
            String method = exchange.getRequestMethod();
            String request = method + " " + exchange.getRequestURI() + " " + new TreeMap<>(exchange.getRequestHeaders())
                    + " " + new String(exchange.getRequestBody().readAllBytes());
            int status = Integer.parseInt(exchange.getRequestURI().getPath().substring(1, 4));
            exchange.getResponseHeaders().set("Location", "/200");
            // On a reused connection, each response of this server waits 40 ms for a delayed ACK.
            exchange.getResponseHeaders().set("Connection", "close");
            exchange.sendResponseHeaders(status, method.equals("HEAD") ? -1 : 0);
            if (!method.equals("HEAD")) {
                exchange.getResponseBody().write(request.getBytes());
            }
        }
    }
}
