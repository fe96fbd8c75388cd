// Tests the variables, and the registry client against a local server.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.apache.kafka.common.header.Headers;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import topology.runtime.codec.Contract;
import topology.runtime.codec.EncodeException;
import topology.runtime.codec.JsonReader;
import topology.runtime.codec.JsonWriter;
import topology.runtime.codec.SchemaType;
import topology.runtime.codec.Utf8;

class ConnectionTest {
    @Test
    void aSettingMayBeAZeroDuration() {
        assertEquals(Duration.ZERO, SettingsReader.read(Map.of(), in -> in.readDuration("pause", "0s")));
    }

    private static final Contract CONTRACT = new Contract(
            Contract.Kind.JSON, "Count", new Contract.Source("", "{}", List.of()), List.of(), "", List.of());
    private static final Topic<Void, Long> COUNTS = new Topic<>(
            "counts",
            Format.NOTHING,
            Format.of("counts-value", SchemaType.json(CONTRACT, JsonReader::readLong, JsonWriter::writeLong)),
            2000);

    private static Connection connection(String... pairs) {
        Map<String, String> variables = new HashMap<>(Map.of("TOPOLOGY_BOOTSTRAP_SERVERS", "unused:1"));
        Stream.of(pairs).forEach(pair -> variables.put("TOPOLOGY_" + pair.split("=", 2)[0], pair.split("=", 2)[1]));
        return Connection.of(variables);
    }

    @Test
    void aPlainJsonKeyHasTheBytesOfKafkaConnect() {
        Format<String> json =
                Format.plainJson(SchemaType.json(CONTRACT, JsonReader::readString, JsonWriter::writeString));
        Topic<String, String> topic = new Topic<>("notes", json, json, 2000);
        byte[] key = connection().bind(topic).keySerializer().serialize("", "ü\037😀\\u00ff\n");
        assertEquals("\"ü\\u001F\\uD83D\\uDE00\\\\u00ff\\n\"", Utf8.decode(key, 0, key.length));
    }

    @Test
    void reportsAllProblemsAtOnceWithoutSecrets() {
        String[] pairs = {
            "LOGS=info",
            "KAFKA_ACKS=1",
            "KAFKA_QUEUED_MIN_MESSAGES=hush",
            "STUCK_AFTER=5",
            "ON_GAP=no",
            "PREFIX=a",
            "REJOIN_WITHIN=1s",
            "SCHEMA_REGISTRY_URL=me:hush@host",
            "SSL_CERT_FILE=a",
            "HTTP_LISTEN=80",
            "LOG=loud"
        };
        String message =
                assertThrows(ServiceException.class, () -> connection(pairs)).getMessage();
        Stream.of(pairs).forEach(pair -> assertTrue(message.contains("TOPOLOGY_" + pair.split("=")[0]), message));
        assertFalse(message.contains("hush"), message);
        connection("STATE_DIR=a", "ENV=b", "VENV=c", "SETTING_LOG=d", "STUCK_AFTER=1m 30 seconds");
    }

    @Test
    void clientsHaveSafeDefaultsAndOnlyTheirOwnOverrides() {
        Connection connection = connection(
                "KAFKA_PREFIX=eu.",
                "KAFKA_LINGER_MS=50",
                "SECURITY_PROTOCOL=SASL_SSL",
                "SASL_MECHANISM=plain",
                "SASL_USERNAME=me",
                "SASL_PASSWORD=a\"b");
        Map<String, Object> consumer = connection.consumerProperties("g");
        assertEquals(
                List.of("eu.g", "read_committed"),
                Stream.of("group.id", "isolation.level").map(consumer::get).toList());
        assertNull(consumer.get("linger.ms"));
        assertEquals("50", connection.producerProperties().get("linger.ms"));
        assertTrue(consumer.get("sasl.jaas.config").toString().contains("password=\"a\\\"b\""));
    }

    @Test
    void aProducerObeysItsTopics() {
        Connection connection = Connection.of(Map.of("TOPOLOGY_BOOTSTRAP_SERVERS", "b:9092"));
        Topic<String, String> plain = new Topic<>("plain", Format.STRING, Format.STRING, 1000);
        Topic<String, String> crc32 = plain.withCrc32Partitioner().withCompression("gzip");
        assertEquals("lz4", connection.producerProperties(plain).get("compression.type"));
        assertEquals("gzip", connection.producerProperties(crc32).get("compression.type"));
        assertEquals("none", connection.producerProperties(plain, crc32).get("compression.type"));
        assertNull(connection.producerProperties(plain).get("partitioner.class"));
        assertEquals(
                Crc32Partitioner.class, connection.producerProperties(crc32).get("partitioner.class"));
    }

