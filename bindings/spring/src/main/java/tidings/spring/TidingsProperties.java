package tidings.spring;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.util.StringUtils;

/** The settings of the starter. docs/interfaces/java.md describes them. */
@ConfigurationProperties("tidings")
record TidingsProperties(
        @DefaultValue("127.0.0.1:8500") String httpAddr,
        @DefaultValue("") String httpToken,
        String httpTokenFile,
        String namespace,
        @DefaultValue("true") boolean register,
        @DefaultValue("readiness") ActuatorHealth.Source health,
        @DefaultValue Instance instance) {

    boolean describesInstance() {
        Instance unset = new Instance(null, null, null, null, null, null, instance.drainDelay());
        return StringUtils.hasText(namespace) || !instance.equals(unset);
    }

    /** Empty if there is none. The file is read each time, so that the token can be replaced. */
    String agentToken() throws TokenException {
        String token = (StringUtils.hasText(httpTokenFile) ? readTokenFile() : httpToken).strip();
        if (!token.matches("[!-~]*")) {
            throw new TokenException("tidings.http-token, or its file, must hold only the token, in ASCII");
        }
        return token;
    }

    private String readTokenFile() throws TokenException {
        try {
            return Files.readString(Path.of(httpTokenFile.strip())).replace("\uFEFF", "");
        } catch (IOException error) {
            throw new TokenException("tidings.http-token-file must be a readable file in UTF-8: " + error);
        }
    }

    /** The token cannot be used, so no request was sent. */
    static final class TokenException extends IOException {
        private static final long serialVersionUID = 1;

        TokenException(String message) {
            super(message);
        }
    }

    /** Spring also binds variables such as TIDINGS_TAGS, which are a member's. So these have a prefix of their own. */
    record Instance(
            String host,
            Integer port,
            Integer weight,
            String version,
            List<String> tags,
            Map<String, String> meta,
            @DefaultValue("1500ms") Duration drainDelay) {}
}
