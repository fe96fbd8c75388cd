// The declaration of a topic, which generated code has as a constant.

package topology.runtime;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * A topic of the manifest. {@link Connection#bind} connects it to a cluster.
 *
 * @param <K> the type of its keys; {@code Void} if it has none
 * @param <V> the type of its values; {@code Void} if it has none
 */
public final class Topic<K, V> {
    /** The brokers' default {@code max.message.bytes}. */
    public static final int DEFAULT_MAX_MESSAGE_BYTES = 1_048_588;

    private final String name;
    final Format<K> key;
    final Format<V> value;
    final int maxMessageBytes;
    /** 0 if the topic has no {@code key_version}. */
    final int keyVersion;

    final Writing writing;

    /**
     * The settings that a producer must agree on with the other clients of the topic.
     *
     * @param headers the constant headers of each schema of the values, in order
     */
    record Writing(boolean isCrc32, String compression, List<List<Map.Entry<String, String>>> headers) {
        static final Writing DEFAULT = new Writing(false, "lz4", List.of());
    }

    /** Declares a topic. Generated code calls this. */
    public Topic(String name, Format<K> key, Format<V> value, int maxMessageBytes) {
        this(name, key, value, maxMessageBytes, 0);
    }

    /** Declares a topic whose keys are written with the id of a registered version of their subject. */
    public Topic(String name, Format<K> key, Format<V> value, int maxMessageBytes, int keyVersion) {
        this(name, key, value, maxMessageBytes, keyVersion, Writing.DEFAULT);
    }

    private Topic(String name, Format<K> key, Format<V> value, int maxMessageBytes, int keyVersion, Writing writing) {
        this.writing = writing;
        this.keyVersion = keyVersion;
        this.name = name;
        this.key = key;
        this.value = value;
        this.maxMessageBytes = maxMessageBytes;
    }

    /** This topic with the partitioner of librdkafka. Generated code calls this. */
    public Topic<K, V> withCrc32Partitioner() {
        return with(new Writing(true, writing.compression(), writing.headers()));
    }

    /** This topic with another {@code compression.type} than LZ4. Generated code calls this. */
    public Topic<K, V> withCompression(String codec) {
        return with(new Writing(writing.isCrc32(), codec, writing.headers()));
    }

    /** This topic with the constant headers of its next value schema. Generated code calls this. */
    public Topic<K, V> withHeaders(String... namesAndValues) {
        List<Map.Entry<String, String>> headers = new ArrayList<>();
        for (int at = 0; at < namesAndValues.length; at += 2) {
            headers.add(Map.entry(namesAndValues[at], namesAndValues[at + 1]));
        }
        List<List<Map.Entry<String, String>>> all = new ArrayList<>(writing.headers());
        all.add(headers);
        return with(new Writing(writing.isCrc32(), writing.compression(), all));
    }

    private Topic<K, V> with(Writing other) {
        return new Topic<>(name, key, value, maxMessageBytes, keyVersion, other);
    }

    /** The name in the manifest. On the cluster, the prefix of the environment precedes it. */
    public String name() {
        return name;
    }

    /**
     * This topic with an existing {@code SpecificRecord} or protoc class for its keys. Keys have the same bytes, schema
     * id and partition as with the generated class. Reuse the result, because this compares the schemas.
     *
     * @throws IllegalArgumentException unless the keys have one schema, which is that of the class
     */
    public <C> Topic<C, V> withKeyClass(Class<C> type) {
        Format<C> bound = key.withClass(type, "the keys of topic `" + name + "`");
        return new Topic<>(name, bound, value, maxMessageBytes, keyVersion, writing);
    }

    /**
     * As {@link #withKeyClass}, for the values. With a JSON Schema, it is a class that Jackson reads and writes.
     *
     * @throws IllegalArgumentException unless the values have one schema, which is that of the class
     */
    public <C> Topic<K, C> withValueClass(Class<C> type) {
        Format<C> bound = value.withClass(type, "the values of topic `" + name + "`");
        return new Topic<>(name, key, bound, maxMessageBytes, keyVersion, writing);
    }

    /** The version of the copy of the runtime that this class belongs to; javac inlines the constant. */
    static String runtimeVersion() {
        return Versions.RUNTIME;
    }

    @Override
    public String toString() {
        return name;
    }
}
