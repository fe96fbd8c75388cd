// Plain JSON of several schemas, whose type a header names.

package topology.runtime;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.Headers;
import topology.runtime.codec.DecodeException;

final class TypeHeaderCodec<T> implements Codec<T> {
    private final List<Format.Alternative<T, ?>> alternatives;
    private final String name;
    /** The value of the header for each alternative. */
    private final List<String> texts;

    /** The first header of each alternative is the type header. */
    TypeHeaderCodec(List<Format.Alternative<T, ?>> alternatives, List<List<Map.Entry<String, String>>> headers) {
        this.alternatives = alternatives;
        name = headers.get(0).get(0).getKey();
        texts = headers.stream().map(own -> own.get(0).getValue()).toList();
    }

    @Override
    public byte[] encode(T value) {
        return write(alternatives.get(Format.indexOf(alternatives, value)), value);
    }

    @Override
    public T decode(byte[] bytes, Waiter waiter, long arrived) {
        return decode(bytes, Outgoing.headersOf(List.of()), waiter, arrived);
    }

    @Override
    public T decode(byte[] bytes, Headers headers, Waiter waiter, long arrived) {
        Header header = headers.lastHeader(name);
        String text =
                header == null || header.value() == null ? "" : new String(header.value(), StandardCharsets.UTF_8);
        int index = texts.indexOf(text);
        if (index < 0) {
            String found = text.isEmpty() ? "missing" : "`" + text + "`";
            String expected = String.join("`, `", texts);
            throw new DecodeException(
                    "the header `" + name + "` is " + found + ", but must be one of `" + expected + "`");
        }
        return read(alternatives.get(index), bytes);
    }

    private static <T, B> byte[] write(Format.Alternative<T, B> alternative, T value) {
        B content = Objects.requireNonNull(alternative.unwrap().apply(value));
        return alternative.type().write(new byte[0], content);
    }

    private static <T, B> T read(Format.Alternative<T, B> alternative, byte[] bytes) {
        return alternative.wrap().apply(alternative.type().read(bytes, 0));
    }
}
