// Passes the records of one assigned partition to workers, and tracks the offset that may be committed.
//
// Output is sent without waiting for it. If any of it fails, the task is replaced by one that reads the unsettled
// records again, and waits for the output of each, so that the failure is traced to its record.

package topology.runtime;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.utils.Bytes;
import org.jspecify.annotations.Nullable;

final class PartitionTask {
    /** What the tasks of a service share. {@code byKey} exists if the service has {@code concurrency}. */
    record Resources(
            Pipeline pipeline,
            @Nullable Producer<byte[], byte[]> producer,
            PollLoop loop,
            Executor inOrder,
            @Nullable Executor byKey) {}

    /** The state of the records that the client has fetched for the partition, and not returned yet. */
    enum Prefetch {
        VALID,
        /** They follow records that were dropped, so the partition needs a seek before the next poll. */
        DROPPED,
        /** A seek has outdated them. The next poll frees them, unless the partition is paused. */
        STALE,
        /** The same after a batch that cannot be read. The position is wrong, so that poll's records are dropped. */
        UNREADABLE,
        /** There are none. The partition is paused, and needs a seek when it resumes. */
        DISCARDED;

        boolean isStale() {
            return this == STALE || this == UNREADABLE;
        }
    }

    final TopicPartition partition;
    final Pipeline.Input input;
    final WorkQueues queues;
    final HandlerCost cost = new HandlerCost();
    /** The output of the records before this offset is awaited one record at a time. */
    final long traceBefore;
    /** The partition's share of the memory, which limits a batch that waits for records. */
    volatile long share = Backpressure.PARTITION_BYTES;

    private final Resources resources;
    private final boolean isByKey;

    // The state of the polling thread.
    private final Deque<Segment> unsettled = new ArrayDeque<>();
    private final Deque<Segment> unhandled = new ArrayDeque<>();
    private long bytes;
    /** The offset that may be committed. */
    long next;

    long committed;
    boolean isPaused;
    Prefetch prefetch = Prefetch.VALID;
    /** The leader epoch of the first dropped record. */
    Optional<Integer> droppedEpoch = Optional.empty();

    @Nullable
    Uuid topicId;

    PartitionTask(
            Resources resources, TopicPartition partition, @Nullable Uuid topicId, long offset, long traceBefore) {
        this.resources = resources;
        this.partition = partition;
        this.topicId = topicId;
        this.traceBefore = traceBefore;
        input = resources.pipeline().inputs.get(partition.topic());
        queues = new WorkQueues(resources.pipeline().context);
        isByKey = resources.byKey() != null
                && input.route() != null
                && input.route().subscription().one() != null;
        next = offset;
        committed = offset;
    }

    /** Queues the records of a poll. {@code end} is the offset after them. */
    Segment add(List<ConsumerRecord<byte[], byte[]>> records, long end) {
        Segment segment = new Segment(records, end);
        unsettled.add(segment);
        unhandled.add(segment);
        bytes += segment.bytes;
        int size = records.size();
        for (int at = 0; isByKey && at < size; at++) {
            byte[] key = records.get(at).key();
            Object queue = key == null ? new Object() : new Bytes(key);
            if (queues.add(queue, new WorkQueues.Work(segment, records, at, at + 1))) {
                resources.byKey().execute(new PartitionWorker(this, resources, queue));
            }
        }
        if (!isByKey && size > 0 && queues.add(WorkQueues.IN_ORDER, new WorkQueues.Work(segment, records, 0, size))) {
            boolean isShort =
                    cost.isLow() && resources.pipeline().service.batchWait.isZero();
            Executor executor = isShort ? resources.loop()::runAfterStep : resources.inOrder();
            executor.execute(new PartitionWorker(this, resources, WorkQueues.IN_ORDER));
        }
        return segment;
    }

    /** Advances {@code next} over the records that are complete. */
    void settle() {
        while (!unhandled.isEmpty() && unhandled.element().isHandled()) {
            bytes -= unhandled.remove().bytes / 2;
        }
        for (Segment first = unsettled.peek(); first != null; first = unsettled.peek()) {
            input.metrics().consumed.add(first.settle());
            next = first.nextOffset();
            if (!first.isSettled()) {
                return;
            }
            unsettled.remove();
            bytes -= first.bytes - first.bytes / 2;
        }
    }

    void shareMemoryAmong(int partitions) {
        share = Backpressure.SHARED_BYTES / partitions;
    }

    /** The memory of the records that are not settled. Those that only wait for their output count half. */
    long bytes() {
        return bytes;
    }

    /** Whether an output has failed, or a worker has ended early, so that {@code next} cannot advance. */
    boolean hasFailed() {
        return queues.isHalted() || !unsettled.isEmpty() && unsettled.element().hasFailed();
    }

    /** The offset after the last record that was fetched. */
    long end() {
        return unsettled.isEmpty() ? next : unsettled.getLast().end;
    }

    int unacknowledged() {
        return unsettled.stream().mapToInt(Segment::unacknowledged).sum();
    }

    /** The age of the first unsettled record in milliseconds; 0 without one. */
    long age() {
        Segment first = unsettled.peek();
        long timestamp = first == null ? -1 : first.nextTimestamp();
        return timestamp < 0 ? 0 : Math.max(0, System.currentTimeMillis() - timestamp);
    }
}
