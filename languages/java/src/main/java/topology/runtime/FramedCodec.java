// The wire format of the schema registry: a zero byte, the schema id, the message indexes of Protobuf, and the body.
// It never registers a schema, and a registry that is down never makes a record poison.

package topology.runtime;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.apache.kafka.common.header.Headers;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import topology.runtime.codec.AvroResolver;
import topology.runtime.codec.Contract;
import topology.runtime.codec.DecodeException;
import topology.runtime.codec.EncodeException;
import topology.runtime.codec.ProtobufOutline;
import topology.runtime.codec.SchemaType;

final class FramedCodec<T> implements Codec<T> {
    private static final Logger LOG = LoggerFactory.getLogger(FramedCodec.class);
    static final int HEADER_LENGTH = 5;
    /** How long a missing schema is requested again, because a follower of the registry may lag behind. */
    private static final long LAG_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final Duration LAG_BACKOFF = Duration.ofMillis(250);
    private static final long UNREGISTERED_NANOS = TimeUnit.SECONDS.toNanos(10);
    /** Arbitrary bytes can look like any id. */
    private static final int MAX_UNREGISTERED = 1000;

    private record Reading<T>(int id, Registry.Writer writer, Function<byte[], T> decoder) {}

    /** A schema that the service was compiled with. */
    private final class Local<B> {
        final Format.Alternative<T, B> alternative;
        final SchemaType<B> type;
        final Contract contract;
        final String subject;
        /** The bytes before the body, once the id is known. */
        volatile byte @Nullable [] frame;

        Local(Format.Alternative<T, B> alternative) {
            this.alternative = alternative;
            type = side.isKey() ? alternative.type().forKeys() : alternative.type();
            contract = type.contract();
            // The prefix of an environment follows the registry context.
            String declared = alternative.subject();
            int start = declared.startsWith(":.") ? declared.indexOf(':', 1) + 1 : 0;
            subject = declared.substring(0, start) + side.prefix() + declared.substring(start);
        }

        T read(byte[] bytes, int offset) {
            return alternative.wrap().apply(type.read(bytes, offset));
        }

        byte @Nullable [] write(T value) {
            B own = alternative.unwrap().apply(value);
            if (own == null) {
                return null;
            }
            byte[] known = frame;
            return type.write(known != null ? known : lookUp(), own);
        }

        @Nullable
        Unframed writeUnframed(T value) {
            B own = alternative.unwrap().apply(value);
            if (own == null) {
                return null;
            }
            byte[] body = type.write(new byte[0], own);
            return new Unframed(body, () -> ByteBuffer.allocate(frame.length + body.length)
                    .put(frame)
                    .put(body)
                    .array());
        }

        byte[] lookUp() {
            int id = side.version() > 0 && locals.size() == 1
                    ? side.registry().pinnedId(subject, side.version(), contract, side.prefix())
                    : side.registry().idOf(subject, contract, side.prefix());
            boolean isProtobuf = contract.kind() == Contract.Kind.PROTOBUF;
            byte[] indexes = isProtobuf ? ProtobufOutline.encode(contract.indexes()) : new byte[0];
            ByteBuffer found = ByteBuffer.allocate(HEADER_LENGTH + indexes.length)
                    .put((byte) 0)
                    .putInt(id)
                    .put(indexes);
            frame = found.array();
            Function<byte[], T> decoder =
                    isProtobuf ? messages(id, contract.source().text()) : bytes -> read(bytes, HEADER_LENGTH);
            Registry.Writer own = new Registry.Writer(
                    contract.kind().name(), contract.source().text(), List.of());
            readings.put(id, new Reading<>(id, own, decoder));
            return found.array();
        }
    }

    private final Format.Side side;
    private final List<Local<?>> locals = new ArrayList<>();
    private final Map<Integer, Reading<T>> readings = new ConcurrentHashMap<>();
    /** When each id was found to be unregistered. */
    private final Map<Integer, Long> unregistered = new ConcurrentHashMap<>();
    /** The reading of the previous record. It is immutable, so threads may race for it. */
    private @Nullable Reading<T> last;

