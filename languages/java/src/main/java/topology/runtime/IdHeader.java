// Reads the record headers in which Confluent's serializers can name a schema, instead of in a prefix of the payload.
// The header is converted to the prefix, so that everything else sees one wire format. A header usually has a GUID,
// which gets an id that is valid in this process only. Such an id is negative, unlike those of a registry.

package topology.runtime;

import java.nio.ByteBuffer;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.header.Header;
import org.jspecify.annotations.Nullable;

final class IdHeader {
    static final String KEY = "__key_schema_id";
    static final String VALUE = "__value_schema_id";

    private static final int ID_END = 5;
    private static final int GUID_END = 17;
    private static final Map<Integer, UUID> GUIDS = new ConcurrentHashMap<>();

    private IdHeader() {}

    /** The payload with the prefix that a header stands for; null if the header is absent or malformed. */
    static byte @Nullable [] withPrefix(@Nullable Header header, byte[] payload) {
        byte[] bytes = header == null ? null : header.value();
        if (bytes == null || bytes.length < ID_END) {
            return null;
        }
        ByteBuffer rest = ByteBuffer.wrap(bytes, 1, bytes.length - 1);
        int id;
        if (bytes[0] == 0) {
            id = rest.getInt();
        } else if (bytes[0] == 1 && bytes.length >= GUID_END) {
            id = localId(new UUID(rest.getLong(), rest.getLong()));
        } else {
            return null;
        }
        ByteBuffer prefixed = ByteBuffer.allocate(ID_END + rest.remaining() + payload.length);
        return prefixed.put((byte) 0).putInt(id).put(rest).put(payload).array();
    }

    /** The GUID for which an id stands. */
    static @Nullable UUID guidOf(int id) {
        return GUIDS.get(id);
    }

    /** A schema id as the record has it: a number or a GUID. */
    static String display(int id) {
        UUID guid = guidOf(id);
        return guid != null ? guid.toString() : Integer.toUnsignedString(id);
    }

    private static int localId(UUID guid) {
        int id = guid.hashCode() | Integer.MIN_VALUE;
        while (!GUIDS.computeIfAbsent(id, unused -> guid).equals(guid)) {
            id = (id + 1) | Integer.MIN_VALUE;
        }
        return id;
    }
}