    @Test
    void readsSettingsFromVariablesFilesAndDefaults(@TempDir Path folder) throws IOException {
        String file = Files.writeString(folder.resolve("key"), "hush\r\n").toString();
        Map<String, String> variables = Map.of("TOPOLOGY_SETTING_RATE", "1d", "TOPOLOGY_SETTING_KEY_FILE", file);
        assertEquals(new Secret("hush"), SettingsReader.read(variables, in -> in.readSecret("key", null)));
        assertEquals(Duration.ofSeconds(90), SettingsReader.read(variables, in -> in.readDuration("pause", "1.5m")));
        assertThrows(ServiceException.class, () -> SettingsReader.read(variables, in -> in.readDouble("rate", "1")));
        assertThrows(ServiceException.class, () -> SettingsReader.read(variables, in -> in.readLong("other", null)));
    }

    @Test
    void choosesProxiesAsCurlDoes() {
        Variables variables =
                new Variables(Map.of("https_proxy", "proxy.test:3128", "NO_PROXY", ".own.test, 10.0.0.0/8"));
        Http http = new Http(variables, new Tls(variables, "TOPOLOGY_"));
        assertEquals(
                "proxy.test", http.proxyFor(URI.create("https://unknown.test")).getHost());
        Stream.of("https://a.own.test:1", "https://10.1.2.3", "https://[::1]", "http://unknown.test")
                .forEach(url -> assertNull(http.proxyFor(URI.create(url)), url));
    }

    @Test
    void theUpperCaseProxyVariableIsTheLastChoice() {
        assertEquals("http://upper.test:1", proxy("http://a.test", "https_proxy"));
        assertEquals("http://other.test:1", proxy("http://a.test", "http_proxy"));
        assertEquals("http://other.test:1", proxy("http://a.test", "ALL_PROXY"));
        assertEquals("direct", proxy("http://a.test", "REQUEST_METHOD"));
        assertEquals("direct", proxy("http://127.0.0.1", "https_proxy"));
        assertEquals("direct", proxy("https://a.test", "http_proxy"));
    }

    private static String proxy(String url, String otherVariable) {
        Variables variables = new Variables(Map.of("HTTP_PROXY", "upper.test:1", otherVariable, "other.test:1"));
        URI proxy = new Http(variables, new Tls(variables, "TOPOLOGY_")).proxyFor(URI.create(url));
        return proxy == null ? "direct" : proxy.toString();
    }

    @Test
    void aDeserializerWaitsForTheRegistryAndASerializerNeverRegisters() throws IOException {
        Deque<String> responses = new ArrayDeque<>(List.of(
                "503 {}",
                "200 {\"schemaType\":\"JSON\",\"schema\":\"{}\"}",
                "404 {\"error_code\":40401}",
                "200 {\"id\":3}",
                "200 {\"schemaType\":\"JSON\",\"schema\":\"{}\"}"));
        List<String> requests = new CopyOnWriteArrayList<>();
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", exchange -> {
            requests.add(exchange.getRequestURI() + " "
                    + exchange.getRequestHeaders().getFirst("Authorization"));
            String[] response = responses.remove().split(" ", 2);
            exchange.sendResponseHeaders(Integer.parseInt(response[0]), response[1].length());
            exchange.getResponseBody().write(Utf8.encode(response[1]));
            exchange.close();
        });
        server.start();
        try {
            String url = "SCHEMA_REGISTRY_URL=http://127.0.0.1:"
                    + server.getAddress().getPort() + "/?a=b";
            TopicBinding<Void, Long> counts = connection(url, "SCHEMA_REGISTRY_OAUTH_TOKEN=t", "KAFKA_PREFIX=eu.")
                    .bind(COUNTS);
            assertEquals(5, counts.valueDeserializer().deserialize("", new byte[] {0, 0, 0, 0, 7, '5'}));
            String message = assertThrows(RegistryException.class, () -> counts.encodeValue(5L))
                    .getMessage();
            assertTrue(message.contains("topology apply"), message);
            assertArrayEquals(
                    new byte[] {0, 0, 0, 0, 3, '5'}, counts.valueSerializer().serialize("", 5L));
            assertThrows(EncodeException.class, () -> counts.encodeValue(null));
            assertEquals(
                    List.of("/schemas/ids/7?subject=eu.counts-value Bearer t", "/subjects/eu.counts-value Bearer t"),
                    requests.stream().distinct().toList());

            Headers headers = new RecordHeaders().add(IdHeader.VALUE, Arrays.copyOf(new byte[] {1, 10}, 17));
            assertEquals(6, counts.valueDeserializer().deserialize("", headers, new byte[] {'6'}));
            assertTrue(requests.contains("/schemas/guids/0a000000-0000-0000-0000-000000000000 Bearer t"));
            // A header that was copied from another record does not hide the prefix.
            assertEquals(5, counts.valueDeserializer().deserialize("", headers, new byte[] {0, 0, 0, 0, 7, '5'}));
        } finally {
            server.stop(0);
        }
    }
}
