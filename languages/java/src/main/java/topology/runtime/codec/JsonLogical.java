// The logical types of JSON Schema. A string is read in any exact notation, and written in that of Rust services.

package topology.runtime.codec;

import static java.time.ZoneOffset.UTC;
import static java.time.temporal.ChronoUnit.MICROS;
import static java.time.temporal.ChronoUnit.MILLIS;

import com.fasterxml.jackson.databind.JsonNode;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.UUID;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.ToLongFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.apache.kafka.common.utils.Bytes;

/** Reads and writes one logical type. A time is truncated to its unit when it is written. */
public final class JsonLogical<T> {
    private static final String DATE = "(?<date>[+-]?\\d{4,9}-\\d\\d-\\d\\d)";
    private static final String OFFSET = "(?:[Zz]| *UTC| *(?<offset>[+-]\\d\\d(?::?\\d\\d)?))";
    private static final String DECIMAL = "[+-]?\\d{1,1024}(?:\\.\\d{1,16383})?(?:[eE][+-]?\\d{1,5})?";
    private static final DateTimeFormatter CLOCK_MILLIS = DateTimeFormatter.ofPattern("HH:mm:ss.SSS", Locale.ROOT);
    private static final DateTimeFormatter CLOCK_MICROS = DateTimeFormatter.ofPattern("HH:mm:ss.SSSSSS", Locale.ROOT);
    /** What Debezium writes for the timestamps {@code infinity} and {@code -infinity}. */
    private static final Set<Long> INFINITE_MICROS = Set.of(9_223_372_036_825_200_000L, -9_223_372_036_832_400_000L);
    /** Milliseconds from the year 10000 on are infinity, or are really microseconds. */
    private static final long MILLIS_LIMIT = 253_402_300_800_000L;
    /** In Debezium, both infinite dates overflow to a day before this one. */
    private static final long FIRST_FINITE_DAY = -600_000_000;

    private static final List<JsonLogical<BigDecimal>> DECIMALS =
            IntStream.rangeClosed(0, 38).mapToObj(JsonLogical::decimalString).toList();

    /** Bytes in Base64. */
    public static final JsonLogical<Bytes> BYTES_STRING = string(
            "Base64",
            ".*",
            found -> Bytes.wrap(Base64.getDecoder().decode(found.group())),
            value -> Base64.getEncoder().encodeToString(value.get()));
    /** A {@code uuid}. */
    public static final JsonLogical<UUID> UUID_STRING = string(
            "a UUID",
            "\\p{XDigit}{8}(?:-\\p{XDigit}{4}){3}-\\p{XDigit}{12}",
            found -> UUID.fromString(found.group()),
            UUID::toString);
    /** A {@code date} as a string. */
    public static final JsonLogical<LocalDate> DATE_STRING =
            string("a finite date", DATE, found -> LocalDate.parse(found.group()), LocalDate::toString);
    /** A {@code date} as an integer. */
    public static final JsonLogical<LocalDate> DATE_INTEGER =
            integer(days -> LocalDate.ofEpochDay(finiteDays(days)), value -> finiteDays(value.toEpochDay()));
    /** A {@code time-millis} as a string. */
    public static final JsonLogical<LocalTime> TIME_MILLIS_STRING = timeString(MILLIS);
    /** A {@code time-millis} as an integer. */
    public static final JsonLogical<LocalTime> TIME_MILLIS_INTEGER = timeInteger(MILLIS);
    /** A {@code time-micros} as a string. */
    public static final JsonLogical<LocalTime> TIME_MICROS_STRING = timeString(MICROS);
    /** A {@code time-micros} as an integer. */
    public static final JsonLogical<LocalTime> TIME_MICROS_INTEGER = timeInteger(MICROS);
    /** A {@code timestamp-millis} as a string. */
    public static final JsonLogical<Instant> TIMESTAMP_MILLIS_STRING = timestampString(MILLIS);
    /** A {@code timestamp-millis} as an integer. */
    public static final JsonLogical<Instant> TIMESTAMP_MILLIS_INTEGER = timestampInteger(MILLIS);
    /** A {@code timestamp-micros} as a string. */
    public static final JsonLogical<Instant> TIMESTAMP_MICROS_STRING = timestampString(MICROS);
    /** A {@code timestamp-micros} as an integer. */
    public static final JsonLogical<Instant> TIMESTAMP_MICROS_INTEGER = timestampInteger(MICROS);
    /** A {@code local-timestamp-millis} as a string. */
    public static final JsonLogical<LocalDateTime> LOCAL_TIMESTAMP_MILLIS_STRING = localString(MILLIS);
    /** A {@code local-timestamp-millis} as an integer. */
    public static final JsonLogical<LocalDateTime> LOCAL_TIMESTAMP_MILLIS_INTEGER = localInteger(MILLIS);
    /** A {@code local-timestamp-micros} as a string. */
    public static final JsonLogical<LocalDateTime> LOCAL_TIMESTAMP_MICROS_STRING = localString(MICROS);
    /** A {@code local-timestamp-micros} as an integer. */
    public static final JsonLogical<LocalDateTime> LOCAL_TIMESTAMP_MICROS_INTEGER = localInteger(MICROS);

    private final String expected;
    private final JsonReader.Decoder<T> decoder;
    private final BiConsumer<JsonWriter, T> encoder;

    private JsonLogical(String expected, JsonReader.Decoder<T> decoder, BiConsumer<JsonWriter, T> encoder) {
        this.expected = expected;
        this.decoder = decoder;
        this.encoder = encoder;
    }

    /** A {@code decimal} with a scale from 0 to 38. It is never rounded. */
    public static JsonLogical<BigDecimal> decimal(int scale) {
        return DECIMALS.get(scale);
    }

