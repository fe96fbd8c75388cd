// Parses and inspects Avro schemas, with the same results on Avro 1.11 and 1.12.

package topology.runtime.codec;

import java.util.List;
import org.apache.avro.LogicalTypes;
import org.apache.avro.Schema;
import org.apache.avro.Schema.Type;
import org.jspecify.annotations.Nullable;

final class AvroSchemas {
    private AvroSchemas() {}

    /** Validates neither names nor defaults, because registries have schemas that would fail. */
    static Schema parse(String text, List<String> references) {
        Schema.Parser parser = parserOfAnyName().setValidateDefaults(false);
        try {
            references.forEach(parser::parse);
            return parser.parse(text);
        } catch (RuntimeException e) {
            throw new DecodeException("the schema cannot be parsed: " + e.getMessage());
        }
    }

    /** Describes a valid logical type of the specification. Avro 1.11 would take nanoseconds for a plain long. */
    static @Nullable String logicalType(Schema schema) {
        if (schema.getLogicalType() instanceof LogicalTypes.Decimal decimal) {
            return "decimal with scale " + decimal.getScale();
        }
        String name = schema.getProp("logicalType");
        Type type = schema.getType();
        boolean isValid =
                switch (name == null ? "" : name) {
                    case "date", "time-millis" -> type == Type.INT;
                    case "time-micros", "timestamp-millis", "timestamp-micros", "timestamp-nanos" -> type == Type.LONG;
                    case "local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos" ->
                        type == Type.LONG;
                    case "uuid" -> type == Type.STRING || type == Type.FIXED && schema.getFixedSize() == 16;
                    case "duration" -> type == Type.FIXED && schema.getFixedSize() == 12;
                    case "big-decimal" -> type == Type.BYTES;
                    default -> false;
                };
        return isValid ? name : null;
    }

    static boolean isNamed(Schema schema) {
        return schema.getType() == Type.RECORD || schema.getType() == Type.ENUM || schema.getType() == Type.FIXED;
    }

    /** Avro 1.12 replaces {@code setValidate} with {@code NameValidator}, so neither can be linked. */
    private static Schema.Parser parserOfAnyName() {
        try {
            try {
                Class<?> validator = Class.forName("org.apache.avro.NameValidator");
                Object none = validator.getField("NO_VALIDATION").get(null);
                return Schema.Parser.class.getConstructor(validator).newInstance(none);
            } catch (ClassNotFoundException e) {
                Schema.Parser parser = new Schema.Parser();
                Schema.Parser.class.getMethod("setValidate", boolean.class).invoke(parser, false);
                return parser;
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("cannot create a parser of this version of Avro; select 1.11 or 1.12", e);
        }
    }
}