    FramedCodec(List<Format.Alternative<T, ?>> alternatives, Format.Side side) {
        this.side = side;
        for (Format.Alternative<T, ?> alternative : alternatives) {
            locals.add(new Local<>(alternative));
        }
    }

    @Override
    public byte[] encode(T value) {
        for (Local<?> local : locals) {
            byte[] bytes = local.write(value);
            if (bytes != null) {
                return bytes;
            }
        }
        throw new EncodeException("the value is none of " + expected());
    }

    @Override
    public Unframed encodeUnframed(T value) {
        return locals.stream()
                .map(local -> local.writeUnframed(value))
                .filter(Objects::nonNull)
                .findFirst()
                .orElseThrow(() -> new EncodeException("the value is none of " + expected()));
    }

    @Override
    public T decode(byte[] bytes, Waiter waiter, long arrived) {
        return reading(bytes, waiter, arrived).decoder().apply(bytes);
    }

    @Override
    public Registry.@Nullable Writer writerOf(byte[] bytes, Waiter waiter, long arrived) {
        try {
            return reading(bytes, waiter, arrived).writer();
        } catch (DecodeException e) {
            return null;
        }
    }

    private Reading<T> reading(byte[] bytes, Waiter waiter, long arrived) {
        if (bytes.length < HEADER_LENGTH || bytes[0] != 0) {
            String found = bytes.length < HEADER_LENGTH
                    ? bytes.length + " bytes"
                    : "first byte 0x" + HexFormat.of().toHexDigits(bytes[0]);
            throw new DecodeException(
                    "it is not framed: expected a zero byte and a four-byte schema id, found " + found);
        }
        int id = bytes[1] << 24 | (bytes[2] & 0xff) << 16 | (bytes[3] & 0xff) << 8 | bytes[4] & 0xff;
        Reading<T> reading = last;
        if (reading == null || reading.id() != id) {
            reading = readings.get(id);
            last = reading = reading != null ? reading : fetch(id, waiter, arrived);
        }
        return reading;
    }

    /**
     * The header has precedence. But a program that passes headers on may have copied it from another record, so it is
     * ignored if the bytes can be decoded only without it.
     */
    @Override
    public T decode(byte[] bytes, Headers headers, Waiter waiter, long arrived) {
        byte[] prefixed = IdHeader.withPrefix(headers.lastHeader(side.isKey() ? IdHeader.KEY : IdHeader.VALUE), bytes);
        if (prefixed == null) {
            return decode(bytes, waiter, arrived);
        }
        try {
            return decode(prefixed, waiter, arrived);
        } catch (DecodeException withHeader) {
            try {
                return decode(bytes, waiter, arrived);
            } catch (DecodeException withoutHeader) {
                withHeader.addSuppressed(withoutHeader);
                throw withHeader;
            }
        }
    }

    @Override
    public void lookUp(Waiter waiter, boolean isWritten) {
        for (Local<?> local : locals) {
            long until = System.nanoTime() + (isWritten ? LAG_NANOS : 0);
            try {
                ask(local::lookUp, "waiting for the schema registry", waiter, until, true);
            } catch (RegistryException e) {
                if (isWritten || e.reason() != RegistryException.Reason.NOT_FOUND) {
                    throw e;
                }
                LOG.warn("the service's reader schema is not registered under subject `{}`", local.subject);
            }
        }
    }

    private Reading<T> fetch(int id, Waiter waiter, long arrived) {
        Long asked = unregistered.get(id);
        // The registry has no negative ids, and might refuse the request instead of answering it.
        boolean mayExist = id >= 0 || IdHeader.guidOf(id) != null;
        if (mayExist && (asked == null || System.nanoTime() - asked > UNREGISTERED_NANOS)) {
            try {
                String what = "waiting for the registry to return schema id " + IdHeader.display(id);
                List<String> subjects = locals.stream().map(it -> it.subject).toList();
                Registry.Writer writer =
                        ask(() -> side.registry().schema(id, subjects), what, waiter, arrived + LAG_NANOS, false);
                return readings.computeIfAbsent(id, unused -> new Reading<>(id, writer, decoder(id, writer)));
            } catch (RegistryException e) {
                if (unregistered.size() >= MAX_UNREGISTERED) {
                    unregistered.clear();
                }
                unregistered.put(id, System.nanoTime());
            }
        }
        throw new DecodeException("the registry has no schema with id " + IdHeader.display(id));
    }

