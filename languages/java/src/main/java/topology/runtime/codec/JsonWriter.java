// Writes JSON with the escapes, number notation and key order of Rust services, so that a key has one partition.

package topology.runtime.codec;

import com.fasterxml.jackson.core.io.NumberOutput;
import com.fasterxml.jackson.databind.JsonNode;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.RoundingMode;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** A buffer for one JSON document. A method throws {@link EncodeException} if JSON cannot hold the value. */
public final class JsonWriter {
    private final StringBuilder text = new StringBuilder(128);
    /** Whether the document is a key, which is restricted to what Rust services write. */
    private final boolean isKey;

    JsonWriter() {
        this(false);
    }

    JsonWriter(boolean isKey) {
        this.isKey = isKey;
    }

    /** The compact text of a value. */
    public static String toText(JsonNode value) {
        JsonWriter out = new JsonWriter();
        out.writeAny(value);
        return out.toString();
    }

    /** Begins an object. */
    public void beginObject() {
        text.append('{');
    }

    /** Ends an object. */
    public void endObject() {
        text.append('}');
    }

    /** Writes a property. */
    public <T> void property(String name, T value, BiConsumer<JsonWriter, T> encoder) {
        if (text.charAt(text.length() - 1) != '{') {
            text.append(',');
        }
        writeString(name);
        text.append(':');
        try {
            encoder.accept(this, value);
        } catch (EncodeException e) {
            throw e.in(name);
        }
    }

    /** Writes a property, unless it is null. */
    public <T> void optional(String name, @Nullable T value, BiConsumer<JsonWriter, T> encoder) {
        if (value != null) {
            optionalProperty(name, value, encoder);
        }
    }

    /** Writes a property, unless it is absent. A key also omits null, because Rust has one {@code None} for both. */
    public <T> void optionalNullable(String name, JsonNullable<T> value, BiConsumer<JsonWriter, T> encoder) {
        if (!isKey || value.value() != null) {
            optionalNull(name, value, encoder);
        }
    }

    /** Writes a property whose null Rust services distinguish from its absence, unless it is absent. */
    public <T> void optionalNull(String name, JsonNullable<T> value, BiConsumer<JsonWriter, T> encoder) {
        if (value.isPresent()) {
            optionalProperty(name, value.value(), encoder);
        }
    }

    private <T> void optionalProperty(String name, T value, BiConsumer<JsonWriter, T> encoder) {
        property(name, value, encoder);
        if (isKey && text.indexOf(":null", text.length() - ":null".length()) >= 0) {
            throw new EncodeException("Rust services drop the null of `" + name
                    + "` from a key that they read, and so change its partition; leave it out");
        }
    }

    /** Writes the additional properties of an object. */
    public <T> void writeRest(Map<String, T> entries, Set<String> declared, BiConsumer<JsonWriter, T> encoder) {
        for (Map.Entry<String, T> entry : Utf8.sorted(entries)) {
            if (declared.contains(entry.getKey())) {
                throw new EncodeException("the additional property `" + entry.getKey() + "` is a declared property");
            }
            property(entry.getKey(), entry.getValue(), encoder);
        }
    }

    /** Writes a map as an object. */
    public <T> void writeMap(Map<String, T> entries, BiConsumer<JsonWriter, T> encoder) {
        beginObject();
        writeRest(entries, Set.of(), encoder);
        endObject();
    }

    /** Writes an array. */
    public <T> void writeList(Iterable<T> items, BiConsumer<JsonWriter, T> encoder) {
        text.append('[');
        for (T item : items) {
            if (text.charAt(text.length() - 1) != '[') {
                text.append(',');
            }
            encoder.accept(this, item);
        }
        text.append(']');
    }

    /** Writes null or a value. */
    public <T> void writeNullable(@Nullable T value, BiConsumer<JsonWriter, T> encoder) {
        if (value == null) {
            writeNull(null);
        } else {
            encoder.accept(this, value);
        }
    }

