// Tests the generated libraries of the corpus. `it/java.rs` names each package after the path of its project.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import codegentestsprojectsformats.events.json.choices.Choices;
import codegentestsprojectsformats.events.json.choices.Expression;
import codegentestsprojectsformats.events.json.hard.Hard;
import codegentestsprojectsformats.events.json.row.Row;
import codegentestsprojectsjava.DoublingService;
import codegentestsprojectsjava.NewService;
import codegentestsprojectsjava.Topics;
import codegentestsprojectsjava.events.protobuf.int_.class_.Key;
import codegentestsschemasfiles.events.defaults.Defaults;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.reflect.Method;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.BinaryEncoder;
import org.apache.avro.io.EncoderFactory;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import topology.runtime.codec.AvroResolver;
import topology.runtime.codec.Contract;
import topology.runtime.codec.DecodeException;
import topology.runtime.codec.EncodeException;
import topology.runtime.codec.JsonNullable;
import topology.runtime.codec.SchemaType;
import topology.runtime.codec.Utf8;

class GeneratedTest {
    private static final byte[] EMPTY = {};
    private static final Contract UNUSED =
            new Contract(Contract.Kind.JSON, "", new Contract.Source("", "", List.of()), List.of(), "", List.of());

    private final Random random = new Random(1);

    /** The types of the topics of all libraries. */
    private static List<SchemaType<?>> types() throws IOException, ReflectiveOperationException {
        List<SchemaType<?>> types = new ArrayList<>();
        try (Stream<Path> packages = Files.list(Path.of("classes"))) {
            for (Path root : packages.filter(path -> Files.exists(path.resolve("Schemas.class")))
                    .sorted()
                    .toList()) {
                Class.forName(root.getFileName() + ".Topics");
                for (Method method :
                        Class.forName(root.getFileName() + ".Schemas").getDeclaredMethods()) {
                    method.setAccessible(true);
                    if (method.getReturnType() == SchemaType.class) {
                        types.add((SchemaType<?>) method.invoke(null));
                    }
                }
            }
        }
        return types;
    }

    private static <T> byte[] copy(SchemaType<T> type, byte[] bytes) {
        T value = type.read(bytes, 0);
        assertEquals(value, type.read(bytes, 0));
        return type.write(EMPTY, value);
    }

    private static Schema parse(String text) {
        return new Schema.Parser(NameValidator.NO_VALIDATION)
                .setValidateDefaults(false)
                .parse(text);
    }

    @Test
    void everyAvroTypeWritesTheBytesThatApacheAvroWrote() throws IOException, ReflectiveOperationException {
        List<SchemaType<?>> types = types().stream()
                .filter(type -> type.contract().kind() == Contract.Kind.AVRO)
                .toList();
        assertTrue(types.size() > 50);
        for (SchemaType<?> type : types) {
            Schema schema = parse(type.contract().definition());
            for (int round = 0; round < 20; round++) {
                ByteArrayOutputStream bytes = new ByteArrayOutputStream();
                BinaryEncoder encoder = EncoderFactory.get().directBinaryEncoder(bytes, null);
                Object value = value(schema, 0);
                // Confluent's serializer writes a root of bytes without its length.
                if (schema.getType() == Schema.Type.BYTES && value instanceof ByteBuffer raw) {
                    bytes.write(raw.array());
                } else {
                    new GenericDatumWriter<>(schema).write(value, encoder);
                }
                assertArrayEquals(bytes.toByteArray(), copy(type, bytes.toByteArray()), schema.getFullName());
            }
        }
    }

