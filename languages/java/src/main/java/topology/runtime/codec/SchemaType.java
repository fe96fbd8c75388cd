// Connects a generated type to its schema and to the encoding of that schema's format.

package topology.runtime.codec;

import java.nio.ByteBuffer;
import java.util.function.BiConsumer;
import java.util.function.Function;

/** Encodes and decodes the values of one schema, without the framing of the wire format. */
public interface SchemaType<T> {
    /** The registered schema. */
    Contract contract();

    /** Decodes all bytes from an offset on. */
    T read(byte[] bytes, int offset);

    /** Returns the prefix, followed by the encoded value. */
    byte[] write(byte[] prefix, T value);

    /** The same type with the encoding for keys, in which equal values have equal bytes in all languages. */
    default SchemaType<T> forKeys() {
        return this;
    }

    /**
     * The same schema, with an existing {@code SpecificRecord}, protoc or Jackson class for the values.
     *
     * @throws IllegalArgumentException if the class has another schema
     */
    default <C> SchemaType<C> withClass(Class<C> type) {
        return contract().kind() == Contract.Kind.JSON ? new JacksonType<>(this, type) : new SpecificType<>(this, type);
    }

    /** The type of an Avro schema. */
    static <T> SchemaType<T> avro(Contract contract, Function<AvroReader, T> read, BiConsumer<AvroWriter, T> write) {
        boolean isBytes = BytesRoot.isRootOf(contract);
        return new SchemaType<>() {
            @Override
            public Contract contract() {
                return contract;
            }

            @Override
            public T read(byte[] bytes, int offset) {
                AvroReader in = isBytes ? BytesRoot.reader(bytes, offset) : new AvroReader(bytes, offset);
                T value = read.apply(in);
                in.finish();
                return value;
            }

            @Override
            public byte[] write(byte[] prefix, T value) {
                AvroWriter out = new AvroWriter(prefix);
                write.accept(out, value);
                return isBytes ? BytesRoot.withoutLength(out.toByteArray(), prefix.length) : out.toByteArray();
            }
        };
    }

    /** The type of a JSON Schema. */
    static <T> SchemaType<T> json(Contract contract, JsonReader.Decoder<T> read, BiConsumer<JsonWriter, T> write) {
        return json(contract, read, write, false);
    }

    private static <T> SchemaType<T> json(
            Contract contract, JsonReader.Decoder<T> read, BiConsumer<JsonWriter, T> write, boolean isKey) {
        return new SchemaType<>() {
            @Override
            public SchemaType<T> forKeys() {
                return json(contract, read, write, true);
            }

            @Override
            public Contract contract() {
                return contract;
            }

            @Override
            public T read(byte[] bytes, int offset) {
                return read.read(new JsonReader(), Json.parse(Utf8.decode(bytes, offset, bytes.length - offset)));
            }

            @Override
            public byte[] write(byte[] prefix, T value) {
                JsonWriter out = new JsonWriter(isKey);
                write.accept(out, value);
                byte[] body = Utf8.encode(out.toString());
                return ByteBuffer.allocate(prefix.length + body.length)
                        .put(prefix)
                        .put(body)
                        .array();
            }
        };
    }
}
