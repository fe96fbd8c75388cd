// Parses Avro IDL with Apache Avro's IdlReader. Each input line is a JSON request, and each output line its response.
//
// A request is {"idl": text, "names": [full name...]}. If the IDL does not parse, the response has the error in
// "refused". Otherwise "main" is the canonical text of the main schema, if there is one, and "types" has the canonical
// text of each requested name that the IDL defines.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import org.apache.avro.NameValidator;
import org.apache.avro.ParseContext;
import org.apache.avro.Schema;
import org.apache.avro.idl.IdlFile;
import org.apache.avro.idl.IdlReader;

public class IdlOracle {
    private static final ObjectMapper MAPPER = new ObjectMapper();

    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var output = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            output.println(MAPPER.writeValueAsString(describe(MAPPER.readTree(line))));
        }
        output.flush();
    }

    private static ObjectNode describe(JsonNode request) {
        ObjectNode response = MAPPER.createObjectNode();
        try {
            var reader = new IdlReader(new ParseContext(NameValidator.STRICT_VALIDATOR));
            IdlFile file = reader.parse(URI.create("memory:main.avdl"), request.get("idl").textValue());
            // Names are resolved lazily, so this call reports any unknown name.
            file.getNamedSchemas();
            Schema main = file.getMainSchema();
            if (main != null) {
                response.put("main", main.toString());
            }
            ObjectNode types = response.putObject("types");
            for (JsonNode name : request.path("names")) {
                Schema found = file.getNamedSchema(name.textValue());
                if (found != null) {
                    types.put(name.textValue(), found.toString());
                }
            }
        } catch (Throwable error) {
            response.removeAll();
            response.put("refused", String.valueOf(error.getMessage()));
        }
        return response;
    }
}
