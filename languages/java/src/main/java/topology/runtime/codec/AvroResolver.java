// Avro's schema resolution, by the rules of Rust services. Avro's `ResolvingDecoder` would read microseconds as
// milliseconds and a decimal with another scale, and would guess among the branches of a union.

package topology.runtime.codec;

import static topology.runtime.codec.AvroSchemas.isNamed;
import static topology.runtime.codec.AvroSchemas.logicalType;
import static topology.runtime.codec.AvroSchemas.parse;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.avro.Schema.Field;
import org.apache.avro.Schema.Type;
import org.jspecify.annotations.Nullable;

/** Converts values from the encoding of a writer's schema to that of a reader's schema. */
public final class AvroResolver {
    private static final int MAX_DEPTH = 128;
    private static final int MAX_STEPS = 100_000;
    private static final int MAX_OUTPUT = 64 << 20;
    private static final byte[] EMPTY = {};

    private interface Step {
        void run(AvroReader in, AvroWriter out);
    }

    /** Compares by identity, because equal schemas can have different aliases. */
    private record Pair(Schema writer, Schema reader) {
        @Override
        public boolean equals(@Nullable Object other) {
            return other instanceof Pair pair && pair.writer == writer && pair.reader == reader;
        }

        @Override
        public int hashCode() {
            return 31 * System.identityHashCode(writer) + System.identityHashCode(reader);
        }
    }

    /** How well a branch of the reader's union corresponds to the writer's type, best first. */
    private enum Affinity {
        SAME,
        ALIAS,
        OTHER_NAME,
        OTHER_KIND
    }

    private final Map<Pair, Step> known = new HashMap<>();
    /** The keys of {@code known} as they were added, so that a failed branch can be rolled back. */
    private final List<Pair> order = new ArrayList<>();

    private final Deque<String> path = new ArrayDeque<>();
    private final AvroDefaults readerDefaults = new AvroDefaults();
    private int depth;
    private int steps;

    private AvroResolver() {}

    /** Converts the bytes of a value, from an offset on. */
    public interface Conversion {
        /** Returns the value in the reader's encoding. */
        byte[] apply(byte[] bytes, int offset);
    }

    /**
     * Returns the conversion, or null if both schemas have the same encoding.
     *
     * @throws DecodeException if no value of the writer can be read
     */
    public static @Nullable Conversion resolve(String writerText, List<String> references, String readerText) {
        Schema writer = parse(writerText, references);
        Schema reader = parse(readerText, List.of());
        if (areSame(writer, reader, new HashSet<>())) {
            return null;
        }
        Step step = new AvroResolver().step(writer, reader);
        boolean isFromBytes = writer.getType() == Type.BYTES;
        boolean isToBytes = reader.getType() == Type.BYTES;
        return (bytes, offset) -> {
            AvroReader in = isFromBytes ? BytesRoot.reader(bytes, offset) : new AvroReader(bytes, offset);
            AvroWriter out = new AvroWriter(EMPTY);
            step.run(in, out);
            in.finish();
            return isToBytes ? BytesRoot.withoutLength(out.toByteArray(), 0) : out.toByteArray();
        };
    }

    /** Whether both schemas have the same values, and encode them identically. */
    public static boolean areIdentical(String writerText, List<String> references, String readerText) {
        Schema writer = parse(writerText, references);
        Schema reader = parse(readerText, List.of());
        return areSame(writer, reader, new HashSet<>()) && areSame(reader, writer, new HashSet<>());
    }

    private static boolean areSame(Schema writer, Schema reader, Set<Pair> assumed) {
        if (!assumed.add(new Pair(writer, reader))) {
            return true;
        }
        if (writer.getType() != reader.getType() || !logicalTypesFit(writer, reader)) {
            return false;
        }
        boolean hasName = writer.getName().equals(reader.getName());
        return switch (writer.getType()) {
            case FIXED -> hasName && writer.getFixedSize() == reader.getFixedSize();
            case ENUM -> hasName && startsWith(reader.getEnumSymbols(), writer.getEnumSymbols());
            case ARRAY -> areSame(writer.getElementType(), reader.getElementType(), assumed);
            case MAP -> areSame(writer.getValueType(), reader.getValueType(), assumed);
            case UNION ->
                (branchNames(reader).size() <= 1 || startsWith(branchNames(reader), branchNames(writer)))
                        && areSame(writer.getTypes(), reader.getTypes(), assumed);
            case RECORD ->
                ofFields(writer, Field::name).equals(ofFields(reader, Field::name))
                        && areSame(ofFields(writer, Field::schema), ofFields(reader, Field::schema), assumed);
            default -> true;
        };
    }

    private static boolean areSame(List<Schema> written, List<Schema> read, Set<Pair> assumed) {
        return written.size() <= read.size()
                && IntStream.range(0, written.size()).allMatch(at -> areSame(written.get(at), read.get(at), assumed));
    }

