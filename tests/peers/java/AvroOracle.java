// Parses and compares schemas with Apache Avro. Each input line is a JSON request, and each output line its response.
//
// - {"schema": text, "references": [text...]}: "strict" and "lenient" are the parse errors with and without validation
//   of names and defaults, or empty. After a lenient parse, the response also has the canonical text, the Parsing
//   Canonical Form and its fingerprints.
// - {"reader": text, "writer": text}: "differences" lists the incompatibilities as [type, location, message]. The
//   response has "refused" instead if a schema does not parse, and "error" if the comparison throws.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.SchemaNormalization;

public class AvroOracle {
    private static final ObjectMapper MAPPER = new ObjectMapper();
    private static final String[] ALGORITHMS = {"CRC-64-AVRO", "MD5", "SHA-256"};

    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var output = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            JsonNode request = MAPPER.readTree(line);
            ObjectNode response = request.has("schema") ? describe(request) : compare(request);
            output.println(MAPPER.writeValueAsString(response));
        }
        output.flush();
    }

    private static ObjectNode describe(JsonNode request) {
        ObjectNode response = MAPPER.createObjectNode();
        try {
            read(request, new Schema.Parser(NameValidator.STRICT_VALIDATOR), new ArrayList<>());
            response.put("strict", "");
        } catch (Exception error) {
            response.put("strict", String.valueOf(error.getMessage()));
        }
        try {
            List<Schema> references = new ArrayList<>();
            Schema schema = read(request, lenient(), references);
            response.put("lenient", "");
            response.put("canonical", schema.toString(references, false));
            response.put("resolved", schema.toString());
            response.put("form", SchemaNormalization.toParsingForm(schema));
            for (String algorithm : ALGORITHMS) {
                byte[] fingerprint = SchemaNormalization.parsingFingerprint(algorithm, schema);
                response.put(algorithm, HexFormat.of().formatHex(fingerprint));
            }
        } catch (Exception error) {
            response.put("lenient", String.valueOf(error.getMessage()));
        }
        return response;
    }

    private static Schema read(JsonNode request, Schema.Parser parser, List<Schema> references) {
        for (JsonNode reference : request.path("references")) {
            references.add(parser.parse(reference.textValue()));
        }
        return parser.parse(request.get("schema").textValue());
    }

    private static ObjectNode compare(JsonNode request) {
        ObjectNode response = MAPPER.createObjectNode();
        Schema reader;
        Schema writer;
        try {
            reader = lenient().parse(request.get("reader").textValue());
            writer = lenient().parse(request.get("writer").textValue());
        } catch (Exception error) {
            return response.put("refused", String.valueOf(error.getMessage()));
        }
        try {
            var result = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getResult();
            ArrayNode differences = response.putArray("differences");
            for (var difference : result.getIncompatibilities()) {
                differences.addArray().add(difference.getType().name()).add(difference.getLocation()).add(difference.getMessage());
            }
        } catch (Exception error) {
            response.put("error", String.valueOf(error.getMessage()));
        }
        return response;
    }

    private static Schema.Parser lenient() {
        return new Schema.Parser(NameValidator.NO_VALIDATION).setValidateDefaults(false);
    }
}
