// Encodes an existing class with Jackson. The generated type must be able to read the JSON too, so that the same
// records are poison, and a missing property does not become null or zero in silence.

package topology.runtime.codec;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.exc.InvalidDefinitionException;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.ByteBuffer;

final class JacksonType<G, T> implements SchemaType<T> {
    private static final ObjectMapper MAPPER = new ObjectMapper()
            .findAndRegisterModules()
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, DeserializationFeature.ACCEPT_FLOAT_AS_INT)
            .disable(
                    SerializationFeature.FAIL_ON_EMPTY_BEANS,
                    SerializationFeature.WRITE_DATES_AS_TIMESTAMPS,
                    SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS);

    private final SchemaType<G> generated;
    private final Class<T> type;

    JacksonType(SchemaType<G> generated, Class<T> type) {
        this.generated = generated;
        this.type = type;
    }

    @Override
    public Contract contract() {
        return generated.contract();
    }

    @Override
    public SchemaType<T> forKeys() {
        throw new ClassCheck(contract(), type).refusal("other bytes would change the partition of a JSON key");
    }

    @Override
    public <C> SchemaType<C> withClass(Class<C> other) {
        return generated.withClass(other);
    }

    @Override
    public T read(byte[] bytes, int offset) {
        JsonNode complete = parse(generated.write(new byte[0], generated.read(bytes, offset)), 0);
        JsonNode given = parse(bytes, offset);
        addDefaults(given, complete);
        try {
            return MAPPER.readValue(given.toString(), type);
        } catch (InvalidDefinitionException e) {
            // No record could be read, so this one is not poison.
            throw new ClassCheck(contract(), type).refusal(e.getOriginalMessage());
        } catch (JsonProcessingException e) {
            throw new DecodeException("`" + type.getName() + "` rejects it: " + e.getOriginalMessage());
        }
    }

    @Override
    public byte[] write(byte[] prefix, T value) {
        try {
            byte[] body = Utf8.encode(MAPPER.writeValueAsString(value));
            generated.read(body, 0);
            return ByteBuffer.allocate(prefix.length + body.length)
                    .put(prefix)
                    .put(body)
                    .array();
        } catch (JsonProcessingException e) {
            throw new EncodeException("`" + type.getName() + "` cannot be serialized: " + e.getOriginalMessage());
        } catch (DecodeException e) {
            throw new EncodeException(
                    "the JSON of `" + type.getName() + "` does not match the topic's schema: " + e.getMessage());
        }
    }

    private static JsonNode parse(byte[] bytes, int offset) {
        return Json.parse(Utf8.decode(bytes, offset, bytes.length - offset));
    }

    /** A Java record has no defaults of its own, so it gets those that the generated type has applied. */
    private static void addDefaults(JsonNode given, JsonNode complete) {
        if (given instanceof ObjectNode object) {
            complete.fieldNames().forEachRemaining(name -> {
                if (object.hasNonNull(name)) {
                    addDefaults(object.get(name), complete.get(name));
                } else if (complete.hasNonNull(name)) {
                    object.set(name, complete.get(name));
                }
            });
        } else {
            for (int at = 0; at < given.size(); at++) {
                addDefaults(given.get(at), complete.path(at));
            }
        }
    }
}
