// Decides which partitions to pause, so that the records which wait for their handlers fit into the heap.
//
// A pause costs no request: the client keeps what it has fetched for the partition. So that memory counts too.

package topology.runtime;

import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;

final class Backpressure {
    /** The memory for records that are not settled, above which their partition is paused. */
    static final long PARTITION_BYTES = 2 << 20;

    /** The same for all partitions together, above which those that exceed their share are paused. */
    static final long SHARED_BYTES = 32 << 20;

    private static final long HEAP_BYTES = Runtime.getRuntime().maxMemory();
    /** Above this, all partitions are paused, because even one fetch for each is too much. */
    private static final long MAX_BYTES = Math.max(HEAP_BYTES / 3, SHARED_BYTES);
    /** The defaults of {@code max.partition.fetch.bytes} and {@code fetch.max.bytes}. */
    private static final long PARTITION_FETCH_BYTES = 1 << 20;

    private static final long FETCH_BYTES = 50 << 20;

    private long unsettled;
    private long prefetched;

    /** The state of these tasks now. {@code ends} are the known end offsets. */
    Backpressure(Collection<PartitionTask> tasks, Map<TopicPartition, Long> ends) {
        for (PartitionTask task : tasks) {
            unsettled += task.bytes();
            if (task.bytes() >= Math.min(PARTITION_BYTES, task.share)) {
                double lag = Math.max(ends.getOrDefault(task.partition, Long.MAX_VALUE) - task.end(), 0);
                long recordBytes = task.bytes() / Math.max(task.end() - task.next, 1);
                prefetched += (long) Math.min(lag * recordBytes, PARTITION_FETCH_BYTES);
            }
        }
    }

    /** The properties of a consumer of these partitions. */
    static Map<String, Object> properties(Stream<TopicPartitionInfo> partitions) {
        long brokers = partitions.map(TopicPartitionInfo::leader).distinct().count();
        long response = Math.min(HEAP_BYTES / 16, FETCH_BYTES) / Math.max(brokers, 1);
        Map<String, Object> properties = new HashMap<>();
        properties.put("max.poll.records", 2000);
        properties.put("fetch.max.bytes", (int) Math.max(response, PARTITION_FETCH_BYTES));
        // A resumed partition waits for the fetch of the idle partitions on its broker.
        properties.put("fetch.max.wait.ms", 50);
        return properties;
    }

    boolean pauses(PartitionTask task) {
        long total = unsettled + prefetched;
        long limit = total < SHARED_BYTES ? PARTITION_BYTES : Math.min(PARTITION_BYTES, task.share);
        return (task.bytes() >= limit || total >= MAX_BYTES) && !task.queues.isCollecting();
    }
}
