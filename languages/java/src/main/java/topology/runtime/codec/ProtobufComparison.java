// Compares the descriptor of an existing class with that of the generated class. File names, comments and the options
// that do not affect the encoding are ignored.

package topology.runtime.codec;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.TextFormat;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;

final class ProtobufComparison {
    private final ClassCheck check;
    private final Set<List<Descriptor>> visited = new HashSet<>();

    private ProtobufComparison(ClassCheck check) {
        this.check = check;
    }

    static void requireSame(ClassCheck check, Descriptor generated, Descriptor actual) {
        if (generated != actual) {
            String path = generated.getName();
            check.requireSame(path, "`" + check.contract().name() + "`", "`" + actual.getFullName() + "`");
            new ProtobufComparison(check).compare(path, generated, actual);
        }
    }

    private void compare(String path, Descriptor expected, Descriptor actual) {
        if (!visited.add(List.of(expected, actual))) {
            return;
        }
        compareNames(path, expected.getName(), actual.getName());
        check.requireSame(path, fields(expected.getFields()), fields(actual.getFields()));
        for (FieldDescriptor field : expected.getFields()) {
            FieldDescriptor other = actual.findFieldByNumber(field.getNumber());
            String inner = path + "." + field.getName();
            check.requireSame(inner, describe(field), describe(other));
            switch (field.getJavaType()) {
                case MESSAGE -> compare(inner, field.getMessageType(), other.getMessageType());
                case ENUM -> compare(inner, field.getEnumType(), other.getEnumType());
                default -> {}
            }
        }
    }

    private void compare(String path, EnumDescriptor expected, EnumDescriptor actual) {
        check.requireSame(path, numbers(expected), numbers(actual));
        for (EnumValueDescriptor value : expected.getValues()) {
            int number = value.getNumber();
            compareNames(
                    path,
                    expected.findValueByNumber(number).getName(),
                    actual.findValueByNumber(number).getName());
        }
    }

    /** The generator adds a suffix to a name that is taken, for example by another version, or might not compile. */
    private void compareNames(String path, String expected, String actual) {
        if (!expected.matches("(?i)" + Pattern.quote(actual) + "(Type|V\\d)?[_\\d]*")) {
            check.requireSame(path, "`" + expected + "`", "`" + actual + "`");
        }
    }

    private static String fields(List<FieldDescriptor> fields) {
        return "the fields "
                + fields.stream()
                        .map(field -> field.getName() + " = " + field.getNumber())
                        .sorted()
                        .toList();
    }

    private static String numbers(EnumDescriptor type) {
        return "the enum values "
                + type.getValues().stream()
                        .map(EnumValueDescriptor::getNumber)
                        .distinct()
                        .sorted()
                        .toList();
    }

    /** Everything that decides the bytes of a field, and the value of an absent one. */
    private static String describe(FieldDescriptor field) {
        String type = field.getType().name().toLowerCase(Locale.ROOT);
        if (field.isRepeated()) {
            return field.isMapField() ? "a map" : "`repeated " + type + "`" + (field.isPacked() ? ", packed" : "");
        }
        String label = field.isRequired() ? "required " : field.hasPresence() ? "optional " : "";
        List<FieldDescriptor> oneof = field.getContainingOneof() == null
                ? List.of()
                : field.getContainingOneof().getFields();
        return "`" + label + type + "`" + defaultOf(field) + (oneof.size() > 1 ? " in a oneof of " + fields(oneof) : "");
    }

    private static String defaultOf(FieldDescriptor field) {
        if (field.getJavaType() == FieldDescriptor.JavaType.ENUM) {
            return " with the default " + ((EnumValueDescriptor) field.getDefaultValue()).getNumber();
        }
        if (!field.hasDefaultValue()) {
            return "";
        }
        Object value = field.getDefaultValue();
        return " with the default " + (value instanceof ByteString bytes ? TextFormat.escapeBytes(bytes) : value);
    }
}