    private @Nullable Object value(Schema schema, int depth) {
        String logical =
                schema.getLogicalType() == null ? "" : schema.getLogicalType().getName();
        int count = depth > 4 ? 0 : random.nextInt(3);
        return switch (schema.getType()) {
            case NULL -> null;
            case BOOLEAN -> random.nextBoolean();
            case INT -> logical.startsWith("time-") ? random.nextInt(86_400_000) : random.nextInt();
            case LONG -> logical.startsWith("time-") ? random.nextLong(86_400_000_000L) : random.nextLong();
            case FLOAT -> random.nextFloat();
            case DOUBLE -> random.nextGaussian();
            case STRING ->
                logical.isEmpty()
                        ? "\u00e9\ud83e\udd80".repeat(count)
                        : UUID.randomUUID().toString();
            case BYTES -> ByteBuffer.wrap(new byte[] {(byte) random.nextInt(-9, 10)});
            case FIXED -> {
                byte[] bytes = new byte[schema.getFixedSize()];
                random.nextBytes(bytes);
                Arrays.fill(bytes, logical.equals("decimal") ? 0 : bytes.length, bytes.length, (byte) -(count % 2));
                yield new GenericData.Fixed(schema, bytes);
            }
            case ENUM -> new GenericData.EnumSymbol(schema, pick(schema.getEnumSymbols()));
            case ARRAY ->
                IntStream.range(0, count)
                        .mapToObj(at -> value(schema.getElementType(), depth + 1))
                        .toList();
            case MAP -> {
                Map<String, @Nullable Object> map = new TreeMap<>();
                IntStream.range(0, count).forEach(at -> map.put("k" + at, value(schema.getValueType(), depth + 1)));
                yield map;
            }
            case UNION -> depth > 4 && schema.isNullable() ? null : value(pick(schema.getTypes()), depth);
            case RECORD -> {
                GenericData.Record record = new GenericData.Record(schema);
                schema.getFields().forEach(field -> record.put(field.pos(), value(field.schema(), depth + 1)));
                yield record;
            }
        };
    }

    private <T> T pick(List<T> items) {
        return items.get(random.nextInt(items.size()));
    }

    @Test
    void aBuilderHasTheDefaultsThatSchemaResolutionAdds() throws IOException, ReflectiveOperationException {
        SchemaType<?> type = types().stream()
                .filter(it -> it.contract().name().equals("defaults.Defaults"))
                .findAny()
                .orElseThrow();
        String writer = "{\"type\":\"record\",\"name\":\"Defaults\",\"fields\":[]}";
        byte[] resolved = AvroResolver.resolve(
                        writer, List.of(), type.contract().definition())
                .apply(EMPTY, 0);
        assertEquals(
                type.read(resolved, 0), Defaults.builder().build().toBuilder().build());
    }

    @Test
    void jsonRetainsAbsenceNullAndLargeIntegers() {
        SchemaType<Hard> type = SchemaType.json(UNUSED, Hard::read, Hard::write);
        String text = "{'id':'a','nothing':null,'nullable':null,'nullable_too':null,'huge':18446744073709551615,"
                + "'texts':'a-b','tags':[['x']],'anything':null,'either':{'cents':-1},"
                + "'rest':{'rest':'r','z':1},'Option':'None'}";
        byte[] bytes = Utf8.encode(text.replace('\'', '"'));
        assertArrayEquals(bytes, copy(type, bytes));
        assertEquals(JsonNullable.of(null), type.read(bytes, 0).nullableToo());
        assertEquals(JsonNullable.absent(), type.read(bytes, 0).nullableByAny());
    }

    @Test
    void logicalTypesInJsonHaveTheNotationOfRust() throws IOException {
        SchemaType<Row> type = SchemaType.json(UNUSED, Row::read, Row::write);
        List<String> lines = Files.readAllLines(Path.of(System.getProperty("projects"), "formats/logical.txt"));
        for (String line : lines.subList(1, lines.size())) {
            String[] parts = line.split(" \\| ");
            byte[] input = Utf8.encode("{\"" + parts[0] + "\":" + parts[1] + "}");
            byte[] output = parts[2].equals("=") ? input : Utf8.encode("{\"" + parts[0] + "\":" + parts[2] + "}");
            if (parts[2].equals("!")) {
                assertThrows(DecodeException.class, () -> type.read(input, 0), line);
            } else {
                assertArrayEquals(output, copy(type, input), line);
            }
        }
        Row row = type.read(Utf8.encode("{\"amount\":\"1.5\",\"at_millis\":-1}"), 0);
        assertEquals(new BigDecimal("1.50"), row.amount());
        assertEquals(Instant.ofEpochMilli(-1), row.atMillis());
    }

