// Tests the notation of JSON, and the indexes of Protobuf messages.

package topology.runtime.codec;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

class JsonTest {
    @Test
    void writesWhatRustWrites() {
        String text = "[1.0,-0.0,0.1,0.00001,1e-6,5e-324,1000000000000000.0,1e+16,2e+23,18446744073709551616,"
                + "0.12345678901234567890123,\"\\u001f\\n\\\"\u00e9\ud83e\udd80\",{\"a\":null,\"b\":[[],{}]}]";
        assertEquals(text, JsonWriter.toText(Json.parse(text)));
        assertThrows(EncodeException.class, () -> new JsonWriter().writeDouble(Double.NaN));
    }

    @Test
    void aKeyOmitsAnOptionalNullAndHasNoNumberThatRustRounds() {
        for (boolean isKey : List.of(true, false)) {
            JsonWriter out = new JsonWriter(isKey);
            out.beginObject();
            out.optionalNullable("a", JsonNullable.<Void>of(null), JsonWriter::writeNull);
            out.optional("b", Json.parse("[null]"), JsonWriter::writeAny);
            assertEquals(isKey ? "{\"b\":[null]" : "{\"a\":null,\"b\":[null]", out.toString());
            Executable untyped = () -> out.optional("c", Json.parse("null"), JsonWriter::writeAny);
            Executable onlyNull = () -> out.optionalNull("d", JsonNullable.<Void>of(null), JsonWriter::writeNull);
            if (isKey) {
                assertThrows(EncodeException.class, untyped);
                assertThrows(EncodeException.class, onlyNull);
            } else {
                assertAll(untyped, onlyNull);
                assertEquals("{\"a\":null,\"b\":[null],\"c\":null,\"d\":null", out.toString());
            }
        }
        new JsonWriter(true).writeAny(Json.parse("[-9223372036854775808,18446744073709551615,0.1]"));
        for (String number : List.of("-9223372036854775809", "18446744073709551616", "0.12345678901234567890123")) {
            assertThrows(EncodeException.class, () -> new JsonWriter(true).writeAny(Json.parse(number)), number);
        }
    }

    @Test
    void anErrorNamesItsProperty() {
        EncodeException error = assertThrows(
                EncodeException.class,
                () -> new JsonWriter().writeMap(Map.of("rate", Double.NaN), JsonWriter::writeDouble));
        assertEquals("in `rate`: JSON has no number NaN", error.getMessage());
    }

    @Test
    void readsIntegersExactly() {
        JsonReader in = new JsonReader();
        assertEquals(9_007_199_254_740_993L, in.readLong(Json.parse("9007199254740993.0")));
        for (String number : List.of("1.5", "9223372036854775808", "1e999999999", "100e2147483647", "\"1\"")) {
            assertThrows(DecodeException.class, () -> in.readLong(Json.parse(number)), number);
        }
    }

    @Test
    void refusesIncompleteAndDeepDocuments() {
        for (String text : List.of("", "{", "[1", "1 2", "[".repeat(100_000), "1".repeat(2000))) {
            assertThrows(DecodeException.class, () -> Json.parse(text));
        }
        String deepest = "[".repeat(512) + "]".repeat(512);
        assertEquals(1, Json.parse(deepest).size());
        assertThrows(DecodeException.class, () -> Json.parse("[" + deepest + "]"));
    }

    @Test
    void findsProtobufMessagesByTheirIndexes() {
        ProtobufOutline outline = new ProtobufOutline("""
                package a.b; // message Not {
                option (x) = "message Nor {";
                message A { oneof o { group G = 1 {} } message B {} }
                message C {}
                """);
        Map.of(List.of(0), "a.b.A", List.of(0, 1), "a.b.A.B", List.of(1), "a.b.C", List.of(2), "message [2]")
                .forEach((indexes, name) -> assertEquals(
                        name, outline.find(ProtobufOutline.encode(indexes), 0).name()));
        assertArrayEquals(new byte[] {0}, ProtobufOutline.encode(List.of(0)));
    }
}
