// Tests the library of the project `tags`, whose JSON Schemas have defaults and tags.

package topology.runtime;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import codegentestsprojectstags.RelayService;
import codegentestsprojectstags.Topics;
import codegentestsprojectstags.events.json.event.Event;
import codegentestsprojectstags.events.json.event.Placed;
import codegentestsprojectstags.events.json.sample.Payment;
import codegentestsprojectstags.events.json.sample.PaymentCaptured;
import codegentestsprojectstags.events.json.sample.Sample;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import topology.runtime.codec.DecodeException;
import topology.runtime.codec.EncodeException;

public class TagsTest {
    private static final Connection CONNECTION = Connection.of(Map.of("TOPOLOGY_BOOTSTRAP_SERVERS", "unused:9092"));

    /** An application's type for `event.json`. It rejects negative cents, and has a record that the schema lacks. */
    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
    @JsonSubTypes({
        @JsonSubTypes.Type(value = Own.Order.class, name = "placed"),
        @JsonSubTypes.Type(value = Own.Lost.class, name = "lost")
    })
    public sealed interface Own {
        record Order(int cents, @JsonProperty("notify") boolean notifies, String coupon) implements Own {
            public Order {
                if (cents < 0) {
                    throw new IllegalArgumentException("negative cents");
                }
            }
        }

        record Lost() implements Own {}
    }

    public record Bare(String kind, int cents) {}

    @Test
    void aHandlerReceivesAndSendsAJacksonClass() {
        Harness harness = RelayService.harness((message, output) -> output.sendLatest(message.key(), message.value()));
        Own order = new Own.Order(5, false, "undeclared");
        assertEquals(Outcome.DONE, harness.send(Topics.EVENTS, "k", order));
        assertEquals(order, harness.written(Topics.LATEST).get(0).value());
        Map<String, String> errors = Map.of(
                "{\"kind\":\"placed\",\"cents\":-1}", "negative cents",
                "{\"kind\":\"placed\"}", "the property `cents` is missing",
                "{\"kind\":\"lost\"}", "the tag `kind` is `lost`");
        errors.forEach((json, error) -> {
            harness.sendBytes(Topics.EVENTS, new byte[1], json.getBytes(UTF_8));
            String found = harness.deadLetters().get(0).error();
            assertTrue(found.contains(error), found);
        });
        assertEquals(new Own.Order(1, true, null), read(Topics.EVENTS, "{\"kind\":\"placed\",\"cents\":1}"));
        assertFails(EncodeException.class, "does not match the topic's", () -> write(Topics.EVENTS, new Own.Lost()));
    }

    @Test
    void aBareClientBindsAJacksonClass() {
        String json = "{\"kind\":\"placed\",\"cents\":1}";
        Topic<String, Bare> topic = Topics.EVENTS.withValueClass(Bare.class);
        assertEquals(json, write(topic, read(topic, json)));
        assertFails(
                IllegalArgumentException.class,
                "cannot bind class",
                () -> read(Topics.EVENTS.withValueClass(Runnable.class), json));
        assertFails(
                IllegalArgumentException.class,
                "partition",
                () -> CONNECTION.bind(Topics.SAMPLES.withKeyClass(Bare.class)));
    }

    @Test
    void defaultsAndTagsAreReadAsInRust() throws IOException {
        List<String> cases = Files.readAllLines(Path.of(System.getProperty("projects"), "tags/cases.txt"));
        for (String line : cases.subList(1, cases.size())) {
            String[] parts = line.split(" \\| ");
            String given = "{\"" + parts[0] + "\":" + parts[1] + "}";
            if (parts[2].startsWith("!")) {
                assertFails(DecodeException.class, parts[2].substring(1), () -> read(Topics.SAMPLES, given));
            } else {
                String expected = parts[2].equals("=") ? given : "{\"" + parts[0] + "\":" + parts[2] + "}";
                assertEquals(expected, write(Topics.SAMPLES, read(Topics.SAMPLES, given)));
            }
        }
    }

    @Test
    void aNewValueHasItsTagAndItsDefaults() {
        Sample sample = Sample.builder()
                .event(new Event.OfPlaced(Placed.builder().cents(5).build()))
                .payment(new Payment.OfCaptured(PaymentCaptured.builder().build()))
                .build();
        assertEquals(
                "{\"event\":{\"kind\":\"placed\",\"cents\":5,\"notify\":true},\"payment\":{\"type\":\"Captured\"}}",
                write(Topics.SAMPLES, sample));
    }

    private static <V> V read(Topic<?, V> topic, String json) {
        return CONNECTION.bind(topic).valueDeserializer().deserialize(topic.name(), json.getBytes(UTF_8));
    }

    private static <V> String write(Topic<?, V> topic, V value) {
        return new String(CONNECTION.bind(topic).valueSerializer().serialize(topic.name(), value), UTF_8);
    }

    private static void assertFails(Class<? extends Exception> type, String part, Executable call) {
        String message = assertThrows(type, call).getMessage();
        assertTrue(message.contains(part), message);
    }
}