    /** Writes null. */
    public void writeNull(@Nullable Void value) {
        text.append("null");
    }

    /** Writes a Boolean. */
    public void writeBoolean(boolean value) {
        text.append(value);
    }

    /** Writes a signed 64-bit integer. */
    public void writeLong(long value) {
        text.append(value);
    }

    /** Writes an unsigned 64-bit integer. */
    public void writeUnsigned(BigInteger value) {
        if (value.signum() < 0 || value.bitLength() > Long.SIZE) {
            throw new EncodeException(value + " is not a non-negative 64-bit integer");
        }
        text.append(value);
    }

    /** Writes the shortest digits that identify a number. */
    public void writeDouble(double value) {
        if (!Double.isFinite(value)) {
            throw new EncodeException("JSON has no number " + value);
        }
        if (value == 0) {
            text.append(value);
            return;
        }
        BigDecimal number = shortest(value);
        int exponent = number.precision() - number.scale() - 1;
        if (exponent >= -5 && exponent <= 15) {
            text.append(number.setScale(Math.max(number.scale(), 1), RoundingMode.UNNECESSARY)
                    .toPlainString());
        } else {
            text.append(number.scaleByPowerOfTen(-exponent))
                    .append(exponent > 0 ? "e+" : "e")
                    .append(exponent);
        }
    }

    private static BigDecimal shortest(double value) {
        BigDecimal number = new BigDecimal(NumberOutput.toString(value, true)).stripTrailingZeros();
        // Java's notation has at least two digits, of which the smallest numbers need only one.
        BigDecimal oneDigit =
                number.precision() == 2 ? number.setScale(number.scale() - 1, RoundingMode.HALF_UP) : null;
        return oneDigit != null && oneDigit.doubleValue() == value ? oneDigit.stripTrailingZeros() : number;
    }

    /** Writes a string. */
    public void writeString(String value) {
        text.append('"');
        for (int at = 0; at < value.length(); at++) {
            char next = value.charAt(at);
            if (next >= ' ' && next != '"' && next != '\\') {
                text.append(next);
                continue;
            }
            int escape = "\"\\\b\f\n\r\t".indexOf(next);
            text.append('\\');
            text.append(
                    escape >= 0
                            ? "\"\\bfnrt".substring(escape, escape + 1)
                            : "u" + HexFormat.of().toHexDigits(next));
        }
        text.append('"');
    }

    /** Writes any value. */
    public void writeAny(JsonNode value) {
        switch (value.getNodeType()) {
            case NULL -> writeNull(null);
            case BOOLEAN -> writeBoolean(value.booleanValue());
            case STRING -> writeString(value.textValue());
            case NUMBER -> writeNumber(value);
            case ARRAY -> writeList(value, JsonWriter::writeAny);
            case OBJECT -> {
                Map<String, JsonNode> entries = new HashMap<>();
                value.fieldNames().forEachRemaining(name -> entries.put(name, value.get(name)));
                writeMap(entries, JsonWriter::writeAny);
            }
            default -> throw new EncodeException("a node of type " + value.getNodeType() + " is not JSON");
        }
    }

    private void writeNumber(JsonNode value) {
        double nearest = value.doubleValue();
        boolean hasMoreDigits = value.isBigDecimal()
                && (Double.isInfinite(nearest) || shortest(nearest).compareTo(value.decimalValue()) != 0);
        if (isKey && (hasMoreDigits || (value.isBigInteger() && !has64Bits(value.bigIntegerValue())))) {
            throw new EncodeException("Rust services would round " + value.asText()
                    + " in a key, and so change its partition; use a string");
        }
        if (value.isIntegralNumber() || hasMoreDigits) {
            text.append(value.asText());
        } else {
            writeDouble(nearest);
        }
    }

    private static boolean has64Bits(BigInteger value) {
        return value.bitLength() <= (value.signum() < 0 ? Long.SIZE - 1 : Long.SIZE);
    }

    @Override
    public String toString() {
        return text.toString();
    }
}