    /** Reads a value, or throws {@link DecodeException}. */
    public T read(JsonReader in, JsonNode node) {
        try {
            return decoder.read(in, node);
        } catch (ArithmeticException | DateTimeException | IllegalArgumentException e) {
            throw new DecodeException("`%.60s` is not %s".formatted(node.asText(), expected));
        }
    }

    /** Writes a value, or throws {@link EncodeException}. */
    public void write(JsonWriter out, T value) {
        try {
            encoder.accept(out, value);
        } catch (ArithmeticException | DateTimeException | IllegalArgumentException e) {
            throw new EncodeException(value + " is not " + expected);
        }
    }

    private static <T> JsonLogical<T> string(
            String expected, String syntax, Function<Matcher, T> parse, Function<T, String> format) {
        Pattern pattern = Pattern.compile(syntax);
        JsonReader.Decoder<T> decoder = (in, node) -> {
            Matcher found = pattern.matcher(in.readString(node));
            require(found.matches());
            return parse.apply(found);
        };
        return new JsonLogical<>(expected, decoder, (out, value) -> out.writeString(format.apply(value)));
    }

    private static <T> JsonLogical<T> integer(LongFunction<T> convert, ToLongFunction<T> count) {
        return new JsonLogical<>(
                "a finite value in the range of its type",
                (in, node) -> convert.apply(in.readLong(node)),
                (out, value) -> out.writeLong(count.applyAsLong(value)));
    }

    private static JsonLogical<BigDecimal> decimalString(int scale) {
        return string(
                "a finite decimal of 128 bits with at most " + scale + " digits after the point",
                DECIMAL,
                found -> scaled(new BigDecimal(found.group()), scale),
                value -> scaled(value, scale).toPlainString());
    }

    private static JsonLogical<LocalTime> timeString(ChronoUnit unit) {
        return string(
                like(clock(LocalTime.MIN, unit)),
                clockSyntax(unit),
                found -> LocalTime.parse(found.group("time")),
                value -> clock(value, unit));
    }

    private static JsonLogical<Instant> timestampString(ChronoUnit unit) {
        Function<Instant, String> format = value -> text(LocalDateTime.ofInstant(value, UTC), unit) + "Z";
        Function<Matcher, Instant> parse = found -> {
            String offset = found.group("offset");
            return local(found).toInstant(offset == null ? UTC : ZoneOffset.of(offset));
        };
        return string(like(format.apply(Instant.EPOCH)), DATE + "[Tt ]" + clockSyntax(unit) + OFFSET, parse, format);
    }

    private static JsonLogical<LocalDateTime> localString(ChronoUnit unit) {
        return string(
                like(text(LocalDate.EPOCH.atStartOfDay(), unit)),
                DATE + "[Tt ]" + clockSyntax(unit),
                JsonLogical::local,
                value -> text(value, unit));
    }

    private static JsonLogical<LocalTime> timeInteger(ChronoUnit unit) {
        return integer(
                count -> LocalTime.ofNanoOfDay(Duration.of(count, unit).toNanos()),
                value -> unit.between(LocalTime.MIN, value));
    }

    private static JsonLogical<Instant> timestampInteger(ChronoUnit unit) {
        return integer(count -> instant(count, unit), value -> count(value, unit));
    }

    private static JsonLogical<LocalDateTime> localInteger(ChronoUnit unit) {
        return integer(
                count -> LocalDateTime.ofInstant(instant(count, unit), UTC),
                value -> count(value.toInstant(UTC), unit));
    }

    private static BigDecimal scaled(BigDecimal value, int scale) {
        // An exponent can ask for any number of digits, so the magnitude is checked before they are computed.
        require(value.signum() == 0 || Math.abs((long) value.precision() - value.scale()) < 40);
        BigDecimal scaled = value.setScale(scale, RoundingMode.UNNECESSARY);
        require(scaled.unscaledValue().bitLength() < 128);
        return scaled;
    }

    private static int finiteDays(long days) {
        require(days >= FIRST_FINITE_DAY || days == Integer.MIN_VALUE);
        return Math.toIntExact(days);
    }

    private static Instant instant(long count, ChronoUnit unit) {
        boolean isPlausible = unit == MILLIS ? Math.abs(count) < MILLIS_LIMIT : !INFINITE_MICROS.contains(count);
        require(isPlausible || count == Long.MAX_VALUE);
        return Instant.EPOCH.plus(count, unit);
    }

    private static long count(Instant value, ChronoUnit unit) {
        Instant whole = value.truncatedTo(unit);
        return Duration.ofSeconds(whole.getEpochSecond(), whole.getNano()).dividedBy(unit.getDuration());
    }

    private static LocalDateTime local(Matcher found) {
        return LocalDate.parse(found.group("date")).atTime(LocalTime.parse(found.group("time")));
    }

    private static String text(LocalDateTime value, ChronoUnit unit) {
        return value.toLocalDate() + "T" + clock(value.toLocalTime(), unit);
    }

    private static String clock(LocalTime value, ChronoUnit unit) {
        return value.format(unit == MILLIS ? CLOCK_MILLIS : CLOCK_MICROS);
    }

    /** Zeros may follow a fraction that has all digits of the unit. */
    private static String clockSyntax(ChronoUnit unit) {
        return "(?<time>\\d\\d:\\d\\d:\\d\\d(?!\\d)(?:\\.\\d{1," + (unit == MILLIS ? 3 : 6) + "})?)0*";
    }

    private static String like(String example) {
        return "a finite value with the form and precision of `" + example + "`";
    }

    private static void require(boolean holds) {
        if (!holds) {
            throw new IllegalArgumentException();
        }
    }
}