    @Test
    void aJsonUnionPrefersAnExactBranchAndStaysFastWhenNested() {
        SchemaType<Choices> type = SchemaType.json(UNUSED, Choices::read, Choices::write);
        String nested = "{'operator':'any','arguments':[".repeat(50) + "'x'" + "]}".repeat(50);
        String text = "{'closed':{'tricks':[],'added':1},'nullable':{'right':null},'expression':" + nested + "}";
        Choices choices = type.read(Utf8.encode(text.replace('\'', '"')), 0);
        assertEquals(
                "OfDog OfRight",
                Stream.of(choices.closed(), choices.nullable())
                        .map(branch -> branch.getClass().getSimpleName())
                        .collect(Collectors.joining(" ")));
        assertTrue(choices.expression() instanceof Expression.OfAny);
    }

    @Test
    void aProtobufKeyHasTheBytesThatRustWrites() {
        Key key = Key.newBuilder()
                .setLast(3)
                .setBetween(2)
                .putNames(-1, "")
                .putNames(0, "a")
                .build();
        byte[] bytes =
                new TopicBinding<>(Topics.CLASS, Connection.Namespace.NONE, new Written().registry).encodeKey(key);
        assertEquals(
                "000000000100" + "1803" + "1002" + "2203120161" + "220608ffffffff0f",
                HexFormat.of().formatHex(bytes));
    }

    @Test
    void negativeZeroIsZeroInAProtobufKey() {
        Key zero = Key.newBuilder().setWeight(-0.0).build();
        Key key = zero.toBuilder().putShares("a", -0.0f).putParts("b", zero).build();
        byte[] bytes =
                new TopicBinding<>(Topics.CLASS, Connection.Namespace.NONE, new Written().registry).encodeKey(key);
        assertEquals(
                "000000000100" + "3a030a0161" + "42030a0162", HexFormat.of().formatHex(bytes));
    }

    @Test
    void protobufRefusesAStringThatItWouldChange() {
        TopicBinding<Key, ?> binding =
                new TopicBinding<>(Topics.CLASS, Connection.Namespace.NONE, new Written().registry);
        binding.encodeKey(Key.newBuilder().putNames(1, "a?").build());
        Key key = Key.newBuilder().putNames(1, "a\ud800").build();
        assertThrows(EncodeException.class, () -> binding.encodeKey(key));
    }

    @Test
    void servicesHaveTheirTopicsSettingsAndPolicy() {
        Harness harness = DoublingService.harness((message, output) -> output.sendRaw(new byte[10 / message.key()]));
        assertEquals(Outcome.DONE, harness.send(Topics.NUMBERS, 5, 0L));
        assertEquals(2, harness.written(Topics.RAW).get(0).value().length);
        assertEquals(Outcome.RETRY_SCHEDULED, harness.send(Topics.NUMBERS, 0, 0L));
        Key key = Key.getDefaultInstance();
        Written written = NewService.runInMemory(Duration.ZERO, (producer, context) -> producer.sendClass(key, null));
        assertNull(written.take(Topics.CLASS).get(0).value());
        NewService.Settings settings = NewService.Settings.from(Map.of("TOPOLOGY_SETTING_TOKEN", "hush"));
        assertEquals(
                new NewService.Settings(5, 0.5, Duration.ofSeconds(90), true, "\"a\"", new Secret("hush")), settings);
    }
}
