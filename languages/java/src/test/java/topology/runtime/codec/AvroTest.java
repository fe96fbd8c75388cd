// Tests the limits of Avro's encoding, and schema resolution.

package topology.runtime.codec;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.math.BigDecimal;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

class AvroTest {
    private static String written(java.util.function.Consumer<AvroWriter> write) {
        AvroWriter out = new AvroWriter(new byte[0]);
        write.accept(out);
        return HexFormat.of().formatHex(out.toByteArray());
    }

    private static String record(String fields) {
        return ("{'type':'record','name':'R','fields':[" + fields + "]}").replace('\'', '"');
    }

    private static String resolved(String writer, String reader, String hex) {
        return resolvedRoot(record(writer), record(reader), hex);
    }

    private static String resolvedRoot(String writer, String reader, String hex) {
        AvroResolver.Conversion conversion = AvroResolver.resolve(writer, List.of(), reader);
        return conversion == null
                ? hex
                : HexFormat.of().formatHex(conversion.apply(HexFormat.of().parseHex(hex), 0));
    }

    @Test
    void extremeTimestampsRetainTheirValue() {
        for (int unit : new int[] {1000, 1_000_000, 1_000_000_000}) {
            for (long value : new long[] {Long.MIN_VALUE, -1, 0, Long.MAX_VALUE}) {
                String hex = written(out -> out.writeLong(value));
                LocalDateTime time = AvroReader.decodeDefault(hex, in -> in.readLocalTimestamp(unit));
                assertEquals(hex, written(out -> out.writeLocalTimestamp(time, unit)));
            }
        }
    }

    @Test
    void refusesValuesThatTheSchemaCannotHold() {
        assertThrows(EncodeException.class, () -> written(out -> out.writeTimestamp(Instant.MAX, 1000)));
        assertThrows(EncodeException.class, () -> written(out -> out.writeDate(LocalDate.MAX)));
        assertThrows(EncodeException.class, () -> written(out -> out.writeString("a\ud800")));
        for (String number : List.of("1.005", "100", "1e999999999", "1e-999999999")) {
            assertThrows(EncodeException.class, () -> written(out -> out.writeDecimal(new BigDecimal(number), 4, 2)));
        }
        assertEquals("ffff6a", written(out -> out.writeFixedDecimal(new BigDecimal("-1.5000"), 3, 4, 2)));
    }

    @Test
    void refusesMalformedBytes() {
        Map<String, Function<AvroReader, ?>> cases = Map.of(
                "02", AvroReader::readBoolean,
                "8080808010", AvroReader::readInt,
                "ffffffffffffffffff03", AvroReader::readLong,
                "02ff", AvroReader::readString,
                "feffffff0f", AvroReader::readBytes,
                "feffffffffffff01", in -> in.readList(AvroReader::readNull),
                "01", in -> in.readTime(1000),
                "12312d312d312d312d31", AvroReader::readUuid);
        cases.forEach(
                (hex, read) -> assertThrows(DecodeException.class, () -> AvroReader.decodeDefault(hex, read), hex));
    }

    @Test
    void writesMapsInTheOrderOfUtf8() {
        Map<String, Long> map = Map.of("\ud83e\udd80", 1L, "\uffff", 2L);
        assertEquals("0406efbfbf0408f09fa6800200", written(out -> out.writeMap(map, AvroWriter::writeLong)));
    }

    @Test
    void resolvesFieldsByNameAndAliasAndAddsDefaults() {
        String writer = "{'name':'a','type':'int'},{'name':'gone','type':{'type':'array','items':'string'}},"
                + "{'name':'b','type':'string'}";
        String reader = "{'name':'c','aliases':['b'],'type':['null','bytes']},{'name':'a','type':'float'},"
                + "{'name':'d','type':['null','int','string'],'default':'x'}";
        assertEquals("0202" + "62" + "0000803f" + "040278", resolved(writer, reader, "02" + "02026100" + "0262"));
        assertThrows(DecodeException.class, () -> resolved(writer, "{'name':'new','type':'int'}", ""));
    }

    @Test
    void acceptsAnyNameAndEncodesNestedAndSpecialDefaults() {
        String inner = "{'type':'record','name':'S','fields':[{'name':'x','type':'float','default':'Infinity'}]}";
        String reader = "{'name':'m','type':{'type':'map','values':" + inner + "},'default':{'k':{}}}";
        assertEquals("02026b" + "0000807f" + "00", resolved("{'name':'a-b','type':'int'}", reader, "02"));
    }

    @Test
    void resolvesRootsThatAreNotRecords() {
        assertEquals("0261", resolvedRoot("\"bytes\"", "\"string\"", "61"));
        assertEquals("61", resolvedRoot("\"string\"", "\"bytes\"", "0261"));
        assertEquals("040261", resolvedRoot("[\"string\",\"int\"]", "[\"long\",\"null\",\"string\"]", "000261"));
    }

    @Test
    void failsOnlyTheRecordsWithAnUnknownSymbolOrBranch() {
        String symbols = "{'name':'e','type':{'type':'enum','name':'E','symbols':%s}}";
        assertEquals("00", resolved(symbols.formatted("['A','B']"), symbols.formatted("['B']"), "02"));
        assertThrows(
                DecodeException.class,
                () -> resolved(symbols.formatted("['A','B']"), symbols.formatted("['B']"), "00"));
        assertEquals("02", resolved(symbols.formatted("['A']"), symbols.formatted("['B','X'],'default':'X'"), "00"));
        String nullable = "{'name':'a','type':['null','int']}";
        assertEquals("06", resolved(nullable, "{'name':'a','type':'long'}", "0206"));
        assertThrows(DecodeException.class, () -> resolved(nullable, "{'name':'a','type':'long'}", "00"));
    }

    @Test
    void refusesOtherUnitsAndAmbiguousBranches() {
        String time = "{'name':'a','type':{'type':'long','logicalType':'timestamp-%s'}}";
        assertThrows(DecodeException.class, () -> resolved(time.formatted("micros"), time.formatted("millis"), "02"));
        assertThrows(DecodeException.class, () -> resolved(time.formatted("nanos"), time.formatted("millis"), "02"));
        String decimal = "{'name':'a','type':{'type':'bytes','logicalType':'decimal','precision':9,'scale':%d}}";
        assertThrows(DecodeException.class, () -> resolved(decimal.formatted(2), decimal.formatted(3), "0201"));
        String card = "{'type':'record','name':'%s.Card','fields':[]}";
        String both = "{'name':'a','type':[" + card.formatted("x") + "," + card.formatted("y") + "]}";
        assertEquals("02", resolved("{'name':'a','type':" + card.formatted("y") + "}", both, ""));
        assertThrows(
                DecodeException.class, () -> resolved("{'name':'a','type':" + card.formatted("z") + "}", both, ""));
    }
}
