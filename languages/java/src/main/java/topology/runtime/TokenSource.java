// Gets bearer tokens from a variable, a file, a command or an identity provider, and caches them.

package topology.runtime;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerToken;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import topology.runtime.codec.Json;
import topology.runtime.codec.JsonWriter;

final class TokenSource {
    private static final Logger LOG = LoggerFactory.getLogger(TokenSource.class);
    private static final List<String> SOURCES = List.of("TOKEN", "TOKEN_FILE", "TOKEN_COMMAND", "TOKEN_ENDPOINT");
    /** The assumed lifetime of a token without one. It is replaced after half of that time. */
    private static final Duration UNKNOWN_LIFETIME = Duration.ofMinutes(2);

    private static final int COMMAND_SECONDS = 10;
    private static final int MAX_BYTES = 512 << 10;

    /** A token, with its times in milliseconds since 1970. */
    record Token(String value, String principalName, Long startTimeMs, long lifetimeMs) implements OAuthBearerToken {
        @Override
        public Set<String> scope() {
            return Set.of();
        }

        @Override
        public String toString() {
            return "a token of " + principalName;
        }
    }

    private interface Fetch {
        Token get() throws IOException;
    }

    private final Fetch fetch;
    private final boolean isFile;
    private @Nullable Token token;
    private long refreshAt;

    private TokenSource(Fetch fetch, boolean isFile) {
        this.fetch = fetch;
        this.isFile = isFile;
    }

    /** Returns null if the variables with this prefix name no source. */
    static @Nullable TokenSource read(Variables variables, String server, Tls tls) {
        String prefix = server + "OAUTH_";
        Stream.of("COMMAND_DIR", "CLIENT_ID", "CLIENT_SECRET", "SCOPE", "AUDIENCE")
                .forEach(it -> variables.take(prefix + it));
        List<String> set = SOURCES.stream()
                .filter(name -> variables.take(prefix + name) != null)
                .toList();
        if (set.isEmpty()) {
            return null;
        }
        if (set.size() > 1) {
            variables.problem(prefix + set.get(1), prefix + set.get(0) + " is set too; set one token source");
        }
        String value = variables.take(prefix + set.get(0), "");
        return new TokenSource(
                switch (set.get(0)) {
                    case "TOKEN" -> () -> parse(value, System.currentTimeMillis(), true);
                    case "TOKEN_FILE" -> () -> readFile(Path.of(value));
                    case "TOKEN_COMMAND" -> command(variables, prefix, value);
                    default -> endpoint(variables, prefix, new Http(variables, tls.withoutCertificate()));
                },
                set.get(0).equals("TOKEN_FILE"));
    }

    /** A valid token. A failure of the source has no effect until the previous token expires. */
    synchronized Token current() throws IOException {
        long now = System.currentTimeMillis();
        if (token == null || now >= refreshAt) {
            try {
                token = fetch.get();
                refreshAt = isFile ? now : now + (token.lifetimeMs() - now) / 2;
            } catch (IOException e) {
                if (token == null || now >= token.lifetimeMs()) {
                    throw new IOException("cannot get a token", e);
                }
                LOG.warn("cannot refresh the token: {}", Failure.describe(e));
            }
        }
        return token;
    }

    private static Token readFile(Path file) throws IOException {
        return parse(Files.readString(file), Files.getLastModifiedTime(file).toMillis(), true);
    }

    private static Fetch command(Variables variables, String prefix, String json) {
        List<String> words = new ArrayList<>();
        JsonNode array = Json.parseOrMissing(json);
        array.forEach(word -> words.add(word.textValue()));
        if (!array.isArray() || words.isEmpty() || words.contains(null)) {
            variables.problem(prefix + "TOKEN_COMMAND", "expected a JSON array of a program and its arguments");
        }
        Path directory = Path.of(variables.take(prefix + "COMMAND_DIR", ".")).toAbsolutePath();
        return () -> {
            List<String> command = new ArrayList<>(words);
            command.set(
                    0,
                    words.get(0).contains("/") ? directory.resolve(words.get(0)).toString() : words.get(0));
            Process process = new ProcessBuilder(command)
                    .directory(directory.toFile())
                    .redirectError(ProcessBuilder.Redirect.INHERIT)
                    .start();
            try {
                process.getOutputStream().close();
                FutureTask<byte[]> output =
                        new FutureTask<>(() -> process.getInputStream().readNBytes(MAX_BYTES));
                Threads.start("token-command", output);
                if (!process.waitFor(COMMAND_SECONDS, TimeUnit.SECONDS) || process.exitValue() != 0) {
                    throw new IOException("the command `" + words.get(0) + "` failed, or did not finish within 10 s");
                }
                String text = new String(output.get(1, TimeUnit.SECONDS), StandardCharsets.UTF_8);
                return parse(text, System.currentTimeMillis(), true);
            } catch (InterruptedException e) {
                throw new InterruptException(e);
            } catch (ExecutionException | java.util.concurrent.TimeoutException e) {
                throw new IOException("cannot read the output of the command `" + words.get(0) + "`", e);
            } finally {
                process.destroyForcibly();
            }
        };
    }

