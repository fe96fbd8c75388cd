// The input of a handler.

package topology.runtime;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.header.Header;

/** A decoded record. One from a retry topic has the topic, position, timestamp and headers of its original. */
public final class Message<K, V> {
    private final String topic;
    private final K key;
    private final V value;
    private final int attempt;
    final ConsumerRecord<?, ?> original;
    /** The record that was read. */
    final ConsumerRecord<?, ?> source;

    Message(String topic, K key, V value, ConsumerRecord<?, ?> original, ConsumerRecord<?, ?> source, int attempt) {
        this.topic = topic;
        this.key = key;
        this.value = value;
        this.original = original;
        this.source = source;
        this.attempt = attempt;
    }

    /** A message at offset 0, for a test that calls a handler directly. */
    public static <K, V> Message<K, V> of(Topic<K, V> topic, K key, V value) {
        ConsumerRecord<K, V> record = new ConsumerRecord<>(topic.name(), 0, 0, key, value);
        return new Message<>(topic.name(), key, value, record, record, 1);
    }

    /** The key. It is null only in a topic without keys. */
    public K key() {
        return key;
    }

    /** The value. It is null only for a tombstone, and in a topic without values. */
    public V value() {
        return value;
    }

    /** The name of the topic in the manifest. */
    public String topic() {
        return topic;
    }

    /** The partition. */
    public int partition() {
        return original.partition();
    }

    /** The offset. */
    public long offset() {
        return original.offset();
    }

    /** The timestamp in milliseconds since 1970, or -1 if the record has none. */
    public long timestamp() {
        return original.timestamp();
    }

    /** The headers, in order. */
    public List<Header> headers() {
        return List.of(original.headers().toArray());
    }

    /** The value of the last header with this name, as UTF-8. */
    public Optional<String> header(String name) {
        return Optional.ofNullable(original.headers().lastHeader(name))
                .map(Header::value)
                .map(bytes -> new String(bytes, StandardCharsets.UTF_8));
    }

    /** The number of this attempt, from 1. A restart, a rebalance and a retry topic reset it. */
    public int attempt() {
        return attempt;
    }

    @Override
    public String toString() {
        return topic + "[" + partition() + "] offset " + offset() + ": " + key + " = " + value;
    }
}
