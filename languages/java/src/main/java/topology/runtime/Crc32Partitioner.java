// Partitions the keys of some topics as librdkafka does by default, and those of the others as Kafka's producer does.

package topology.runtime;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import java.util.zip.CRC32;
import org.apache.kafka.clients.producer.Partitioner;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.PartitionInfo;
import org.jspecify.annotations.Nullable;

/** The {@code partitioner.class} of a producer that writes a topic with {@code partitioner: crc32}. */
public final class Crc32Partitioner implements Partitioner {
    /** The property with the names of those topics on the cluster. */
    static final String TOPICS = "topology.crc32.topics";

    /** Records without a key share a partition for this long, so that they form batches. */
    private static final long STICKY_NANOS = 10_000_000;

    private final int firstTurn = ThreadLocalRandom.current().nextInt();
    private Set<String> topics = Set.of();

    /** Kafka's producer calls this. */
    public Crc32Partitioner() {}

    static int partitionOf(byte[] key, int count) {
        CRC32 checksum = new CRC32();
        checksum.update(key);
        return (int) (checksum.getValue() % count);
    }

    @Override
    public void configure(Map<String, ?> properties) {
        if (properties.get(TOPICS) instanceof Collection<?> names) {
            topics = names.stream().map(String::valueOf).collect(Collectors.toSet());
        }
    }

    @Override
    public int partition(
            String topic,
            @Nullable Object key,
            byte @Nullable [] keyBytes,
            @Nullable Object value,
            byte @Nullable [] valueBytes,
            Cluster cluster) {
        List<PartitionInfo> all = cluster.partitionsForTopic(topic);
        if (keyBytes != null) {
            return topics.contains(topic) ? partitionOf(keyBytes, all.size()) : Outstanding.hash(keyBytes) % all.size();
        }
        List<PartitionInfo> available = cluster.availablePartitionsForTopic(topic);
        List<PartitionInfo> candidates = available.isEmpty() ? all : available;
        long turn = firstTurn + System.nanoTime() / STICKY_NANOS;
        return candidates.get(Math.floorMod(turn, candidates.size())).partition();
    }

    @Override
    public void close() {}
}
