// Encodes the default of an Avro field. The default of a union belongs to the first branch that it fits.

package topology.runtime.codec;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.DoubleNode;
import java.nio.charset.StandardCharsets;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.kafka.common.utils.Bytes;
import org.jspecify.annotations.Nullable;

final class AvroDefaults {
    /** Ends a default that contains itself. */
    private static final int MAX_DEPTH = 128;

    private final Map<Schema, JsonNode> records = new IdentityHashMap<>();

    /** Returns null if the field has no default, or one that is not of its type. */
    byte @Nullable [] encode(Schema record, Schema.Field field) {
        AvroWriter out = new AvroWriter(new byte[0]);
        return write(field.schema(), defaultOf(record, field), out, 0) ? out.toByteArray() : null;
    }

    /** Reads the JSON of the record, because {@code Field.defaultVal} assumes the first branch of a union. */
    private @Nullable JsonNode defaultOf(Schema record, Schema.Field field) {
        JsonNode declared = records.computeIfAbsent(record, it -> Json.parse(it.toString()));
        JsonNode value = declared.path("fields").path(field.pos()).get("default");
        Schema.Type type = field.schema().getType();
        // NaN and the infinities are strings.
        boolean isSpecial =
                value != null && value.isTextual() && (type == Schema.Type.FLOAT || type == Schema.Type.DOUBLE);
        return isSpecial ? DoubleNode.valueOf(Double.parseDouble(value.textValue())) : value;
    }

    private boolean write(Schema schema, @Nullable JsonNode value, AvroWriter out, int depth) {
        if (value == null || depth > MAX_DEPTH || !hasType(schema, value)) {
            return false;
        }
        switch (schema.getType()) {
            case NULL -> out.writeNull(null);
            case BOOLEAN -> out.writeBoolean(value.booleanValue());
            case INT, LONG -> out.writeLong(value.longValue());
            case FLOAT -> out.writeFloat((float) value.doubleValue());
            case DOUBLE -> out.writeDouble(value.doubleValue());
            case STRING -> out.writeString(value.textValue());
            case BYTES -> out.writeBytes(new Bytes(value.textValue().getBytes(StandardCharsets.ISO_8859_1)));
            case FIXED -> out.append(value.textValue().getBytes(StandardCharsets.ISO_8859_1));
            case ENUM -> out.writeLong(schema.getEnumOrdinal(value.textValue()));
            default -> {
                return writeParts(schema, value, out, depth + 1);
            }
        }
        return true;
    }

    private boolean writeParts(Schema schema, JsonNode value, AvroWriter out, int depth) {
        boolean fits = true;
        if (schema.isUnion()) {
            for (int index = 0; index < schema.getTypes().size(); index++) {
                AvroWriter branch = new AvroWriter(new byte[0]);
                branch.writeLong(index);
                if (write(schema.getTypes().get(index), value, branch, depth)) {
                    out.append(branch.toByteArray());
                    return true;
                }
            }
            return false;
        } else if (schema.getType() == Schema.Type.RECORD) {
            for (Schema.Field field : schema.getFields()) {
                JsonNode member = value.has(field.name()) ? value.get(field.name()) : defaultOf(schema, field);
                fits = fits && write(field.schema(), member, out, depth);
            }
            return fits;
        }
        if (!value.isEmpty()) {
            out.writeLong(value.size());
        }
        for (int at = 0; value.isArray() && at < value.size(); at++) {
            fits = fits && write(schema.getElementType(), value.get(at), out, depth);
        }
        for (Iterator<String> keys = value.fieldNames(); keys.hasNext(); ) {
            String key = keys.next();
            out.writeString(key);
            fits = fits && write(schema.getValueType(), value.get(key), out, depth);
        }
        out.writeLong(0);
        return fits;
    }

    private static boolean hasType(Schema schema, JsonNode value) {
        boolean isBytes = value.isTextual() && value.textValue().chars().allMatch(unit -> unit <= 0xff);
        return switch (schema.getType()) {
            case NULL -> value.isNull();
            case BOOLEAN -> value.isBoolean();
            case INT -> value.isIntegralNumber() && value.canConvertToInt();
            case LONG -> value.isIntegralNumber() && value.canConvertToLong();
            case FLOAT, DOUBLE -> value.isNumber();
            case STRING -> value.isTextual();
            case BYTES -> isBytes;
            case FIXED -> isBytes && value.textValue().length() == schema.getFixedSize();
            case ENUM -> value.isTextual() && schema.hasEnumSymbol(value.textValue());
            case ARRAY -> value.isArray();
            case MAP, RECORD -> value.isObject();
            case UNION -> true;
        };
    }
}
