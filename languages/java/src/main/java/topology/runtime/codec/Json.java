// Parses JSON into Jackson's tree without an `ObjectMapper`, which is slow to start and rounds numbers.

package topology.runtime.codec;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.DecimalNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.math.BigDecimal;
import org.jspecify.annotations.Nullable;

/** Parses JSON. Numbers retain all their digits. */
public final class Json {
    private static final JsonNodeFactory NODES = JsonNodeFactory.instance;
    private static final JsonFactory PARSERS = new JsonFactory();
    // Jackson has limits of its own only from 2.15 on.
    private static final int MAX_DEPTH = 512;
    private static final int MAX_NUMBER_LENGTH = 1024;

    private Json() {}

    /**
     * Parses a complete document.
     *
     * @throws DecodeException if the text is not JSON
     */
    public static JsonNode parse(String text) {
        try (JsonParser parser = PARSERS.createParser(text)) {
            JsonNode value = value(parser, parser.nextToken(), 0);
            if (parser.nextToken() != null) {
                throw new DecodeException("text follows the JSON value");
            }
            return value;
        } catch (JsonProcessingException e) {
            throw new DecodeException("it is not JSON: " + e.getOriginalMessage());
        } catch (IOException | NumberFormatException e) {
            throw new DecodeException("it is not JSON: " + e.getMessage());
        }
    }

    /** Parses a document, or returns a missing node if the text is not JSON. */
    public static JsonNode parseOrMissing(String text) {
        try {
            return parse(text);
        } catch (DecodeException e) {
            return NODES.missingNode();
        }
    }

    /** JSON can escape half of a surrogate pair, which is not a character. */
    private static String unicode(String text) {
        if (Utf8.unpairedSurrogate(text) >= 0) {
            throw new DecodeException("a string has an unpaired surrogate");
        }
        return text;
    }

    private static JsonNode value(JsonParser parser, @Nullable JsonToken token, int depth) throws IOException {
        if (token == null) {
            throw new DecodeException("it is empty, not JSON");
        }
        if (token.isStructStart() && depth >= MAX_DEPTH) {
            throw new DecodeException("it is nested more than " + MAX_DEPTH + " deep");
        }
        if (token.isNumeric() && parser.getTextLength() > MAX_NUMBER_LENGTH) {
            throw new DecodeException("a number has more than " + MAX_NUMBER_LENGTH + " characters");
        }
        return switch (token) {
            case START_OBJECT -> {
                ObjectNode object = NODES.objectNode();
                for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
                    object.set(unicode(name), value(parser, parser.nextToken(), depth + 1));
                }
                yield object;
            }
            case START_ARRAY -> {
                ArrayNode array = NODES.arrayNode();
                for (JsonToken next = parser.nextToken(); next != JsonToken.END_ARRAY; next = parser.nextToken()) {
                    array.add(value(parser, next, depth + 1));
                }
                yield array;
            }
            case VALUE_STRING -> NODES.textNode(unicode(parser.getText()));
            case VALUE_NUMBER_INT ->
                switch (parser.getNumberType()) {
                    case INT -> NODES.numberNode(parser.getIntValue());
                    case LONG -> NODES.numberNode(parser.getLongValue());
                    default -> NODES.numberNode(parser.getBigIntegerValue());
                };
            case VALUE_NUMBER_FLOAT -> {
                BigDecimal number = parser.getDecimalValue();
                boolean isNegativeZero =
                        number.signum() == 0 && parser.getText().startsWith("-");
                yield isNegativeZero ? NODES.numberNode(-0.0) : DecimalNode.valueOf(number);
            }
            case VALUE_TRUE, VALUE_FALSE -> NODES.booleanNode(token == JsonToken.VALUE_TRUE);
            default -> NODES.nullNode();
        };
    }
}
