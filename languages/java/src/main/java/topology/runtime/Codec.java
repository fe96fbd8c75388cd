// Converts the keys or the values of one topic, except nulls.

package topology.runtime;

import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.kafka.common.header.Headers;
import org.jspecify.annotations.Nullable;

interface Codec<T> {
    byte[] encode(T value);

    /** Encodes a value without asking the registry. The result can be framed after {@code lookUp}. */
    default Unframed encodeUnframed(T value) {
        return Unframed.of(encode(value));
    }

    /** Decodes a value, and waits for the registry if its schema id is new. {@code arrived} is a nano time. */
    T decode(byte[] bytes, Waiter waiter, long arrived);

    /** Decodes a value of a record whose headers may name the schema. */
    default T decode(byte[] bytes, Headers headers, Waiter waiter, long arrived) {
        return decode(bytes, waiter, arrived);
    }

    /** The schema that a payload names, for which it waits as {@code decode} does; null without a registered id. */
    default Registry.@Nullable Writer writerOf(byte[] bytes, Waiter waiter, long arrived) {
        return null;
    }

    /** Looks up the ids of the schemas. Those that are only read need not be registered. */
    default void lookUp(Waiter waiter, boolean isWritten) {}

    record Unframed(byte @Nullable [] body, Supplier<byte @Nullable []> framed) {
        /** Bytes that need no frame. */
        static Unframed of(byte @Nullable [] bytes) {
            return new Unframed(bytes, () -> bytes);
        }
    }

    record Plain<T>(Function<T, byte[]> encoder, Function<byte[], T> decoder) implements Codec<T> {
        @Override
        public byte[] encode(T value) {
            return encoder.apply(value);
        }

        @Override
        public T decode(byte[] bytes, Waiter waiter, long arrived) {
            return decoder.apply(bytes);
        }
    }
}
