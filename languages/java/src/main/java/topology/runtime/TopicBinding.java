// A topic with its name on a cluster and with the schema ids of that cluster's registry.

package topology.runtime;

import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.header.Headers;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.Serializer;
import org.jspecify.annotations.Nullable;
import topology.runtime.codec.DecodeException;
import topology.runtime.codec.EncodeException;
import topology.runtime.codec.Utf8;

/**
 * The name and the codecs of a topic, for Kafka's clients, Kafka Streams or Spring. It is thread-safe.
 *
 * <p>A serializer looks up the id of its schema once, and never registers it. It throws {@link RegistryException} if
 * that fails. A deserializer waits while the registry is down, because frameworks take its errors for poison records.
 */
public final class TopicBinding<K, V> {
    final Topic<K, V> topic;
    private final String name;
    private final Codec<K> keys;
    private final Codec<V> values;
    /** The schemas of the values, if their constant headers may differ. */
    private final List<Format.Alternative<V, ?>> alternatives;

    TopicBinding(Topic<K, V> topic, Connection.Namespace namespace, Registry registry) {
        this.topic = topic;
        name = namespace.topic(topic.name());
        int keyVersion = namespace.keyVersions().getOrDefault(topic.name(), topic.keyVersion);
        String prefix = namespace.prefixOf(topic.name());
        keys = topic.key.bind(new Format.Side(true, prefix, registry, keyVersion, List.of()));
        values = topic.value.bind(new Format.Side(false, prefix, registry, 0, topic.writing.headers()));
        alternatives = topic.writing.headers().size() > 1 ? topic.value.alternatives() : List.of();
    }

    /** The name on the cluster, with the prefix of the environment. */
    public String name() {
        return name;
    }

    /** A record for this topic. */
    public ProducerRecord<K, V> record(K key, @Nullable V value) {
        return new ProducerRecord<>(name, key, value);
    }

    /**
     * Decodes a record as a service does, and waits while the registry is down.
     *
     * @throws DecodeException if it is a poison record, which includes a missing key or value
     */
    public Message<K, V> decode(ConsumerRecord<byte[], byte[]> record) {
        return decode(record, record, 1, Waiter.untilInterrupted(), System.nanoTime());
    }

    /** The serializer of keys. */
    public Serializer<K> keySerializer() {
        return (unused, key) -> encodeKey(key);
    }

    /**
     * The serializer of values, which also sets the topic's constant headers. It accepts null only if the topic has
     * tombstones or no values.
     */
    public Serializer<V> valueSerializer() {
        return new Serializer<>() {
            @Override
            public byte @Nullable [] serialize(String unused, @Nullable V value) {
                return encodeValue(value);
            }

            @Override
            public byte @Nullable [] serialize(String unused, @Nullable Headers headers, @Nullable V value) {
                if (headers != null) {
                    for (Map.Entry<String, String> header : constantHeaders(value)) {
                        headers.remove(header.getKey()).add(header.getKey(), Utf8.encode(header.getValue()));
                    }
                }
                return encodeValue(value);
            }
        };
    }

    /** The deserializer of keys. */
    public Deserializer<K> keyDeserializer() {
        return deserializer(keys);
    }

    /** The deserializer of values. */
    public Deserializer<V> valueDeserializer() {
        return deserializer(values);
    }

    /** The serializer and the deserializer of keys. */
    public Serde<K> keySerde() {
        return Serdes.serdeFrom(keySerializer(), keyDeserializer());
    }

    /** The serializer and the deserializer of values. */
    public Serde<V> valueSerde() {
        return Serdes.serdeFrom(valueSerializer(), valueDeserializer());
    }

    private static <T> Deserializer<T> deserializer(Codec<T> codec) {
        Waiter waiter = Waiter.untilInterrupted();
        return new Deserializer<>() {
            @Override
            public @Nullable T deserialize(String unused, byte @Nullable [] bytes) {
                return bytes == null ? null : codec.decode(bytes, waiter, System.nanoTime());
            }

            @Override
            public @Nullable T deserialize(String unused, @Nullable Headers headers, byte @Nullable [] bytes) {
                return bytes == null || headers == null
                        ? deserialize(unused, bytes)
                        : codec.decode(bytes, headers, waiter, System.nanoTime());
            }
        };
    }

    void lookUp(Waiter waiter, boolean isWritten) {
        keys.lookUp(waiter, isWritten);
        values.lookUp(waiter, isWritten);
    }

    byte @Nullable [] encodeKey(@Nullable K key) {
        if (key == null && !topic.key.isNullable) {
            throw new EncodeException("the key is null, but topic `" + topic + "` has keys");
        }
        return key == null ? null : keys.encode(key);
    }

    byte @Nullable [] encodeValue(@Nullable V value) {
        if (value == null && !topic.value.isNullable) {
            throw new EncodeException("the value is null, but topic `" + topic + "` has no tombstones");
        }
        return value == null ? null : values.encode(value);
    }

    List<Map.Entry<String, String>> constantHeaders(@Nullable V value) {
        List<List<Map.Entry<String, String>>> headers = topic.writing.headers();
        return value == null || headers.isEmpty() ? List.of() : headers.get(Format.indexOf(alternatives, value));
    }

    Outgoing encode(Outgoing.Destination destination, @Nullable K key, @Nullable V value) {
        return new Outgoing(destination, encodeKey(key), encodeValue(value)).withConstants(constantHeaders(value));
    }

    /** Encodes a record before the ids of its schemas are known. */
    Outgoing encodeUnframed(Outgoing.Destination destination, @Nullable K key, @Nullable V value) {
        Outgoing record = Outgoing.unframed(
                destination,
                key == null ? Codec.Unframed.of(encodeKey(null)) : keys.encodeUnframed(key),
                value == null ? Codec.Unframed.of(encodeValue(null)) : values.encodeUnframed(value));
        return record.withConstants(constantHeaders(value));
    }

    /** Decodes a record. {@code source} is the record that was read, which differs in a retry topic. */
    Message<K, V> decode(
            ConsumerRecord<byte[], byte[]> record,
            ConsumerRecord<?, ?> source,
            int attempt,
            Waiter waiter,
            long arrived) {
        Headers headers = record.headers();
        String side = "key";
        try {
            K key = record.key() == null ? absent(topic.key) : keys.decode(record.key(), headers, waiter, arrived);
            side = "value";
            V value = record.value() == null
                    ? absent(topic.value)
                    : values.decode(record.value(), headers, waiter, arrived);
            return new Message<>(topic.name(), key, value, record, source, attempt);
        } catch (DecodeException e) {
            throw new DecodeException("its " + side + " cannot be decoded: " + e.getMessage());
        }
    }

    Registry.@Nullable Writer valueWriter(byte[] bytes, Waiter waiter, long arrived) {
        return values.writerOf(bytes, waiter, arrived);
    }

    private static <T> @Nullable T absent(Format<T> format) {
        if (!format.isNullable) {
            throw new DecodeException("it is null");
        }
        return null;
    }
}
