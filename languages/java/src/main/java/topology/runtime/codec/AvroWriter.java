// Writes Avro's binary encoding. Equal values have equal bytes in all languages, so a key has one partition.

package topology.runtime.codec;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.BiConsumer;
import org.apache.avro.io.BinaryData;
import org.apache.kafka.common.utils.Bytes;
import org.jspecify.annotations.Nullable;

/** A buffer for one Avro value. A method throws {@link EncodeException} if the schema cannot hold the value. */
public final class AvroWriter {
    private static final int MAX_VARINT_BYTES = 10;

    private byte[] bytes;
    private int length;

    AvroWriter(byte[] prefix) {
        bytes = Arrays.copyOf(prefix, prefix.length + 120);
        length = prefix.length;
    }

    byte[] toByteArray() {
        return Arrays.copyOf(bytes, length);
    }

    int length() {
        return length;
    }

    /** Writes a {@code null}. */
    public void writeNull(@Nullable Void value) {}

    /** Writes a {@code boolean}. */
    public void writeBoolean(boolean value) {
        length += BinaryData.encodeBoolean(value, reserve(1), length);
    }

    /** Writes an {@code int}, a {@code long}, or the position of a symbol or of a union branch. */
    public void writeLong(long value) {
        length += BinaryData.encodeLong(value, reserve(MAX_VARINT_BYTES), length);
    }

    /** Writes a {@code float}. */
    public void writeFloat(float value) {
        length += BinaryData.encodeFloat(value, reserve(Float.BYTES), length);
    }

    /** Writes a {@code double}. */
    public void writeDouble(double value) {
        length += BinaryData.encodeDouble(value, reserve(Double.BYTES), length);
    }

    /** Writes {@code bytes}. */
    public void writeBytes(Bytes value) {
        writeSized(value.get());
    }

    /** Writes a {@code fixed}. */
    public void writeFixed(Bytes value) {
        append(value.get());
    }

    /** Writes a {@code string}. */
    public void writeString(String value) {
        writeSized(Utf8.encode(value));
    }

    /** Writes the branch of a union of null and one other type, and returns whether the value must follow. */
    public boolean writePresence(@Nullable Object value, int nullIndex) {
        writeLong(value == null ? nullIndex : 1 - nullIndex);
        return value != null;
    }

    /** Writes an {@code array}. */
    public <T> void writeList(List<T> items, BiConsumer<AvroWriter, T> item) {
        if (!items.isEmpty()) {
            writeLong(items.size());
            for (T next : items) {
                item.accept(this, next);
            }
        }
        writeLong(0);
    }

    /** Writes a {@code map}, in the order of its keys. */
    public <T> void writeMap(Map<String, T> entries, BiConsumer<AvroWriter, T> value) {
        if (!entries.isEmpty()) {
            writeLong(entries.size());
            for (Map.Entry<String, T> entry : Utf8.sorted(entries)) {
                writeString(entry.getKey());
                value.accept(this, entry.getValue());
            }
        }
        writeLong(0);
    }

    /** Writes a {@code date}. */
    public void writeDate(LocalDate value) {
        long days = value.toEpochDay();
        if (days != (int) days) {
            throw new EncodeException("the date " + value + " is out of the range of Avro's `date`");
        }
        writeLong(days);
    }

    /** Writes a time of day, truncated to this fraction of a second. */
    public void writeTime(LocalTime value, int perSecond) {
        writeLong(value.toNanoOfDay() / (1_000_000_000 / perSecond));
    }

    /** Writes a timestamp, truncated to this fraction of a second. */
    public void writeTimestamp(Instant value, int perSecond) {
        long seconds = value.getEpochSecond();
        long fraction = value.getNano() / (1_000_000_000 / perSecond);
        // Without the borrow, the product would overflow for the earliest timestamps.
        int borrow = seconds < 0 ? 1 : 0;
        try {
            writeLong(Math.addExact(Math.multiplyExact(seconds + borrow, perSecond), fraction - borrow * perSecond));
        } catch (ArithmeticException e) {
            throw new EncodeException("the timestamp " + value + " is out of the 64-bit range of its Avro type");
        }
    }

    /** Writes a local timestamp, truncated to this fraction of a second. */
    public void writeLocalTimestamp(LocalDateTime value, int perSecond) {
        writeTimestamp(value.toInstant(ZoneOffset.UTC), perSecond);
    }

    /** Writes a {@code decimal} as {@code bytes}. It is never rounded. */
    public void writeDecimal(BigDecimal value, int precision, int scale) {
        writeSized(unscaled(value, precision, scale));
    }

    /** Writes a {@code decimal} as a {@code fixed}. It is never rounded. */
    public void writeFixedDecimal(BigDecimal value, int size, int precision, int scale) {
        byte[] digits = unscaled(value, precision, scale);
        byte[] padding = new byte[size - digits.length];
        Arrays.fill(padding, (byte) (value.signum() < 0 ? -1 : 0));
        append(padding);
        append(digits);
    }

    /** Writes a {@code uuid} as a {@code string}. */
    public void writeUuid(UUID value) {
        writeString(value.toString());
    }

    /** Writes a {@code uuid} as a {@code fixed}. */
    public void writeFixedUuid(UUID value) {
        ByteBuffer buffer = ByteBuffer.allocate(2 * Long.BYTES);
        append(buffer.putLong(value.getMostSignificantBits())
                .putLong(value.getLeastSignificantBits())
                .array());
    }

    /** Writes a {@code duration}. */
    public void writeDuration(AvroDuration value) {
        ByteBuffer buffer = ByteBuffer.allocate(3 * Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        append(buffer.putInt((int) value.months())
                .putInt((int) value.days())
                .putInt((int) value.millis())
                .array());
    }

    void append(byte[] value) {
        System.arraycopy(value, 0, reserve(value.length), length, value.length);
        length += value.length;
    }

    private void writeSized(byte[] value) {
        writeLong(value.length);
        append(value);
    }

    private static byte[] unscaled(BigDecimal value, int precision, int scale) {
        boolean isTooLarge = value.signum() != 0 && (long) value.precision() - value.scale() > precision - scale;
        if (isTooLarge || value.scale() > scale && value.stripTrailingZeros().scale() > scale) {
            throw new EncodeException("the decimal " + value + " has too many digits for the precision " + precision
                    + " and the scale " + scale + "; round it with `setScale`, or widen the schema");
        }
        return value.setScale(scale, RoundingMode.UNNECESSARY).unscaledValue().toByteArray();
    }

    private byte[] reserve(int more) {
        if (more > bytes.length - length) {
            bytes = Arrays.copyOf(bytes, Math.max(2 * bytes.length, length + more));
        }
        return bytes;
    }
}
