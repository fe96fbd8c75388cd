// Compares the schema of an existing class with that of the manifest. Documentation, defaults, aliases and properties
// such as `avro.java.string` change neither the bytes nor their meaning, and are ignored.

package topology.runtime.codec;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.avro.LogicalTypes;
import org.apache.avro.Schema;

final class AvroComparison {
    private final ClassCheck check;
    private final Set<String> visited = new HashSet<>();

    private AvroComparison(ClassCheck check) {
        this.check = check;
    }

    static void requireSame(ClassCheck check, Schema actual) {
        Schema expected = AvroSchemas.parse(check.contract().definition(), List.of());
        new AvroComparison(check).compare(expected.getName(), expected, actual);
    }

    private void compare(String path, Schema expected, Schema actual) {
        check.requireSame(path, describe(expected), describe(actual));
        if (AvroSchemas.isNamed(expected) && !visited.add(expected.getFullName())) {
            return;
        }
        switch (expected.getType()) {
            case ARRAY -> compare(path, expected.getElementType(), actual.getElementType());
            case MAP -> compare(path, expected.getValueType(), actual.getValueType());
            case UNION -> {
                for (int at = 0; at < expected.getTypes().size(); at++) {
                    compare(path, expected.getTypes().get(at), actual.getTypes().get(at));
                }
            }
            case RECORD -> {
                for (Schema.Field field : expected.getFields()) {
                    Schema other = actual.getField(field.name()).schema();
                    compare(path + "." + field.name(), field.schema(), other);
                }
            }
            default -> {}
        }
    }

    /** Everything about a type except the types inside it. */
    private static String describe(Schema schema) {
        String name = "`" + schema.getFullName() + "`";
        return switch (schema.getType()) {
            case RECORD ->
                name + " with the fields "
                        + schema.getFields().stream().map(Schema.Field::name).toList();
            case ENUM -> name + " with the symbols " + schema.getEnumSymbols();
            case FIXED -> name + " of " + schema.getFixedSize() + " bytes" + logicalType(schema);
            case UNION ->
                "the union " + schema.getTypes().stream().map(Schema::getFullName).toList();
            default -> name + logicalType(schema);
        };
    }

    private static String logicalType(Schema schema) {
        String name = AvroSchemas.logicalType(schema);
        if (schema.getLogicalType() instanceof LogicalTypes.Decimal decimal) {
            return " as " + name + " and precision " + decimal.getPrecision();
        }
        // To generated types, a `big-decimal` is plain bytes.
        return name == null || name.equals("big-decimal") ? "" : " as " + name;
    }
}