    private Step step(Schema writer, Schema reader) {
        Pair pair = new Pair(writer, reader);
        Step found = known.get(pair);
        if (found != null) {
            return found;
        }
        if (depth > MAX_DEPTH || ++steps > MAX_STEPS) {
            throw mismatch("the schemas are too deep or too large to resolve");
        }
        Step[] recursive = new Step[1];
        known.put(pair, (in, out) -> recursive[0].run(in, out));
        order.add(pair);
        depth++;
        try {
            recursive[0] = compile(writer, reader);
        } finally {
            depth--;
        }
        return recursive[0];
    }

    /** Returns a {@link Refusal} instead of failing, and then rolls back. */
    private Step alternative(Schema writer, Schema reader) {
        int mark = order.size();
        try {
            return step(writer, reader);
        } catch (DecodeException e) {
            List<Pair> added = order.subList(mark, order.size());
            added.forEach(known::remove);
            added.clear();
            return new Refusal(e.getMessage());
        }
    }

    private record Refusal(String reason) implements Step {
        @Override
        public void run(AvroReader in, AvroWriter out) {
            throw new DecodeException(reason);
        }
    }

    private Step compile(Schema writer, Schema reader) {
        if (writer.isUnion()) {
            return fromUnion(writer, reader);
        }
        if (reader.isUnion()) {
            return toUnion(writer, reader);
        }
        if (!logicalTypesFit(writer, reader)) {
            throw mismatch("the writer has " + logicalType(writer) + ", the reader has " + logicalType(reader));
        }
        // The subject establishes that the outermost records correspond.
        boolean matches = writer.getType() == reader.getType()
                && (!isNamed(writer) || depth == 1 && writer.getType() == Type.RECORD || namesMatch(writer, reader));
        Step step = matches ? sameType(writer, reader) : promotion(writer.getType(), reader.getType());
        if (step == null) {
            throw mismatch("`" + writer.getFullName() + "` cannot be read as `" + reader.getFullName() + "`");
        }
        return step;
    }

    private @Nullable Step sameType(Schema writer, Schema reader) {
        return switch (writer.getType()) {
            case NULL -> (in, out) -> {};
            case BOOLEAN -> (in, out) -> out.writeBoolean(in.readBoolean());
            case INT -> (in, out) -> out.writeLong(in.readInt());
            case LONG -> (in, out) -> out.writeLong(in.readLong());
            case FLOAT -> copy(Float.BYTES);
            case DOUBLE -> copy(Double.BYTES);
            case BYTES, STRING -> (in, out) -> out.writeBytes(in.readBytes());
            case FIXED -> writer.getFixedSize() == reader.getFixedSize() ? copy(writer.getFixedSize()) : null;
            case ENUM -> symbols(writer, reader);
            case ARRAY -> blocks(step(writer.getElementType(), reader.getElementType()));
            case MAP -> {
                Step value = step(writer.getValueType(), reader.getValueType());
                yield blocks((in, out) -> {
                    out.writeBytes(in.readBytes());
                    value.run(in, out);
                });
            }
            case RECORD -> fields(writer, reader);
            case UNION -> null;
        };
    }

    private static @Nullable Step promotion(Type from, Type to) {
        boolean isInteger = from == Type.INT || from == Type.LONG;
        return switch (to) {
            case LONG -> isInteger ? (in, out) -> out.writeLong(in.readLong()) : null;
            case FLOAT -> isInteger ? (in, out) -> out.writeFloat(in.readLong()) : null;
            case DOUBLE ->
                isInteger
                        ? (in, out) -> out.writeDouble(in.readLong())
                        : from == Type.FLOAT ? (in, out) -> out.writeDouble(in.readFloat()) : null;
            case BYTES, STRING ->
                from == Type.BYTES || from == Type.STRING ? (in, out) -> out.writeBytes(in.readBytes()) : null;
            default -> null;
        };
    }

    private static Step copy(int size) {
        return (in, out) -> out.writeFixed(in.readFixed(size));
    }

    private static Step blocks(Step item) {
        return (in, out) -> {
            AvroWriter items = new AvroWriter(EMPTY);
            int count = in.readList(next -> {
                        item.run(next, items);
                        if (items.length() > MAX_OUTPUT) {
                            throw new DecodeException("it has more than 64 MiB in the reader's schema");
                        }
                        return next;
                    })
                    .size();
            if (count > 0) {
                out.writeLong(count);
                out.append(items.toByteArray());
            }
            out.writeLong(0);
        };
    }

    private static Step symbols(Schema writer, Schema reader) {
        List<String> written = writer.getEnumSymbols();
        return (in, out) -> {
            String symbol = written.get(in.readIndex(written.size()));
            String read = reader.hasEnumSymbol(symbol) ? symbol : reader.getEnumDefault();
            if (read == null) {
                throw new DecodeException("the reader's enum has no symbol `" + symbol + "` and no default");
            }
            out.writeLong(reader.getEnumOrdinal(read));
        };
    }

