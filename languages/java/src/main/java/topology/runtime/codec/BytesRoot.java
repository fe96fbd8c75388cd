// The payload of an Avro schema whose root is `bytes`. Confluent's serializers omit the length of such a value.

package topology.runtime.codec;

import java.util.Arrays;

final class BytesRoot {
    private BytesRoot() {}

    /** Whether the root is `bytes`, with or without a logical type. The generator writes `type` first. */
    static boolean isRootOf(Contract contract) {
        String definition = contract.definition();
        return definition.equals("\"bytes\"") || definition.startsWith("{\"type\":\"bytes\"");
    }

    /** Reads the payload from an offset on as if it had its length. */
    static AvroReader reader(byte[] bytes, int offset) {
        AvroWriter out = new AvroWriter(new byte[0]);
        out.writeLong(bytes.length - offset);
        out.append(Arrays.copyOfRange(bytes, offset, bytes.length));
        return new AvroReader(out.toByteArray(), 0);
    }

    /** Removes the length of the encoded value at an offset. */
    static byte[] withoutLength(byte[] bytes, int offset) {
        AvroWriter out = new AvroWriter(Arrays.copyOf(bytes, offset));
        out.writeFixed(new AvroReader(bytes, offset).readBytes());
        return out.toByteArray();
    }
}
