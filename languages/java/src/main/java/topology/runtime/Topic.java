// The declaration of a topic, which generated code has as a constant.

package topology.runtime;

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

    /** Declares a topic. Generated code calls this. */
    public Topic(String name, Format<K> key, Format<V> value, int maxMessageBytes) {
        this(name, key, value, maxMessageBytes, 0);
    }

    /** Declares a topic whose keys are written with the id of a registered version of their subject. */
    public Topic(String name, Format<K> key, Format<V> value, int maxMessageBytes, int keyVersion) {
        this.keyVersion = keyVersion;
        this.name = name;
        this.key = key;
        this.value = value;
        this.maxMessageBytes = maxMessageBytes;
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
        return new Topic<>(name, bound, value, maxMessageBytes, keyVersion);
    }

    /**
     * As {@link #withKeyClass}, for the values.
     *
     * @throws IllegalArgumentException unless the values have one schema, which is that of the class
     */
    public <C> Topic<K, C> withValueClass(Class<C> type) {
        Format<C> bound = value.withClass(type, "the values of topic `" + name + "`");
        return new Topic<>(name, key, bound, maxMessageBytes, keyVersion);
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
