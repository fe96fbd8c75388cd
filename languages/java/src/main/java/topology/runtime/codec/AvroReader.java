// Reads Avro's binary encoding from untrusted bytes. Unlike Avro's `BinaryDecoder`, it refuses malformed Booleans,
// integers and strings, as Rust services do, so that all languages agree on which records are poison.

package topology.runtime.codec;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Function;
import org.apache.kafka.common.utils.Bytes;
import org.jspecify.annotations.Nullable;

/** A cursor over one Avro value. Every method throws {@link DecodeException} if the bytes do not match. */
public final class AvroReader {
    private static final int MAX_DEPTH = 512;
    /** Items without bytes cost memory that the length of the input does not limit. */
    private static final int MAX_EMPTY_ITEMS = 65_536;

    private static final int UUID_LENGTH = 36;

    private final byte[] bytes;
    private int position;
    private int depth;
    private int emptyItems;

    AvroReader(byte[] bytes, int offset) {
        this.bytes = bytes;
        this.position = offset;
    }

    /** Decodes the default of a field from the hexadecimal digits of its encoding. */
    public static <T> T decodeDefault(String hex, Function<AvroReader, T> read) {
        return read.apply(new AvroReader(HexFormat.of().parseHex(hex), 0));
    }

    /** Begins a record. */
    public void enter() {
        if (++depth > MAX_DEPTH) {
            throw new DecodeException("its records are nested more than " + MAX_DEPTH + " deep");
        }
    }

    /** Ends a record, and returns it. */
    public <T> T leave(T record) {
        depth--;
        return record;
    }

    int position() {
        return position;
    }

    void finish() {
        if (position < bytes.length) {
            throw new DecodeException((bytes.length - position) + " bytes follow the value");
        }
    }

    /** Reads a {@code null}. */
    public @Nullable Void readNull() {
        return null;
    }

    /** Reads a {@code boolean}. */
    public boolean readBoolean() {
        byte value = bytes[take(1)];
        if (value != 0 && value != 1) {
            throw malformed("a Boolean is neither 0 nor 1");
        }
        return value == 1;
    }

    /** Reads an {@code int}. */
    public int readInt() {
        long value = readLong();
        if (value != (int) value) {
            throw malformed("an int has more than 32 bits");
        }
        return (int) value;
    }

    /** Reads a {@code long}. */
    public long readLong() {
        long zigzag = 0;
        for (int shift = 0; ; shift += 7) {
            int next = bytes[take(1)] & 0xff;
            if (shift == 63 && next > 1) {
                throw malformed("a long has more than 64 bits");
            }
            zigzag |= (long) (next & 0x7f) << shift;
            if (next < 0x80) {
                return (zigzag >>> 1) ^ -(zigzag & 1);
            }
        }
    }

    /** Reads a {@code float}. */
    public float readFloat() {
        return Float.intBitsToFloat((int) littleEndian(Float.BYTES));
    }

    /** Reads a {@code double}. */
    public double readDouble() {
        return Double.longBitsToDouble(littleEndian(Double.BYTES));
    }

    /** Reads {@code bytes}. */
    public Bytes readBytes() {
        return readFixed(readInt());
    }

    /** Reads a {@code fixed}. */
    public Bytes readFixed(int size) {
        int start = take(size);
        return new Bytes(Arrays.copyOfRange(bytes, start, start + size));
    }

    /** Reads a {@code string}. */
    public String readString() {
        int length = readInt();
        return Utf8.decode(bytes, take(length), length);
    }

    /** Reads the position of a symbol or of a union branch. */
    public int readIndex(int count) {
        long index = readLong();
        if (index < 0 || index >= count) {
            throw malformed("index " + index + " is not one of " + count + " symbols or branches");
        }
        return (int) index;
    }

    /** Reads the index of a union with one branch, and then its value. */
    public <T> T readOnlyBranch(Function<AvroReader, T> branch) {
        readIndex(1);
        return branch.apply(this);
    }