    /** An incompatible branch fails only the records that use it. */
    private Step fromUnion(Schema writer, Schema reader) {
        List<Step> branches = writer.getTypes().stream()
                .map(branch -> alternative(branch, reader))
                .toList();
        if (!branches.isEmpty() && branches.stream().allMatch(Refusal.class::isInstance)) {
            throw new DecodeException(((Refusal) branches.get(0)).reason());
        }
        return (in, out) -> branches.get(in.readIndex(branches.size())).run(in, out);
    }

    private Step toUnion(Schema writer, Schema reader) {
        List<Schema> branches = new ArrayList<>(reader.getTypes());
        branches.sort(Comparator.comparing(branch -> affinity(writer, branch)));
        for (Iterator<Schema> rest = branches.iterator(); rest.hasNext(); ) {
            Schema branch = rest.next();
            Step step = alternative(writer, branch);
            if (step instanceof Refusal) {
                continue;
            }
            while (affinity(writer, branch) == Affinity.OTHER_NAME && rest.hasNext()) {
                if (!(alternative(writer, rest.next()) instanceof Refusal)) {
                    throw mismatch("several branches of the reader's union match `" + writer.getFullName()
                            + "`: add an alias to one");
                }
            }
            int index = reader.getIndexNamed(branch.getFullName());
            return (in, out) -> {
                out.writeLong(index);
                step.run(in, out);
            };
        }
        throw mismatch("no branch of the reader's union matches `" + writer.getFullName() + "`");
    }

    private Step fields(Schema writer, Schema reader) {
        Step[] written = new Step[writer.getFields().size()];
        int[] sources = new int[reader.getFields().size()];
        Arrays.fill(sources, -1);
        for (Field field : writer.getFields()) {
            Field target = target(field, reader);
            boolean isRead = target != null && sources[target.pos()] < 0;
            if (isRead) {
                sources[target.pos()] = field.pos();
            }
            path.addLast(field.name());
            try {
                written[field.pos()] = step(field.schema(), isRead ? target.schema() : field.schema());
            } finally {
                path.removeLast();
            }
        }
        byte[][] defaults = new byte[sources.length][];
        reader.getFields().stream().filter(field -> sources[field.pos()] < 0).forEach(field -> {
            defaults[field.pos()] = readerDefaults.encode(reader, field);
            if (defaults[field.pos()] == null) {
                throw mismatch("the writer has no field `" + field.name() + "`, and the reader has no default");
            }
        });
        return (in, out) -> {
            in.enter();
            AvroWriter values = new AvroWriter(EMPTY);
            int[] starts = new int[written.length + 1];
            for (int at = 0; at < written.length; at++) {
                written[at].run(in, values);
                starts[at + 1] = values.length();
            }
            byte[] bytes = in.leave(values).toByteArray();
            for (int at = 0; at < sources.length; at++) {
                int source = sources[at];
                out.append(source < 0 ? defaults[at] : Arrays.copyOfRange(bytes, starts[source], starts[source + 1]));
            }
        };
    }

    /** The reader's field of the same name, or else the one that has the name as an alias. */
    private static @Nullable Field target(Field written, Schema reader) {
        Stream<Field> renamed =
                reader.getFields().stream().filter(field -> field.aliases().contains(written.name()));
        return Optional.ofNullable(reader.getField(written.name()))
                .or(renamed::findFirst)
                .orElse(null);
    }

    private static Affinity affinity(Schema writer, Schema branch) {
        if (writer.getType() != branch.getType()) {
            return Affinity.OTHER_KIND;
        }
        if (writer.getFullName().equals(branch.getFullName())) {
            return Affinity.SAME;
        }
        return branch.getAliases().contains(writer.getFullName()) ? Affinity.ALIAS : Affinity.OTHER_NAME;
    }

    private static boolean namesMatch(Schema writer, Schema reader) {
        Stream<String> names = Stream.concat(Stream.of(reader.getName()), reader.getAliases().stream());
        return names.anyMatch(name -> name.substring(name.lastIndexOf('.') + 1).equals(writer.getName()));
    }

    /** A missing logical type matches any other. */
    private static boolean logicalTypesFit(Schema writer, Schema reader) {
        String written = logicalType(writer);
        String read = logicalType(reader);
        return written == null || read == null || written.equals(read);
    }

    private static List<String> branchNames(Schema union) {
        return union.getTypes().stream()
                .filter(AvroSchemas::isNamed)
                .map(Schema::getFullName)
                .toList();
    }

    private static <T> List<T> ofFields(Schema record, Function<Field, T> part) {
        return record.getFields().stream().map(part).toList();
    }

    private static boolean startsWith(List<String> all, List<String> first) {
        return all.size() >= first.size() && all.subList(0, first.size()).equals(first);
    }

    private DecodeException mismatch(String what) {
        return new DecodeException(path.isEmpty() ? what : "at `" + String.join(".", path) + "`: " + what);
    }
}