    /** The client credentials grant of OAuth 2.0. */
    private static Fetch endpoint(Variables variables, String prefix, Http http) {
        String variable = prefix + "TOKEN_ENDPOINT";
        URI uri = Http.parse(variables.take(variable, ""));
        if (uri == null || Http.login(uri) != null) {
            variables.problem(variable, "expected an https:// URL without a user name");
        }
        String id = variables.require(prefix + "CLIENT_ID", variable);
        String secret = variables.require(prefix + "CLIENT_SECRET", variable);
        String login = Http.basic(Http.encode(id) + ":" + Http.encode(secret));
        StringBuilder form = new StringBuilder("grant_type=client_credentials");
        for (String field : List.of("scope", "audience")) {
            String value = variables.take(prefix + field.toUpperCase(Locale.ROOT));
            form.append(value == null ? "" : "&" + field + "=" + Http.encode(value));
        }
        Map<String, String> headers = Map.of(
                "Authorization",
                login,
                "Accept",
                "application/json",
                "Content-Type",
                "application/x-www-form-urlencoded");
        return () -> {
            Http.Response response = http.send(uri, headers, form.toString());
            JsonNode body = response.body();
            if (response.status() / 100 != 2 || !body.isObject()) {
                String reason = (body.path("error").asText() + " "
                                + body.path("error_description").asText())
                        .strip();
                throw new IOException(uri.getHost() + " responded to client `" + id + "` with status "
                        + response.status() + ": " + Http.redact(reason, login).replace(secret, "***"));
            }
            return parse(JsonWriter.toText(body), System.currentTimeMillis(), false);
        };
    }

    /** Parses a bare token or a token response. One that may have been stored also ends at its claim {@code exp}. */
    private static Token parse(String written, long issued, boolean mayBeStored) throws IOException {
        String text = written.replace("\uFEFF", "").strip();
        JsonNode response = text.startsWith("{") ? Json.parseOrMissing(text) : MissingNode.getInstance();
        String value = text.startsWith("{") ? response.path("access_token").asText() : text;
        String[] parts = value.split("\\.", -1);
        if (!value.matches("\\p{Graph}+") || segment(parts, 0).has("alg") && parts.length < 3) {
            throw new IOException("expected one complete token, or JSON with `access_token`");
        }
        JsonNode claims = segment(parts, 1);
        long now = System.currentTimeMillis();
        long expires = claims.has("exp") ? millis(claims.get("exp")) : Long.MAX_VALUE;
        long lifetime = millis(response.path("expires_in"));
        if (lifetime > 0) {
            expires = mayBeStored ? Math.min(expires, issued + lifetime) : issued + lifetime;
        }
        if (expires <= now) {
            throw new IOException("the token expired at " + Instant.ofEpochMilli(expires));
        }
        long end = expires == Long.MAX_VALUE ? now + UNKNOWN_LIFETIME.toMillis() : expires;
        return new Token(value, claims.path("sub").asText("topology"), now, end);
    }

    private static long millis(JsonNode seconds) {
        return (long) (Math.min(seconds.asDouble(), 1e10) * 1000);
    }

    private static JsonNode segment(String[] parts, int index) {
        try {
            byte[] json = Base64.getUrlDecoder().decode(index < parts.length ? parts[index] : "");
            return Json.parseOrMissing(new String(json, StandardCharsets.UTF_8));
        } catch (IllegalArgumentException e) {
            return MissingNode.getInstance();
        }
    }
}
