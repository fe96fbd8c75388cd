// The topics and the registry of a test, in memory.

package topology.runtime;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.record.TimestampType;
import topology.runtime.codec.Contract;
import topology.runtime.codec.DecodeException;

/** The records that a service has written in a test. They pass through the same encoding as on a cluster. */
public final class Written {
    final Registry registry = new MemoryRegistry();
    private final Map<String, List<ConsumerRecord<byte[], byte[]>>> untaken = new HashMap<>();
    private final Map<String, Long> ends = new HashMap<>();

    Written() {}

    /** The records that were written to a topic since the last call. */
    public <K, V> List<Message<K, V>> take(Topic<K, V> topic) {
        TopicBinding<K, V> binding = new TopicBinding<>(topic, Connection.Namespace.NONE, registry);
        binding.lookUp(Waiter.untilInterrupted(), false);
        return take(topic.name()).stream()
                .map(it -> binding.decode(it, it, 1, Waiter.untilInterrupted(), 0))
                .toList();
    }

    synchronized List<ConsumerRecord<byte[], byte[]>> take(String topic) {
        return Objects.requireNonNullElse(untaken.remove(topic), List.of());
    }

    /** Gives a record the next offset of its topic. */
    synchronized ConsumerRecord<byte[], byte[]> stamp(ProducerRecord<byte[], byte[]> record) {
        long offset = ends.merge(record.topic(), 1L, Long::sum) - 1;
        return new ConsumerRecord<>(
                record.topic(),
                Objects.requireNonNullElse(record.partition(), 0),
                offset,
                Objects.requireNonNullElseGet(record.timestamp(), System::currentTimeMillis),
                TimestampType.CREATE_TIME,
                -1,
                -1,
                record.key(),
                record.value(),
                record.headers(),
                Optional.empty());
    }

    synchronized RecordMetadata append(ProducerRecord<byte[], byte[]> record) {
        ConsumerRecord<byte[], byte[]> stored = stamp(record);
        untaken.computeIfAbsent(record.topic(), unused -> new ArrayList<>()).add(stored);
        TopicPartition partition = new TopicPartition(stored.topic(), stored.partition());
        return new RecordMetadata(partition, stored.offset(), 0, stored.timestamp(), -1, -1);
    }

    Sender.Transport transport() {
        return new Sender.Transport() {
            @Override
            public Future<RecordMetadata> send(ProducerRecord<byte[], byte[]> record, Callback callback) {
                RecordMetadata metadata = append(record);
                callback.onCompletion(metadata, null);
                return CompletableFuture.completedFuture(metadata);
            }

            @Override
            public void flush() {}
        };
    }

    /** Registers every schema that it is asked for. Services know all of them, so it is never asked for an id. */
    private static final class MemoryRegistry implements Registry {
        private final List<Contract.Source> sources = new ArrayList<>();

        @Override
        public synchronized int idOf(String subject, Contract contract, String prefix) {
            if (!sources.contains(contract.source())) {
                sources.add(contract.source());
            }
            return sources.indexOf(contract.source()) + 1;
        }

        @Override
        public int pinnedId(String subject, int version, Contract contract, String prefix) {
            return idOf(subject, contract, prefix);
        }

        @Override
        public Writer schema(int id, List<String> subjects) {
            throw new DecodeException("the registry has no schema with id " + id);
        }
    }
}
