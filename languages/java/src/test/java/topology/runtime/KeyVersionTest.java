// Tests `key_version`: the lookup against a local server, and the comparison of encodings.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import topology.runtime.codec.Contract;
import topology.runtime.codec.Contract.Kind;
import topology.runtime.codec.JsonReader;
import topology.runtime.codec.JsonWriter;
import topology.runtime.codec.SchemaType;
import topology.runtime.codec.Utf8;

class KeyVersionTest {
    private static final Map<String, String> RESPONSES = Map.of(
            "/subjects/old-key/versions", "[1,2]",
            "/subjects/new-key/versions", "[1]",
            "/subjects/old-key/versions/1", "{\"id\":7,\"schemaType\":\"JSON\",\"schema\":\"{}\"}",
            "/subjects/old-key/versions/2", "{\"id\":8,\"schemaType\":\"JSON\",\"schema\":\"false\"}",
            "/subjects/new-key/versions/1", "{\"id\":9,\"schemaType\":\"JSON\",\"schema\":\"{}\"}");

    private static Contract contract(Kind kind, String text) {
        return new Contract(kind, "p.Key", new Contract.Source("", text, List.of()), List.of(), text, List.of(0));
    }

    private static int id(HttpServer server, String name, int version, String overrides) {
        Contract contract = contract(Kind.JSON, "{\"title\": \"Key\"}");
        SchemaType<Long> type = SchemaType.json(contract, JsonReader::readLong, JsonWriter::writeLong);
        Topic<Long, String> topic = new Topic<>(name, Format.of(name + "-key", type), Format.STRING, 2000, version);
        String url = "http://127.0.0.1:" + server.getAddress().getPort();
        Map<String, String> variables = Map.of(
                "TOPOLOGY_BOOTSTRAP_SERVERS", "unused:1",
                "TOPOLOGY_SCHEMA_REGISTRY_URL", url,
                "TOPOLOGY_KEY_VERSIONS", overrides);
        return Connection.of(variables).bind(topic).keySerializer().serialize("", 5L)[4];
    }

    @Test
    void keysGetTheIdOfTheirPinnedVersion() throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", exchange -> {
            String path = exchange.getRequestURI().getPath();
            String body = RESPONSES.getOrDefault(path, "{\"error_code\":40402}");
            exchange.sendResponseHeaders(RESPONSES.containsKey(path) ? 200 : 404, body.length());
            exchange.getResponseBody().write(Utf8.encode(body));
            exchange.close();
        });
        server.start();
        try {
            assertEquals(7, id(server, "old", 1, ""));
            assertEquals(7, id(server, "old", 3, "new=2,old=1"));
            assertEquals(9, id(server, "new", 3, ""));
            Map.of(2, "encodes keys differently", 3, "does not exist").forEach((version, problem) -> {
                Exception error = assertThrows(RegistryException.class, () -> id(server, "old", version, ""));
                assertTrue(error.toString().contains(problem), error.toString());
            });
        } finally {
            server.stop(0);
        }
    }

    private static boolean accepts(Kind kind, String text, String old, String replacement) {
        Registry.Writer registered = new Registry.Writer(kind.name(), text.replace(old, replacement), List.of());
        return KeyEncoding.isIdentical(contract(kind, text), registered);
    }

    @Test
    void onlyEditsThatKeepTheBytesAreAccepted() {
        String proto = "package p; message Key { Kind kind = 1; } enum Kind { A = 0; B = 1; }";
        assertTrue(accepts(Kind.PROTOBUF, proto, "Kind kind = 1", ".p.Kind kind = 1 [deprecated = true]"));
        assertFalse(accepts(Kind.PROTOBUF, proto, "message", "message Other {} message"));
        assertFalse(accepts(Kind.PROTOBUF, proto, "B = 1", "B = 2"));
        String avro = "{\"type\": \"string\"}";
        assertTrue(accepts(Kind.AVRO, avro, "}", ", \"avro.java.string\": \"String\"}"));
        assertFalse(accepts(Kind.AVRO, avro, "string", "long"));
    }
}
