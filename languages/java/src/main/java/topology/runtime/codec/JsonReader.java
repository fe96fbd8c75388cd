// Converts parsed JSON to generated types, and chooses the branch of a union as Rust services do.

package topology.runtime.codec;

import com.fasterxml.jackson.databind.JsonNode;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Reads one JSON document. Every method throws {@link DecodeException} if a value has another type. */
public final class JsonReader {
    /** Larger integers are refused before they are expanded, because an exponent can ask for any number of digits. */
    private static final int MAX_DIGITS = 20;

    private static final Object NO_BRANCH = new Object();

    /** Converts a JSON value. */
    public interface Decoder<T> {
        /** Returns the value. */
        T read(JsonReader in, JsonNode node);
    }

    private record Choice(Class<?> union, boolean isExact) {}

    /** Whether the deviations that a later version of the schema can cause are refused. */
    private boolean isExact;
    /** The results for nested unions, so that each value is compared with each union only once. */
    private @Nullable Map<JsonNode, Map<Choice, Object>> chosen;

    JsonReader() {}

    /** Decodes the default of a property. */
    public static <T> T decodeDefault(String json, Decoder<T> decoder) {
        return decoder.read(new JsonReader(), Json.parse(json));
    }

    /** Checks that a value is an object. {@code allowed} has its properties if the schema forbids others. */
    public void expectObject(JsonNode node, @Nullable Set<String> allowed) {
        expect(node.isObject(), "an object", node);
        if (isExact && allowed != null) {
            node.fieldNames().forEachRemaining(name -> expect(allowed.contains(name), "no other properties", node));
        }
    }

    /** Reads a required property. */
    public <T> T required(JsonNode object, String name, Decoder<T> decoder) {
        JsonNode node = object.get(name);
        if (node == null) {
            throw new DecodeException("the property `" + name + "` is missing");
        }
        try {
            return decoder.read(this, node);
        } catch (DecodeException e) {
            throw new DecodeException("in `" + name + "`: " + e.getMessage());
        }
    }

    /** Reads a required property that may be null. A missing one counts as null. */
    public <T> @Nullable T requiredNullable(JsonNode object, String name, Decoder<T> decoder) {
        return isExact || object.has(name) ? required(object, name, decoder) : null;
    }

    /** Reads an optional property. A null that its type does not allow counts as absent. */
    public <T> @Nullable T optional(JsonNode object, String name, Decoder<T> decoder) {
        try {
            return object.has(name) ? required(object, name, decoder) : null;
        } catch (DecodeException e) {
            if (isExact || !object.get(name).isNull()) {
                throw e;
            }
            return null;
        }
    }

    /** Reads a property that has a default. A null that its type does not allow counts as absent. */
    public <T> T orDefault(JsonNode object, String name, Decoder<T> decoder, Supplier<T> fallback) {
        try {
            return object.has(name) ? required(object, name, decoder) : fallback.get();
        } catch (DecodeException e) {
            if (isExact || !object.get(name).isNull()) {
                throw e;
            }
            return fallback.get();
        }
    }

    /** Reads an optional property that may be null. */
    public <T> JsonNullable<T> optionalNullable(JsonNode object, String name, Decoder<T> decoder) {
        return object.has(name) ? JsonNullable.of(required(object, name, decoder)) : JsonNullable.absent();
    }

    /** Reads the properties of an object, except the declared ones. */
    public <T> Map<String, T> readRest(JsonNode node, Set<String> declared, Decoder<T> decoder) {
        expectObject(node, null);
        Map<String, T> entries = new LinkedHashMap<>();
        node.fieldNames().forEachRemaining(name -> {
            if (!declared.contains(name)) {
                entries.put(name, required(node, name, decoder));
            }
        });
        return Collections.unmodifiableMap(entries);
    }

    /** Reads an object as a map. */
    public <T> Map<String, T> readMap(JsonNode node, Decoder<T> decoder) {
        return readRest(node, Set.of(), decoder);
    }

    /** Reads an array. */
    public <T> List<T> readList(JsonNode node, Decoder<T> decoder) {
        expect(node.isArray(), "an array", node);
        List<T> items = new ArrayList<>(node.size());
        node.forEach(item -> items.add(decoder.read(this, item)));
        return Collections.unmodifiableList(items);
    }

