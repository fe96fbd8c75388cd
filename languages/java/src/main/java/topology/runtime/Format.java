// The formats of keys and values. Those without a schema have the bytes of Kafka's built-in serializers.

package topology.runtime;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import topology.runtime.codec.DecodeException;
import topology.runtime.codec.SchemaType;
import topology.runtime.codec.Utf8;

/** How the keys or the values of a topic are encoded. */
public final class Format<T> {
    /** Always null. */
    public static final Format<Void> NOTHING =
            new Format<Void>(side -> new Codec.Plain<>(unused -> null, unused -> null)).orNull();
    /** Raw bytes. They are copied, because records are written after the handler has returned. */
    public static final Format<byte[]> BYTES = plain(byte[]::clone, byte[]::clone);
    /** UTF-8. */
    public static final Format<String> STRING = plain(Utf8::encode, bytes -> Utf8.decode(bytes, 0, bytes.length));
    /** 32 bits, big endian. */
    public static final Format<Integer> INT = plain(
            value -> ByteBuffer.allocate(Integer.BYTES).putInt(value).array(),
            bytes -> sized(bytes, Integer.BYTES).getInt());
    /** 64 bits, big endian. */
    public static final Format<Long> LONG = plain(
            value -> ByteBuffer.allocate(Long.BYTES).putLong(value).array(),
            bytes -> sized(bytes, Long.BYTES).getLong());
    /** A floating-point number of 64 bits, big endian. */
    public static final Format<Double> DOUBLE = plain(
            value -> ByteBuffer.allocate(Double.BYTES).putDouble(value).array(),
            bytes -> sized(bytes, Double.BYTES).getDouble());

    /**
     * One of the schemas of a topic's keys or values.
     *
     * @param wrap converts a value of the schema to the topic's type
     * @param unwrap the inverse, which returns null for a value of another schema
     */
    public record Alternative<T, B>(
            String subject, SchemaType<B> type, Function<B, T> wrap, Function<T, @Nullable B> unwrap) {}

    /** The keys or the values of a topic on a cluster. The prefix is that of its subjects. Version 0 pins none. */
    record Side(
            boolean isKey,
            String prefix,
            Registry registry,
            int version,
            List<List<Map.Entry<String, String>>> headers) {}

    private final Function<Side, Codec<T>> codec;
    /** Empty for a format without a schema. */
    private final Supplier<List<Alternative<T, ?>>> alternatives;

    /** The type of JSON without a schema id. */
    private final @Nullable SchemaType<T> plainJson;

    final boolean isNullable;

    private Format(Function<Side, Codec<T>> codec) {
        this(codec, List::of, false);
    }

    private Format(Function<Side, Codec<T>> codec, Supplier<List<Alternative<T, ?>>> alternatives, boolean isNullable) {
        this(codec, alternatives, null, isNullable);
    }

    private Format(
            Function<Side, Codec<T>> codec,
            Supplier<List<Alternative<T, ?>>> alternatives,
            @Nullable SchemaType<T> plainJson,
            boolean isNullable) {
        this.plainJson = plainJson;
        this.codec = codec;
        this.alternatives = alternatives;
        this.isNullable = isNullable;
    }

    /** The wire format of the schema registry, with one schema. */
    public static <T> Format<T> of(String subject, SchemaType<T> type) {
        return oneOf(List.of(new Alternative<T, T>(subject, type, value -> value, value -> value)));
    }

    /** The wire format of the schema registry, with several schemas. */
    public static <T> Format<T> oneOf(List<Alternative<T, ?>> alternatives) {
        return new Format<>(side -> new FramedCodec<>(alternatives, side), () -> alternatives, false);
    }

