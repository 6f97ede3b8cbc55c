package tidings.spring;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpTimeoutException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.UnaryOperator;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManager;
import org.springframework.boot.json.JsonParser;
import org.springframework.boot.json.JsonParserFactory;
import org.springframework.boot.json.JsonWriter;
import org.springframework.core.env.Environment;
import org.springframework.util.StringUtils;

/** Requests to /v2 of the member of `tidings run`, or else of the machine's agent. */
final class MemberClient {
    static final Duration TIMEOUT = Duration.ofSeconds(5);
    private static final JsonParser JSON = JsonParserFactory.getJsonParser();

    private final HttpClient http;
    private final URI address;
    private final TidingsProperties settings;
    private final String tokenOfRun;
    private final boolean isUnderRun;

    MemberClient(TidingsProperties settings, Environment environment) throws IOException {
        this(settings, environment, UnaryOperator.identity());
    }

    /** With `adapt`, a test gives the client the behaviour of another version of Java. */
    MemberClient(TidingsProperties settings, Environment environment, UnaryOperator<HttpClient> adapt)
            throws IOException {
        this.settings = settings;
        String ofRun = environment.getProperty("TIDINGS_MEMBER_URL");
        isUnderRun = StringUtils.hasText(ofRun);
        address = parseAddress(isUnderRun ? ofRun : settings.httpAddr().strip());
        tokenOfRun = environment.getProperty("TIDINGS_INSTANCE_TOKEN", "");
        http = adapt.apply(HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .proxy(HttpClient.Builder.NO_PROXY)
                .sslContext(tlsFor(address))
                .executor(Executors.newCachedThreadPool(work -> Threads.daemon("http", work)))
                .build());
        // A token that cannot be read stops the start.
        token();
    }

    /** An answer with another status than 200. */
    static final class StatusException extends IOException {
        private static final long serialVersionUID = 1;
        final int status;

        StatusException(int status, String body) {
            super("status " + status + ", " + StringUtils.truncate(body.strip(), 500));
            this.status = status;
        }
    }

    boolean isUnderRun() {
        return isUnderRun;
    }

    HttpResponse<String> get(String path, Duration timeout) throws IOException {
        return send("GET", path, null, timeout, HttpResponse.BodyHandlers.ofString());
    }

    void write(String method, String path, Map<String, ?> body, Duration timeout) throws IOException {
        json(send(method, path, body, timeout, HttpResponse.BodyHandlers.ofString()));
    }

    /** From Java 26 on, the timeout of a request also ends its body. So only the wait for the headers has one. */
    InputStream openStream(String path, Map<String, ?> body) throws IOException {
        var sending = http.sendAsync(request("POST", path, body).build(), HttpResponse.BodyHandlers.ofInputStream());
        var response = waitFor(sending);
        if (response.statusCode() == 200) {
            return response.body();
        }
        try (InputStream error = response.body()) {
            throw new StatusException(response.statusCode(), new String(error.readAllBytes(), StandardCharsets.UTF_8));
        }
    }

    /** What has gone wrong, and what the user can do. */
    String explain(Exception error) {
        if (error instanceof StatusException answer) {
            String remedy = "; check tidings.http-token or .http-token-file; the scope register is enough";
            return address + " answers with " + answer.getMessage() + (answer.status == 401 ? remedy : "");
        }
        if (error instanceof TidingsProperties.TokenException) {
            return error.getMessage();
        }
        if (error instanceof SSLException) {
            return "TLS to " + address + " fails (" + error + "); the JVM must trust the agent's certificate";
        }
        String remedy = isUnderRun ? "" : "; start an agent, such as `tidings dev`, or set tidings.http-addr";
        return "no member answers at " + address + " (" + error + ")" + remedy;
    }

    /** Whether the same request would fail again. */
    static boolean isRefusal(Exception error) {
        return error instanceof StatusException answer && answer.status < 500;
    }

    static Map<String, Object> json(HttpResponse<String> response) throws IOException {
        if (response.statusCode() != 200) {
            throw new StatusException(response.statusCode(), response.body());
        }
        return json(response.body());
    }

    static Map<String, Object> json(String text) {
        return JSON.parseMap(text);
    }

    /** The value at this path of keys; null if there is none. */
    static Object field(Object json, String... keys) {
        Object value = json;
        for (String key : keys) {
            value = value instanceof Map<?, ?> object ? object.get(key) : null;
        }
        return value;
    }

    static String escape(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }

    private <T> HttpResponse<T> send(
            String method, String path, Map<String, ?> body, Duration timeout, HttpResponse.BodyHandler<T> reader)
            throws IOException {
        try {
            return http.send(request(method, path, body).timeout(timeout).build(), reader);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IOException(interrupted);
        }
    }

    private static <T> T waitFor(Future<T> response) throws IOException {
        try {
            return response.get(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException error) {
            throw error.getCause() instanceof IOException cause ? cause : new IOException(error.getCause());
        } catch (TimeoutException error) {
            response.cancel(true);
            throw new HttpTimeoutException("request timed out");
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IOException(interrupted);
        }
    }

    private HttpRequest.Builder request(String method, String path, Map<String, ?> body) throws IOException {
        String text = body == null ? "" : JsonWriter.standard().writeToString(body);
        HttpRequest.Builder request =
                HttpRequest.newBuilder(address.resolve(path)).method(method, HttpRequest.BodyPublishers.ofString(text));
        String token = token();
        return token.isEmpty() ? request : request.header("Authorization", "Bearer " + token);
    }

    private String token() throws IOException {
        return isUnderRun ? tokenOfRun : settings.agentToken();
    }

    /** The JVM reads javax.net.ssl.* once, for its default context. The application may not have set them yet. */
    private static SSLContext tlsFor(URI address) throws IOException {
        try {
            if (address.getScheme().equals("https")) {
                return SSLContext.getDefault();
            }
            SSLContext unused = SSLContext.getInstance("TLS");
            unused.init(null, new TrustManager[0], null);
            return unused;
        } catch (GeneralSecurityException error) {
            throw new IOException(error);
        }
    }

    private static URI parseAddress(String text) {
        if (!text.matches("(https?://)?([A-Za-z0-9.-]+|\\[[0-9A-Fa-f:.]+]):[0-9]{1,5}/?")) {
            throw new IllegalArgumentException(
                    "tidings.http-addr must be HOST:PORT or https://HOST:PORT, not \"" + text + "\"");
        }
        return URI.create(text.contains("://") ? text : "http://" + text);
    }
}