    /** Reads an {@code array}. */
    public <T> List<T> readList(Function<AvroReader, T> item) {
        List<T> items = new ArrayList<>();
        for (long count = readBlock(); count > 0; count = readBlock()) {
            for (; count > 0; count--) {
                int start = position;
                items.add(item.apply(this));
                if (position == start && ++emptyItems > MAX_EMPTY_ITEMS) {
                    throw malformed("its arrays have more than " + MAX_EMPTY_ITEMS + " empty items");
                }
            }
        }
        return Collections.unmodifiableList(items);
    }

    /** Reads a {@code map}. */
    public <T> Map<String, T> readMap(Function<AvroReader, T> value) {
        Map<String, T> entries = new LinkedHashMap<>();
        for (long count = readBlock(); count > 0; count = readBlock()) {
            for (; count > 0; count--) {
                entries.put(readString(), value.apply(this));
            }
        }
        return Collections.unmodifiableMap(entries);
    }

    /** Reads a {@code date}. */
    public LocalDate readDate() {
        return LocalDate.ofEpochDay(readInt());
    }

    /** Reads a time of day whose unit is this fraction of a second. */
    public LocalTime readTime(int perSecond) {
        long value = readLong();
        if (value < 0 || value >= 86_400L * perSecond) {
            throw malformed("the time " + value + " is not within a day");
        }
        return LocalTime.ofNanoOfDay(value * (1_000_000_000 / perSecond));
    }

    /** Reads a timestamp whose unit is this fraction of a second. */
    public Instant readTimestamp(int perSecond) {
        long value = readLong();
        long nanos = (long) Math.floorMod(value, perSecond) * (1_000_000_000 / perSecond);
        return Instant.ofEpochSecond(Math.floorDiv(value, perSecond), nanos);
    }

    /** Reads a local timestamp whose unit is this fraction of a second. */
    public LocalDateTime readLocalTimestamp(int perSecond) {
        return LocalDateTime.ofInstant(readTimestamp(perSecond), ZoneOffset.UTC);
    }

    /** Reads a {@code decimal} from {@code bytes}. */
    public BigDecimal readDecimal(int scale) {
        return readFixedDecimal(readInt(), scale);
    }

    /** Reads a {@code decimal} from a {@code fixed}. */
    public BigDecimal readFixedDecimal(int size, int scale) {
        return new BigDecimal(size == 0 ? BigInteger.ZERO : new BigInteger(bytes, take(size), size), scale);
    }

    /** Reads a {@code uuid} from a {@code string}. */
    public UUID readUuid() {
        String text = readString();
        // `UUID.fromString` also accepts signs, and groups of other lengths.
        boolean isValid = text.length() == UUID_LENGTH;
        for (int at = 0; isValid && at < UUID_LENGTH; at++) {
            char next = text.charAt(at);
            isValid = at == 8 || at == 13 || at == 18 || at == 23 ? next == '-' : HexFormat.isHexDigit(next);
        }
        if (!isValid) {
            throw malformed("a string is not a UUID");
        }
        return UUID.fromString(text);
    }

    /** Reads a {@code uuid} from a {@code fixed}. */
    public UUID readFixedUuid() {
        return new UUID(Long.reverseBytes(littleEndian(Long.BYTES)), Long.reverseBytes(littleEndian(Long.BYTES)));
    }

    /** Reads a {@code duration}. */
    public AvroDuration readDuration() {
        return new AvroDuration(littleEndian(Integer.BYTES), littleEndian(Integer.BYTES), littleEndian(Integer.BYTES));
    }

    /** Reads the number of items in the next block of an array or a map; 0 after the last block. */
    private long readBlock() {
        long count = readLong();
        if (count >= 0) {
            return count;
        }
        // A negative count is followed by the size of the block.
        if (count == Long.MIN_VALUE || readLong() < 0) {
            throw malformed("a block has a negative size");
        }
        return -count;
    }

    private long littleEndian(int size) {
        int start = take(size);
        long value = 0;
        for (int at = size - 1; at >= 0; at--) {
            value = value << Byte.SIZE | bytes[start + at] & 0xff;
        }
        return value;
    }

    /** Advances over some bytes, and returns their start. */
    private int take(int length) {
        if (length < 0 || length > bytes.length - position) {
            throw malformed(length < 0 ? "a length is negative" : "it is truncated");
        }
        position += length;
        return position - length;
    }

    private DecodeException malformed(String what) {
        return new DecodeException(what + " at byte " + position);
    }
}
