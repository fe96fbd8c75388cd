// Decides where a partition is read from, and formats the offsets that are committed.
//
// Brokers accept a late commit for a new topic of the same name, and that offset would skip records. So the metadata of
// an offset has a hash of its topic's id, in the format of Rust services. Tools copy metadata when they move an offset,
// so the hash counts only together with a hash of the cluster id, the topic name and the offset.

package topology.runtime;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

final class Positions {
    private static final Logger LOG = LoggerFactory.getLogger(Positions.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(5);
    private static final Pattern TOPIC_ID = Pattern.compile(" topic1=(\\p{XDigit}{8}):(\\p{XDigit}{8})");

    private final Consumer<byte[], byte[]> consumer;
    private final ClusterWatch.View cluster;

    Positions(Consumer<byte[], byte[]> consumer, ClusterWatch.View cluster) {
        this.consumer = consumer;
        this.cluster = cluster;
    }

    OffsetAndMetadata toCommit(TopicPartition partition, long offset, @Nullable Uuid topicId) {
        String metadata =
                topicId == null ? "" : " changelogs1= topic1=" + hash(topicId) + ":" + scope(partition, offset);
        return new OffsetAndMetadata(offset, metadata);
    }

    /** The committed offsets, without those of deleted topics. */
    Map<TopicPartition, Long> committed(Set<TopicPartition> partitions) {
        Map<TopicPartition, Long> offsets = new HashMap<>();
        consumer.committed(partitions, TIMEOUT).forEach((partition, committed) -> {
            if (committed != null && isStale(partition, committed)) {
                LOG.warn(
                        "the committed offset of {} belongs to a deleted topic of that name, and is ignored",
                        partition);
            } else if (committed != null) {
                offsets.put(partition, committed.offset());
            }
        });
        return offsets;
    }

    Map<TopicPartition, Long> beginnings(Collection<TopicPartition> partitions) {
        return partitions.isEmpty() ? Map.of() : consumer.beginningOffsets(partitions, TIMEOUT);
    }

    Map<TopicPartition, Long> ends(Collection<TopicPartition> partitions) {
        return consumer.endOffsets(partitions, TIMEOUT);
    }

    /**
     * Implements {@code start: latest} by committing the end of each topic that the group has never read. With Kafka's
     * {@code auto.offset.reset=latest}, a restart before the first commit would skip records.
     */
    void commitEnds(Collection<String> topics) {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (String topic : topics) {
            Set<TopicPartition> partitions = new HashSet<>();
            consumer.partitionsFor(topic, TIMEOUT)
                    .forEach(it -> partitions.add(new TopicPartition(topic, it.partition())));
            if (consumer.committed(partitions, TIMEOUT).values().stream().allMatch(Objects::isNull)) {
                consumer.endOffsets(partitions, TIMEOUT)
                        .forEach((partition, end) ->
                                offsets.put(partition, toCommit(partition, end, cluster.topicIds.get(topic))));
            }
        }
        try {
            if (!offsets.isEmpty()) {
                consumer.commitSync(offsets, TIMEOUT);
                LOG.warn(
                        "no committed offset in {}: starting at the end (`start: latest`) and skipping earlier "
                                + "records. If the group has run before, its offsets have expired (`offsets.retention.minutes`)",
                        offsets.keySet().stream()
                                .map(TopicPartition::topic)
                                .distinct()
                                .collect(Collectors.joining(", ")));
            }
        } catch (CommitFailedException | RebalanceInProgressException e) {
            LOG.debug("the group has members, and the first of them has committed the offsets");
        }
    }

    private boolean isStale(TopicPartition partition, OffsetAndMetadata committed) {
        Uuid id = cluster.topicIds.get(partition.topic());
        Matcher hashes = TOPIC_ID.matcher(committed.metadata());
        return id != null
                && hashes.find()
                && hashes.group(2).equals(scope(partition, committed.offset()))
                && !hashes.group(1).equals(hash(id));
    }

    private String scope(TopicPartition partition, long offset) {
        return hash((cluster.clusterId + " " + partition.topic() + " " + offset).getBytes(StandardCharsets.UTF_8));
    }

    private static String hash(Uuid id) {
        ByteBuffer bytes = ByteBuffer.allocate(2 * Long.BYTES);
        return hash(bytes.putLong(id.getMostSignificantBits())
                .putLong(id.getLeastSignificantBits())
                .array());
    }

    /** FNV-1a. */
    private static String hash(byte[] bytes) {
        int hash = 0x811c9dc5;
        for (byte next : bytes) {
            hash = (hash ^ next & 0xff) * 0x01000193;
        }
        return HexFormat.of().toHexDigits(hash);
    }
}