    /** Repeats a request until the registry answers it. Until {@code lagEnd}, "not found" is not an answer. */
    private static <R> R ask(Supplier<R> request, String what, Waiter waiter, long lagEnd, boolean mayBeRefused) {
        Backoff backoff = Backoff.startup();
        try (Readiness.Stall stall = waiter.stall()) {
            while (true) {
                try {
                    return request.get();
                } catch (RegistryException e) {
                    boolean isMissing = e.reason() == RegistryException.Reason.NOT_FOUND;
                    boolean isRefused = mayBeRefused && e.reason() == RegistryException.Reason.REFUSED;
                    if (isRefused || isMissing && System.nanoTime() - lagEnd >= 0) {
                        throw e;
                    }
                    if (!isMissing) {
                        stall.report(what + ": " + e.getMessage());
                    }
                    waiter.pause(isMissing ? LAG_BACKOFF : backoff.next());
                }
            }
        }
    }

    private Function<byte[], T> decoder(int id, Registry.Writer writer) {
        try {
            Local<?> local = localFor(writer);
            if (local.contract.kind() == Contract.Kind.PROTOBUF) {
                return messages(id, writer.text());
            }
            AvroResolver.Conversion conversion = local.contract.kind() == Contract.Kind.AVRO
                    ? AvroResolver.resolve(writer.text(), writer.references(), local.contract.definition())
                    : null;
            return conversion == null
                    ? bytes -> local.read(bytes, HEADER_LENGTH)
                    : bytes -> local.read(conversion.apply(bytes, HEADER_LENGTH), 0);
        } catch (DecodeException e) {
            String reason =
                    "schema id " + IdHeader.display(id) + " cannot be read as " + expected() + ": " + e.getMessage();
            return bytes -> {
                throw new DecodeException(reason);
            };
        }
    }

    /** Finds the reader's schema by format and, if there are several, by name. */
    private Local<?> localFor(Registry.Writer writer) {
        String name = writer.recordName();
        for (Local<?> local : locals) {
            Contract contract = local.contract;
            // A Protobuf record identifies its message itself.
            boolean hasName = locals.size() == 1
                    || contract.kind() == Contract.Kind.PROTOBUF
                    || contract.name().equals(name);
            if (hasName && contract.kind().name().equals(writer.kind())) {
                return local;
            }
        }
        throw new DecodeException("it is " + writer.kind() + (name == null ? "" : " `" + name + "`"));
    }

    private Function<byte[], T> messages(int id, String text) {
        ProtobufOutline outline = new ProtobufOutline(text);
        return bytes -> {
            for (Local<?> local : locals) {
                byte[] own = local.frame;
                if (own != null
                        && own.length <= bytes.length
                        && Arrays.equals(own, 0, own.length, bytes, 0, own.length)) {
                    return local.read(bytes, own.length);
                }
            }
            ProtobufOutline.Found found = outline.find(bytes, HEADER_LENGTH);
            for (Local<?> local : locals) {
                if (local.contract.kind() == Contract.Kind.PROTOBUF
                        && local.contract.name().equals(found.name())) {
                    return local.read(bytes, found.offset());
                }
            }
            throw new DecodeException(
                    "it is `" + found.name() + "` of schema id " + IdHeader.display(id) + ", not " + expected());
        };
    }

    private String expected() {
        return locals.stream()
                .map(local -> local.contract.kind() + " `" + local.contract.name() + "`")
                .collect(Collectors.joining(", "));
    }
}