    /** Reads the first branch that matches exactly, or else the first that can be read. */
    public <T> T readUnion(JsonNode node, Class<T> union, List<Decoder<T>> branches) {
        Object value = choose(node, new Choice(union, true), branches);
        if (value == NO_BRANCH && !isExact) {
            value = choose(node, new Choice(union, false), branches);
        }
        if (value == NO_BRANCH) {
            throw new DecodeException("the value matches no branch of its schema");
        }
        return union.cast(value);
    }

    /** Reads the branch that has the position of the tag's value in {@code texts}. */
    public <T> T readTagged(JsonNode node, String tag, List<String> texts, List<Decoder<T>> branches) {
        expectObject(node, null);
        String text = node.path(tag).textValue();
        int index = text == null ? -1 : texts.indexOf(text);
        if (index < 0) {
            String found = text == null ? "missing" : String.format("`%.60s`", text);
            throw new DecodeException(
                    "the tag `" + tag + "` is " + found + ", but must be one of `" + String.join("`, `", texts) + "`");
        }
        return branches.get(index).read(this, node);
    }

    private <T> Object choose(JsonNode node, Choice choice, List<Decoder<T>> branches) {
        if (chosen == null) {
            chosen = new IdentityHashMap<>();
        }
        Map<Choice, Object> results = chosen.computeIfAbsent(node, unused -> new HashMap<>());
        // While it is compared, a union that contains itself can match only through its other branches.
        if (results.putIfAbsent(choice, NO_BRANCH) == null) {
            boolean wasExact = isExact;
            isExact = choice.isExact();
            for (Decoder<T> branch : branches) {
                try {
                    results.put(choice, branch.read(this, node));
                    break;
                } catch (DecodeException e) {
                    continue;
                }
            }
            isExact = wasExact;
        }
        return results.get(choice);
    }

    /** Reads any value. */
    public JsonNode readAny(JsonNode node) {
        return node;
    }

    /** Reads null. */
    public @Nullable Void readNull(JsonNode node) {
        expect(node.isNull(), "null", node);
        return null;
    }

    /** Reads a Boolean. */
    public boolean readBoolean(JsonNode node) {
        expect(node.isBoolean(), "a Boolean", node);
        return node.booleanValue();
    }

    /** Reads a string. */
    public String readString(JsonNode node) {
        expect(node.isTextual(), "a string", node);
        return node.textValue();
    }

    /** Reads one of these strings, and returns its position. */
    public int readSymbol(JsonNode node, List<String> symbols) {
        int index = symbols.indexOf(readString(node));
        expect(index >= 0, "one of the schema's enum values", node);
        return index;
    }

    /** Reads a number. */
    public double readDouble(JsonNode node) {
        expect(node.isNumber() && Double.isFinite(node.doubleValue()), "a 64-bit floating-point number", node);
        return node.doubleValue();
    }

    /** Reads a signed 64-bit integer in any notation: {@code 3}, {@code 3.0} or {@code 3e0}. */
    public long readLong(JsonNode node) {
        if (node.isInt() || node.isLong()) {
            return node.longValue();
        }
        BigInteger value = integer(node);
        expect(value.bitLength() < Long.SIZE, "a 64-bit integer", node);
        return value.longValue();
    }

    /** Reads an unsigned 64-bit integer in any notation. */
    public BigInteger readUnsigned(JsonNode node) {
        BigInteger value = integer(node);
        expect(value.signum() >= 0 && value.bitLength() <= Long.SIZE, "a non-negative 64-bit integer", node);
        return value;
    }

    private static BigInteger integer(JsonNode node) {
        expect(node.isNumber(), "an integer", node);
        BigDecimal value = node.decimalValue();
        // Stripping the zeros of a larger number can overflow its scale.
        expect(value.signum() == 0 || (long) value.precision() - value.scale() <= MAX_DIGITS, "a 64-bit integer", node);
        value = value.stripTrailingZeros();
        expect(value.scale() <= 0, "a 64-bit integer", node);
        return value.toBigInteger();
    }

    private static void expect(boolean holds, String expected, JsonNode node) {
        if (!holds) {
            String found =
                    node.isNumber() ? node.asText() : node.getNodeType().name().toLowerCase(Locale.ROOT);
            throw new DecodeException("expected " + expected + ", found " + found);
        }
    }
}
