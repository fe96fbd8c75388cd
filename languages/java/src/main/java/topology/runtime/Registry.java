// The questions that a service asks the schema registry. No method retries.

package topology.runtime;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import org.jspecify.annotations.Nullable;
import topology.runtime.codec.Contract;
import topology.runtime.codec.Json;

interface Registry {
    /** The id of a schema in a subject. The subjects of its references have the prefix. */
    int idOf(String subject, Contract contract, String prefix);

    /** The id of a version of a subject, which must encode keys like the contract. */
    int pinnedId(String subject, int version, Contract contract, String prefix);

    /** The schema with this id. Each registry context has its own ids, and the subjects select it. */
    Writer schema(int id, List<String> subjects);

    /** A schema as the registry stores it, and the texts of its references, dependencies first. */
    record Writer(String kind, String text, List<String> references) {
        /** The full name of an Avro record, or the title of a JSON Schema. */
        @Nullable
        String recordName() {
            JsonNode schema = Json.parseOrMissing(text);
            if (kind.equals(Contract.Kind.JSON.name())) {
                return schema.path("title").textValue();
            }
            String name = schema.path("name").textValue();
            String namespace = schema.path("namespace").asText("");
            return name == null || name.contains(".") || namespace.isEmpty() ? name : namespace + "." + name;
        }
    }
}
