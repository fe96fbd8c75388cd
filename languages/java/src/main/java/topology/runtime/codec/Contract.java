// A schema in the form in which `topology apply` registers it.

package topology.runtime.codec;

import java.util.List;

/**
 * A registered schema.
 *
 * @param name the full name of the record or message, or the title of a JSON Schema
 * @param source the registered text
 * @param references the transitive references, each after those that it refers to
 * @param definition an Avro schema with all its types inlined; empty for other formats
 * @param indexes the position of a Protobuf message in its file; empty for other formats
 */
public record Contract(
        Kind kind, String name, Source source, List<Source> references, String definition, List<Integer> indexes) {
    /** The schema types of the registry. */
    public enum Kind {
        AVRO,
        PROTOBUF,
        JSON
    }

    /**
     * The text of a schema.
     *
     * @param name the name by which other schemas refer to it. It is also the subject, unless tabs add the subject,
     *     a version, and the subject relative to the referrer's context
     * @param refersTo the names of its direct references
     */
    public record Source(String name, String text, List<String> refersTo) {}
}