    /** A JSON document without a schema id, which needs no registry. */
    public static <T> Format<T> plainJson(SchemaType<T> type) {
        byte[] noPrefix = {};
        Function<Side, Codec<T>> codec = side -> {
            SchemaType<T> own = side.isKey() ? type.forKeys() : type;
            Function<T, byte[]> encoder = value -> own.write(noPrefix, value);
            return new Codec.Plain<>(
                    side.isKey() ? encoder.andThen(Format::asInConnect) : encoder, bytes -> own.read(bytes, 0));
        };
        return new Format<>(codec, List::of, type, false);
    }

    /** A Protobuf message without a schema id and message indexes, which needs no registry. */
    public static <T> Format<T> plainProtobuf(SchemaType<T> type) {
        byte[] noPrefix = {};
        return plain(value -> type.write(noPrefix, value), bytes -> type.read(bytes, 0));
    }

    /** A format that is created when its topic is bound, so that a failure affects no other topic. */
    public static <T> Format<T> lazy(Supplier<Format<T>> format) {
        return new Format<>(side -> format.get().bind(side), () -> format.get().alternatives.get(), false);
    }

    /** This format, or null: a null key, or the tombstone of a compacted topic. */
    public Format<T> orNull() {
        return new Format<>(codec, alternatives, plainJson, true);
    }

    /** These JSON Schemas without a schema id. The first constant header of the topic names the schema of a value. */
    public Format<T> byTypeHeader() {
        return new Format<>(side -> new TypeHeaderCodec<>(alternatives(), side.headers()), alternatives, isNullable);
    }

    List<Alternative<T, ?>> alternatives() {
        return alternatives.get();
    }

    /** The position of a value's schema, which is 0 unless there are several. */
    static <T> int indexOf(List<Alternative<T, ?>> alternatives, T value) {
        int index = alternatives.size() - 1;
        while (index > 0 && alternatives.get(index).unwrap().apply(value) == null) {
            index--;
        }
        return Math.max(index, 0);
    }

    /** {@code what} names the keys or the values of a topic, for errors. */
    <C> Format<C> withClass(Class<C> type, String what) {
        if (plainJson != null) {
            Format<C> bound = plainJson(plainJson.withClass(type));
            return isNullable ? bound.orNull() : bound;
        }
        List<Alternative<T, ?>> alternatives = this.alternatives.get();
        if (alternatives.size() != 1) {
            String reason = alternatives.isEmpty()
                    ? "they have no schema id"
                    : "they have several schemas\n  help: list the class in `package.java.classes` of the manifest";
            throw new IllegalArgumentException("cannot bind class `" + type.getName() + "` to " + what + ": " + reason);
        }
        Alternative<T, ?> only = alternatives.get(0);
        Format<C> bound = of(only.subject(), only.type().withClass(type));
        return isNullable ? bound.orNull() : bound;
    }

    Codec<T> bind(Side side) {
        return codec.apply(side);
    }

    private static <T> Format<T> plain(Function<T, byte[]> encoder, Function<byte[], T> decoder) {
        return new Format<>(side -> new Codec.Plain<>(encoder, decoder));
    }

    /** Kafka Connect escapes surrogates, and writes escapes in upper case. The partition of a key depends on that. */
    private static byte[] asInConnect(byte[] json) {
        String text = Utf8.decode(json, 0, json.length);
        StringBuilder out = new StringBuilder(text.length());
        int at = 0;
        while (at < text.length()) {
            char unit = text.charAt(at++);
            if (Character.isSurrogate(unit)) {
                out.append("\\u").append(Integer.toHexString(unit).toUpperCase(Locale.ROOT));
            } else if (unit != '\\') {
                out.append(unit);
            } else if (text.charAt(at) == 'u') {
                out.append("\\u").append(text.substring(at + 1, at + 5).toUpperCase(Locale.ROOT));
                at += 5;
            } else {
                out.append(unit).append(text.charAt(at++));
            }
        }
        return Utf8.encode(out.toString());
    }

    private static ByteBuffer sized(byte[] bytes, int size) {
        if (bytes.length != size) {
            throw new DecodeException("expected " + size + " bytes, found " + bytes.length);
        }
        return ByteBuffer.wrap(bytes);
    }
}
