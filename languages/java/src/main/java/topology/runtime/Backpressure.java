// Decides which partitions to pause, so that the records which wait for their handlers fit into the heap.
//
// A pause costs no request: the client keeps what it has fetched for the partition. So that memory counts too.
// A full budget pauses all partitions, but only briefly. If it stays full, blocked partitions hold it. Then the shares
// are enforced instead: each partition is polled, and the records beyond its share are dropped and fetched again later.

package topology.runtime;

import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;

final class Backpressure {
    /** The memory for records that are not settled, above which their partition is paused. */
    static final long PARTITION_BYTES = 2 << 20;

    /** The same for all partitions together, above which those that exceed their share are paused. */
    static final long SHARED_BYTES = 32 << 20;

    private static final long HEAP_BYTES = Runtime.getRuntime().maxMemory();
    /** The budget for whole fetches. It leaves room for the shares within a third of the heap. */
    private static final long MAX_BYTES = Math.max(HEAP_BYTES / 3 - SHARED_BYTES, SHARED_BYTES);
    /** The defaults of {@code max.partition.fetch.bytes} and {@code fetch.max.bytes}. */
    private static final long PARTITION_FETCH_BYTES = 1 << 20;

    private static final long FETCH_BYTES = 50 << 20;

    /** How long the budget must be full before the shares are enforced, and have room before that ends. */
    private static final long SWITCH_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private long total;
    private boolean enforcesShares;
    private long steadyAt = System.nanoTime();

    /** Measures the memory of these tasks. {@code ends} are the known end offsets. */
    void update(Collection<PartitionTask> tasks, Map<TopicPartition, Long> ends, long now) {
        total = 0;
        for (PartitionTask task : tasks) {
            total += task.bytes();
            if (task.bytes() >= shareOf(task) && task.prefetch != PartitionTask.Prefetch.DISCARDED) {
                double lag = Math.max(ends.getOrDefault(task.partition, Long.MAX_VALUE) - task.end(), 0);
                long recordBytes = task.bytes() / Math.max(task.end() - task.next, 1);
                total += (long) Math.min(lag * recordBytes, PARTITION_FETCH_BYTES);
            }
        }
        boolean isFull = total >= MAX_BYTES;
        if (isFull == enforcesShares || now - steadyAt >= SWITCH_NANOS) {
            enforcesShares = isFull;
            steadyAt = now;
        }
    }

    /** The properties of a consumer of these partitions. */
    static Map<String, Object> properties(Stream<TopicPartitionInfo> partitions) {
        long brokers = partitions.map(TopicPartitionInfo::leader).distinct().count();
        long response = Math.min(HEAP_BYTES / 16, FETCH_BYTES) / Math.max(brokers, 1);
        Map<String, Object> properties = new HashMap<>();
        properties.put("max.poll.records", 2000);
        properties.put("fetch.max.bytes", (int) Math.max(response, PARTITION_FETCH_BYTES));
        return properties;
    }

    boolean pauses(PartitionTask task) {
        if (task.queues.isCollecting()) {
            return false;
        }
        long limit = total < SHARED_BYTES ? PARTITION_BYTES : shareOf(task);
        return switch (task.prefetch) {
            case VALID -> !enforcesShares && (task.bytes() >= limit || total >= MAX_BYTES);
            case DROPPED, STALE, UNREADABLE -> false;
            case DISCARDED -> task.bytes() >= shareOf(task) / 2;
        };
    }

    /** How many of these polled records the task may take. An empty task takes at least one. */
    int admitted(PartitionTask task, List<ConsumerRecord<byte[], byte[]>> records) {
        if (!enforcesShares) {
            return records.size();
        }
        long room = task.queues.isCollecting() ? task.share : shareOf(task) - task.bytes();
        int count = 0;
        while (count < records.size() && room > 0) {
            room -= Segment.memoryOf(records.get(count++));
        }
        return count;
    }

    private static long shareOf(PartitionTask task) {
        return Math.min(PARTITION_BYTES, task.share);
    }
}
