// Tests which existing classes fit a schema. `tests/fixtures/java-versions` has classes from the real compilers.

package topology.runtime.codec;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.Duration;
import com.google.protobuf.TextFormat;
import com.google.protobuf.Timestamp;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.avro.Schema;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

class BoundClassTest {
    private static final byte[] EMPTY = {};

    public static final class Flags implements SpecificRecord {
        Object flags = Map.of();

        @Override
        public Schema getSchema() {
            return schema("{'type':'map','values':'boolean','avro.java.string':'String'}");
        }

        @Override
        public Object get(int field) {
            return flags;
        }

        @Override
        public void put(int field, Object value) {
            flags = value;
        }
    }

    private static Schema schema(String type) {
        String text = "{'type':'record','name':'R','fields':[{'name':'a','type':" + type + "}]}";
        return AvroSchemas.parse(text.replace('\'', '"'), List.of());
    }

    private static Contract contract(Contract.Kind kind, String name, String definition) {
        return new Contract(kind, name, new Contract.Source("", "", List.of()), List.of(), definition, List.of());
    }

    private static Contract avro(String type) {
        return contract(Contract.Kind.AVRO, "R", schema(type).toString());
    }

    private static Descriptor message(String text) throws Exception {
        FileDescriptorProto file = TextFormat.parse("message_type { name: 'R' " + text + "}", FileDescriptorProto.class);
        return FileDescriptor.buildFrom(file, new FileDescriptor[0]).findMessageTypeByName("R");
    }

    private static void assertRefused(String reason, Executable binding) {
        String error = assertThrows(IllegalArgumentException.class, binding).getMessage();
        assertTrue(error.contains(reason), error);
    }

    @Test
    void aSpecificRecordHasTheBytesAndThePoisonOfTheGeneratedType() {
        SchemaType<Map<String, Boolean>> generated = SchemaType.avro(
                avro("{'type':'map','values':'boolean'}"),
                in -> in.readMap(AvroReader::readBoolean),
                (out, flags) -> out.writeMap(flags, AvroWriter::writeBoolean));
        SchemaType<Flags> bound = generated.withClass(Flags.class);
        Map<String, Boolean> descending = new TreeMap<>(Comparator.reverseOrder());
        descending.putAll(Map.of("a", true, "b", false));
        Flags value = new Flags();
        value.flags = descending;
        byte[] bytes = bound.write(new byte[] {9}, value);
        assertEquals("090402610102620000", HexFormat.of().formatHex(bytes));
        assertEquals(descending, bound.read(bytes, 1).flags);
        assertThrows(DecodeException.class, () -> bound.read(HexFormat.of().parseHex("0202610700"), 0));
        value.flags = Map.of("\ud800", true);
        assertThrows(EncodeException.class, () -> bound.write(EMPTY, value));
        assertRefused("needs a `SpecificRecord`", () -> generated.withClass(String.class));
    }

    @Test
    void refusesAnAvroSchemaWithOtherBytesOrAnotherMeaning() {
        String[][] edits = {
            {"{'type':'array','items':'int'}", "int", "long"},
            {"['null','int']", "'null','int'", "'int','null'"},
            {"['null',{'type':'long','logicalType':'timestamp-nanos'}]", "nanos", "millis"},
            {"{'type':'bytes','logicalType':'decimal','precision':9,'scale':2}", "2", "3"},
            {"{'type':'enum','name':'E','symbols':['A','B']}", "'A','B'", "'B','A'"},
            {"{'type':'fixed','name':'F','size':1}", "1", "2"},
            {"{'type':'record','name':'S','fields':[{'name':'x','type':['null','R']}]}", "'x'", "'y'"}
        };
        for (String[] edit : edits) {
            ClassCheck check = new ClassCheck(avro(edit[0]), Flags.class);
            AvroComparison.requireSame(check, schema(edit[0]));
            Schema edited = schema(edit[0].replace(edit[1], edit[2]));
            assertRefused("at `R.a`, the schema has", () -> AvroComparison.requireSame(check, edited));
        }
    }

    @Test
    void refusesAMessageWithOtherBytesOrAnotherMeaning() throws Exception {
        String text = """
                field { name: 'a' number: 1 label: LABEL_REPEATED type: TYPE_INT32 options { packed: true } }
                field { name: 'b' number: 2 type: TYPE_ENUM type_name: 'E' }
                field { name: 'c' number: 3 type: TYPE_MESSAGE type_name: 'R' }
                field { name: 'd' number: 4 type: TYPE_BYTES default_value: 'x' }
                enum_type { name: 'E' value { name: 'NEW' number: 0 } }
                """;
        ClassCheck check = new ClassCheck(contract(Contract.Kind.PROTOBUF, "R", ""), Timestamp.class);
        Descriptor generated = message(text);
        ProtobufComparison.requireSame(check, generated, message(text));
        Map.of("INT32", "SINT32", "true", "false", "'a'", "'z'", "number: 3", "number: 5", "NEW", "OLD", "'x'", "'y'")
                .forEach((before, after) -> assertRefused(
                        "but the class has",
                        () -> ProtobufComparison.requireSame(check, generated, message(text.replace(before, after)))));
    }

    @Test
    void acceptsAMessageThatTheGeneratorHasRenamed() throws Exception {
        String text = "field { name: 'a' number: 1 type: TYPE_MESSAGE type_name: '%1$s' } nested_type { name: '%1$s' }";
        ClassCheck check = new ClassCheck(contract(Contract.Kind.PROTOBUF, "R", ""), Timestamp.class);
        Descriptor actual = message(text.formatted("Money"));
        for (String name : List.of("Money2", "MoneyV1", "MoneyType")) {
            ProtobufComparison.requireSame(check, message(text.formatted(name)), actual);
        }
        assertRefused("`Price`", () -> ProtobufComparison.requireSame(check, message(text.formatted("Price")), actual));
    }

    @Test
    void refusesAnotherMessageWithTheSameFields() {
        SchemaType<Timestamp> generated = new ProtobufType<>(
                contract(Contract.Kind.PROTOBUF, "google.protobuf.Timestamp", ""), Timestamp.parser());
        assertEquals(5, generated.withClass(Timestamp.class).read(new byte[] {8, 5}, 0).getSeconds());
        assertRefused("the class has `google.protobuf.Duration`", () -> generated.withClass(Duration.class));
        assertRefused("needs a message class from protoc", () -> generated.withClass(Flags.class));
    }
}
