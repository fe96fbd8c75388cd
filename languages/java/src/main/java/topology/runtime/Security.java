// Translates the variables of logins and certificates into the properties and plug-ins of Kafka's clients.

package topology.runtime;

import java.io.IOException;
import java.security.KeyStore;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.UnsupportedCallbackException;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.auth.SaslExtensions;
import org.apache.kafka.common.security.auth.SaslExtensionsCallback;
import org.apache.kafka.common.security.auth.SslEngineFactory;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerTokenCallback;
import org.jspecify.annotations.Nullable;

/** The plug-ins that Kafka's clients create by reflection. Applications do not use this class. */
public final class Security {
    private static final String PROTOCOL = "TOPOLOGY_SECURITY_PROTOCOL";
    private static final String MECHANISM = "TOPOLOGY_SASL_MECHANISM";
    private static final String MODULES = "org.apache.kafka.common.security.";
    private static final String MSK = "software.amazon.msk.auth.iam.";
    /** The properties through which the plug-ins receive their sources. */
    private static final String TLS = "topology.tls";

    private static final String TOKENS = "topology.tokens";
    private static final String EXTENSIONS = "topology.extensions";

    private Security() {}

    /** The properties of the connection. {@code overrides} are those of {@code TOPOLOGY_KAFKA_*}. */
    static Map<String, Object> properties(Variables variables, Map<String, String> overrides) {
        String protocol = variables.oneOf(PROTOCOL, "plaintext", "ssl", "sasl_plaintext", "sasl_ssl");
        Map<String, Object> properties = new HashMap<>(Map.of("security.protocol", protocol.toUpperCase(Locale.ROOT)));
        Tls tls = new Tls(variables, "TOPOLOGY_");
        if (protocol.endsWith("ssl") && tls.isConfigured()) {
            properties.putAll(Map.of("ssl.engine.factory.class", Engines.class, TLS, tls));
            if (overrides.keySet().stream().anyMatch(name -> name.matches("ssl\\.(keystore|truststore).*"))) {
                variables.problem(
                        "TOPOLOGY_KAFKA_SSL_*", "a key store or trust store cannot be set with TOPOLOGY_SSL_*");
            }
        } else if (tls.hasCertificate()) {
            variables.problem(PROTOCOL, "a client certificate is sent only with ssl or sasl_ssl");
        }
        String mechanism =
                variables.take(MECHANISM, "").toUpperCase(Locale.ROOT).replace("AWS-MSK-IAM", "AWS_MSK_IAM");
        Stream.of("SASL_USERNAME", "SASL_PASSWORD", "AWS_REGION").forEach(name -> variables.take("TOPOLOGY_" + name));
        Map<String, String> extensions = variables.pairs("TOPOLOGY_SASL_EXTENSIONS");
        TokenSource tokens = TokenSource.read(variables, "TOPOLOGY_", tls);
        if (tokens != null && !(protocol.startsWith("sasl") && mechanism.equals("OAUTHBEARER"))) {
            variables.problem(MECHANISM, "tokens are sent only with OAUTHBEARER, and with sasl_ssl or sasl_plaintext");
        } else if (tokens != null) {
            properties.putAll(Map.of("sasl.login.callback.handler.class", Logins.class, TOKENS, tokens));
            properties.put(EXTENSIONS, new SaslExtensions(extensions));
            // Replace a token after half of its lifetime, however short that is.
            properties.put("sasl.login.refresh.window.factor", "0.5");
            properties.put("sasl.login.refresh.min.period.seconds", "0");
            properties.put("sasl.login.refresh.buffer.seconds", "0");
            // Clients with equal JAAS entries share one login, so the entry identifies the source.
            String module = MODULES + "oauthbearer.OAuthBearerLoginModule";
            properties.put(
                    "sasl.jaas.config",
                    jaas(module, Map.of("source", UUID.randomUUID().toString())));
        } else if (protocol.startsWith("sasl") && !overrides.containsKey("sasl.jaas.config")) {
            addLogin(properties, variables, mechanism);
        }
        if (!mechanism.isEmpty()) {
            properties.put("sasl.mechanism", mechanism);
        }
        return properties;
    }

