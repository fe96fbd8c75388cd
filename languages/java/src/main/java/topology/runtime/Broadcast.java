// The partitions and the readiness of a broadcast consumer, which assigns itself all partitions and commits nothing.

package topology.runtime;

import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

final class Broadcast {
    private static final Logger LOG = LoggerFactory.getLogger(Broadcast.class);

    private final Pipeline pipeline;
    private final ClusterWatch.View cluster;
    private final Readiness.Stall catchingUp;
    private final Map<String, Uuid> firstIds = new HashMap<>();
    /** The first offsets of the partitions that existed at the start, until they are assigned. */
    private final Map<TopicPartition, Long> starts = new HashMap<>();
    /** The end offsets at the start, of the partitions that have not reached them. */
    private final Map<TopicPartition, Long> backlog = new HashMap<>();

    Broadcast(Pipeline pipeline, ClusterWatch.View cluster) {
        this.pipeline = pipeline;
        this.cluster = cluster;
        catchingUp = pipeline.context.readiness.stall();
    }

    /** Fetches the offsets of the partitions that exist now. */
    void begin(Positions positions) {
        catchingUp.expect("fetching the offsets of the partitions");
        firstIds.putAll(cluster.topicIds);
        Set<TopicPartition> partitions = partitions(Set.of());
        Map<TopicPartition, Long> ends = positions.ends(partitions);
        starts.putAll(pipeline.service.startsAtLatest ? ends : positions.beginnings(partitions));
        backlog.putAll(ends);
    }

    /** The partitions to read. One that is missing from the metadata is gone only if its topic was recreated. */
    Set<TopicPartition> partitions(Collection<TopicPartition> assigned) {
        cluster.topicIds.forEach(firstIds::putIfAbsent);
        Set<TopicPartition> partitions = new HashSet<>(assigned);
        partitions.addAll(starts.keySet());
        partitions.removeIf(partition -> isRecreated(partition.topic()));
        for (String topic : pipeline.inputs.keySet()) {
            cluster.partitions.get(topic).forEach(it -> partitions.add(new TopicPartition(topic, it.partition())));
        }
        backlog.keySet().retainAll(partitions);
        return partitions;
    }

    /** A new partition begins at offset 0, so that a record which has already expired is a gap. */
    long takeStart(TopicPartition partition) {
        Long start = starts.remove(partition);
        return start == null || isRecreated(partition.topic()) ? 0 : start;
    }

    private boolean isRecreated(String topic) {
        Uuid first = firstIds.get(topic);
        return first != null && !first.equals(cluster.topicIds.get(topic));
    }

    /** Removes the partitions that have caught up, and updates the readiness. A truncated one has a lower end. */
    void report(Map<TopicPartition, PartitionTask> tasks) {
        if (backlog.isEmpty()) {
            catchingUp.close();
            return;
        }
        backlog.entrySet().removeIf(entry -> {
            PartitionTask task = tasks.get(entry.getKey());
            long end = Math.min(entry.getValue(), cluster.ends.getOrDefault(entry.getKey(), Long.MAX_VALUE));
            return task != null && task.next >= end;
        });
        backlog.keySet().stream()
                .min(Comparator.comparing(TopicPartition::topic).thenComparing(TopicPartition::partition))
                .ifPresentOrElse(
                        first -> catchingUp.expect("catching up with " + first.topic() + "[" + first.partition()
                                + "] to offset " + backlog.get(first)),
                        () -> LOG.info("caught up"));
    }
}
