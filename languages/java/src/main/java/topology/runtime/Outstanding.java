// Counts the records that wait for their acknowledgement, for each partition of a topic.
//
// Kafka's producer does not say which partition it has chosen, so the key is hashed here as well. The result only
// selects a counter. Records whose partition is not known, such as those without a key, share one.

package topology.runtime;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.common.errors.TimeoutException;
import org.jspecify.annotations.Nullable;

final class Outstanding {
    static final int UNKNOWN_PARTITION = -1;

    private static final int MULTIPLIER = 0x5bd1e995;
    private static final VarHandle WORDS = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

    /** The records of one partition that were sent in the same period. */
    final class Counter {
        private final AtomicInteger waiting = new AtomicInteger();
        private volatile boolean hasAcknowledged;
        private volatile boolean hasExpired;

        String topic() {
            return topic;
        }

        void begin() {
            waiting.incrementAndGet();
        }

        void end(@Nullable Exception error) {
            metrics.count(error);
            if (error == null && !hasAcknowledged) {
                hasAcknowledged = true;
            } else if (error instanceof TimeoutException) {
                hasExpired = true;
            }
            waiting.decrementAndGet();
        }

        /** Ends a record that the client has not accepted, and that is no failure in the metrics. */
        void abandon() {
            waiting.decrementAndGet();
        }
    }

    /** New records have a counter of their own, so that their acknowledgements cannot hide an earlier record. */
    final class Partition {
        final int number;
        private volatile Counter later = new Counter();

        // The state of the thread that calls `update`.
        private Counter earlier = new Counter();
        private int seen;
        /** When the earlier records last made progress. */
        long progressAt;
        /** Whether a later record has been acknowledged since the previous update. */
        boolean isOvertaken;

        private Partition(int number) {
            this.number = number;
        }

        private void update(long now) {
            int waiting = earlier.waiting.get();
            boolean hasProgressed = waiting < seen && !earlier.hasExpired;
            boolean wasIdle = seen == 0;
            isOvertaken = later.hasAcknowledged && number != UNKNOWN_PARTITION;
            later.hasAcknowledged = false;
            if (waiting == 0) {
                Counter empty = earlier;
                empty.hasExpired = false;
                earlier = later;
                later = empty;
                waiting = earlier.waiting.get();
            }
            if (hasProgressed || wasIdle || waiting == 0) {
                progressAt = now;
            }
            seen = waiting;
        }
    }

    private final String topic;
    private final boolean isCrc32;
    private final Metrics.Produced metrics;
    private final Partition unknown = new Partition(UNKNOWN_PARTITION);
    /** It never shrinks, because records may still wait for a partition that a recreated topic lacks. */
    private volatile Partition[] partitions = {};

    private volatile int partitionCount;

    Outstanding(String topic, boolean isCrc32, Metrics.Produced metrics) {
        this.topic = topic;
        this.isCrc32 = isCrc32;
        this.metrics = metrics;
    }

    /** The counter for a record that is sent now. */
    Counter counterOf(@Nullable Integer partition, byte @Nullable [] key) {
        int count = partitionCount;
        if (partition != null) {
            return partition < count ? partitions[partition].later : unknown.later;
        }
        if (count == 1) {
            return partitions[0].later;
        }
        if (key == null || count == 0) {
            return unknown.later;
        }
        return partitions[isCrc32 ? Crc32Partitioner.partitionOf(key, count) : hash(key) % count].later;
    }

    /** The positive MurmurHash2 with Kafka's seed. The client has it only in an internal class. */
    static int hash(byte[] key) {
        int hash = 0x9747b28c ^ key.length;
        int whole = key.length & ~3;
        for (int at = 0; at < whole; at += 4) {
            int word = (int) WORDS.get(key, at) * MULTIPLIER;
            hash = hash * MULTIPLIER ^ (word ^ word >>> 24) * MULTIPLIER;
        }
        for (int at = whole; at < key.length; at++) {
            hash ^= (key[at] & 0xff) << 8 * (at - whole);
        }
        hash *= whole < key.length ? MULTIPLIER : 1;
        hash = (hash ^ hash >>> 13) * MULTIPLIER;
        return (hash ^ hash >>> 15) & Integer.MAX_VALUE;
    }

    /** Notes the progress since the previous call, and returns the partitions that have had none for this long. */
    List<Partition> update(int count, long now, long limitNanos) {
        Partition[] known = partitions;
        if (count > known.length) {
            Partition[] more = new Partition[count];
            Arrays.setAll(more, number -> number < known.length ? known[number] : new Partition(number));
            partitions = more;
        }
        partitionCount = count;
        List<Partition> all = new ArrayList<>(Arrays.asList(partitions));
        all.add(unknown);
        all.forEach(partition -> partition.update(now));
        all.removeIf(partition -> now - partition.progressAt < limitNanos);
        return all;
    }
}
