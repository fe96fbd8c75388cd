// The progress of the records of one partition from one poll, and of their output. It forgets the records once they are
// handled, so the garbage collector need not copy them while their output waits for the brokers.

package topology.runtime;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.header.Header;
import org.jspecify.annotations.Nullable;

final class Segment {
    /** About the memory of a record without its key, value and headers. */
    private static final int RECORD_OVERHEAD = 200;

    private final int size;
    private volatile @Nullable List<ConsumerRecord<byte[], byte[]>> unhandled;
    /** The offset after the segment, which may be beyond transaction markers and aborted records. */
    final long end;

    final long arrived = System.nanoTime();
    final long bytes;
    /** The number of leading records whose handlers have returned and whose output has been sent. */
    private final AtomicInteger handled = new AtomicInteger();

    private final CountDownLatch allHandled = new CountDownLatch(1);
    private final AtomicInteger unacknowledged = new AtomicInteger();
    private volatile boolean hasFailed;
    private boolean @Nullable [] finished;

    // The state of the polling thread.
    /** The number of leading records that may be committed. */
    private int settled;

    private long nextOffset;
    private long nextTimestamp;

    Segment(List<ConsumerRecord<byte[], byte[]>> records, long end) {
        size = records.size();
        unhandled = records;
        this.end = end;
        long sum = RECORD_OVERHEAD;
        for (int at = 0; at < size; at++) {
            sum += memoryOf(records.get(at));
        }
        bytes = sum;
        settleBefore(0, records);
    }

    static long memoryOf(ConsumerRecord<byte[], byte[]> record) {
        long sum = RECORD_OVERHEAD + record.serializedKeySize() + record.serializedValueSize();
        for (Header header : record.headers().toArray()) {
            sum += RECORD_OVERHEAD + (header.value() == null ? 0 : header.value().length);
        }
        return sum;
    }

    int size() {
        return size;
    }

    /** Marks all records before an index as handled. */
    void handledBefore(int index) {
        handled.lazySet(index);
        if (index == size()) {
            unhandled = null;
            allHandled.countDown();
        }
    }

    /** Marks one record as handled, in any order. */
    synchronized void handled(int index) {
        if (finished == null) {
            finished = new boolean[size()];
        }
        finished[index] = true;
        int count = handled.get();
        while (count < finished.length && finished[count]) {
            count++;
        }
        handledBefore(count);
    }

    boolean isHandled() {
        return handled.get() == size;
    }

    /** Waits until the last record is handled, or the time has passed. */
    void awaitHandled(Duration time) {
        Threads.await(allHandled, time);
    }

    void sent() {
        unacknowledged.incrementAndGet();
    }

    void acknowledged(@Nullable Exception error) {
        if (error != null) {
            hasFailed = true;
        }
        unacknowledged.decrementAndGet();
    }

    int unacknowledged() {
        return unacknowledged.get();
    }

    boolean hasFailed() {
        return hasFailed;
    }

    /** Advances over the leading records that are handled and whose output is acknowledged, and counts them. */
    int settle() {
        // In this order, the list exists unless all records are handled, the unacknowledged outputs include those of
        // the handled records, and the flag covers every acknowledgement.
        List<ConsumerRecord<byte[], byte[]>> records = unhandled;
        int count = handled.get();
        int before = settled;
        if (unacknowledged.get() == 0 && !hasFailed) {
            settleBefore(count, records);
        }
        return settled - before;
    }

    private void settleBefore(int index, @Nullable List<ConsumerRecord<byte[], byte[]>> records) {
        settled = index;
        nextOffset = isSettled() ? end : records.get(index).offset();
        nextTimestamp = isSettled() ? -1 : records.get(index).timestamp();
    }

    boolean isSettled() {
        return settled == size;
    }

    /** The offset of the first record that is not settled. */
    long nextOffset() {
        return nextOffset;
    }

    /** The timestamp of the first record that is not settled, or -1. */
    long nextTimestamp() {
        return nextTimestamp;
    }
}