    private static void addLogin(Map<String, Object> properties, Variables variables, String mechanism) {
        switch (mechanism) {
            case "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512" ->
                properties.put(
                        "sasl.jaas.config",
                        jaas(
                                MODULES
                                        + (mechanism.equals("PLAIN")
                                                ? "plain.PlainLoginModule"
                                                : "scram.ScramLoginModule"),
                                Map.of(
                                        "username",
                                        variables.require("TOPOLOGY_SASL_USERNAME", MECHANISM),
                                        "password",
                                        variables.require("TOPOLOGY_SASL_PASSWORD", MECHANISM))));
            case "AWS_MSK_IAM" -> {
                String region = variables.require("TOPOLOGY_AWS_REGION", MECHANISM);
                // The library takes the region from the broker's name, and otherwise from this property.
                System.getProperties().putIfAbsent("aws.region", region);
                // MSK refuses a re-authentication under another session name, and the default one has a timestamp.
                if (System.getenv("AWS_ROLE_SESSION_NAME") == null) {
                    System.getProperties().putIfAbsent("aws.roleSessionName", "topology");
                }
                properties.put("sasl.jaas.config", jaas(MSK + "IAMLoginModule", Map.of()));
                properties.put("sasl.client.callback.handler.class", MSK + "IAMClientCallbackHandler");
                if (Security.class.getResource("/" + MSK.replace('.', '/') + "IAMLoginModule.class") == null) {
                    variables.problem(MECHANISM, "add software.amazon.msk:aws-msk-iam-auth to the service's pom.xml");
                }
            }
            case "OAUTHBEARER" ->
                variables.problem(
                        MECHANISM,
                        "`OAUTHBEARER` needs TOPOLOGY_OAUTH_TOKEN_ENDPOINT, _TOKEN_FILE, _TOKEN_COMMAND or _TOKEN");
            default ->
                variables.problem(
                        MECHANISM,
                        "expected OAUTHBEARER, AWS_MSK_IAM, PLAIN, SCRAM-SHA-256 or "
                                + "SCRAM-SHA-512; any other mechanism needs TOPOLOGY_KAFKA_SASL_JAAS_CONFIG");
        }
    }

    private static String jaas(String module, Map<String, String> options) {
        StringBuilder entry = new StringBuilder(module).append(" required");
        options.forEach((name, value) -> entry.append(' ')
                .append(name)
                .append("=\"")
                .append(value.replace("\\", "\\\\")
                        .replace("\"", "\\\"")
                        .replace("\n", "\\n")
                        .replace("\r", "\\r"))
                .append('"'));
        return entry.append(';').toString();
    }

    /** Creates each TLS connection from the current certificate files. */
    public static final class Engines implements SslEngineFactory {
        private Map<String, ?> configs = Map.of();

        /** Creates a factory that is not configured yet. */
        public Engines() {}

        @Override
        public void configure(Map<String, ?> configs) {
            this.configs = configs;
        }

        @Override
        public SSLEngine createClientSslEngine(String host, int port, String endpointIdentification) {
            try {
                SSLEngine engine = ((Tls) configs.get(TLS)).context().createSSLEngine(host, port);
                engine.setUseClientMode(true);
                SSLParameters parameters = engine.getSSLParameters();
                parameters.setEndpointIdentificationAlgorithm(endpointIdentification);
                if (configs.get("ssl.enabled.protocols") instanceof List<?> protocols && !protocols.isEmpty()) {
                    parameters.setProtocols(protocols.toArray(new String[0]));
                }
                if (configs.get("ssl.cipher.suites") instanceof List<?> suites && !suites.isEmpty()) {
                    parameters.setCipherSuites(suites.toArray(new String[0]));
                }
                engine.setSSLParameters(parameters);
                return engine;
            } catch (IOException e) {
                throw new KafkaException(e);
            }
        }

        @Override
        public SSLEngine createServerSslEngine(String host, int port) {
            throw new UnsupportedOperationException("only clients use this factory");
        }

        @Override
        public boolean shouldBeRebuilt(Map<String, Object> nextConfigs) {
            return false;
        }

        @Override
        public Set<String> reconfigurableConfigs() {
            return Set.of();
        }

        @Override
        public @Nullable KeyStore keystore() {
            return null;
        }

        @Override
        public @Nullable KeyStore truststore() {
            return null;
        }

        @Override
        public void close() {}
    }

    /** Passes the current token to each SASL login. */
    public static final class Logins implements AuthenticateCallbackHandler {
        private Map<String, ?> configs = Map.of();

        /** Creates a handler that is not configured yet. */
        public Logins() {}

        @Override
        public void configure(Map<String, ?> configs, String mechanism, List<AppConfigurationEntry> entries) {
            this.configs = configs;
        }

        @Override
        public void handle(Callback[] callbacks) throws UnsupportedCallbackException {
            for (Callback callback : callbacks) {
                if (callback instanceof OAuthBearerTokenCallback login) {
                    try {
                        login.token(((TokenSource) configs.get(TOKENS)).current());
                    } catch (IOException e) {
                        login.error("unavailable", Failure.describe(e), null);
                    }
                } else if (callback instanceof SaslExtensionsCallback extensions) {
                    extensions.extensions((SaslExtensions) configs.get(EXTENSIONS));
                } else {
                    throw new UnsupportedCallbackException(callback);
                }
            }
        }

        @Override
        public void close() {}
    }
}
