// Decides whether the records of a partition are handled so fast that another thread would only add to their cost.

package topology.runtime;

import java.util.concurrent.TimeUnit;

final class HandlerCost {
    /** Above this average, parallel handlers raise the throughput. */
    private static final long FAST_NANOS_PER_RECORD = 1000;
    /** The excess that a pause of the garbage collector or of the scheduler may cause. */
    private static final long TOLERANCE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** The recent time beyond that of a fast handler. Only the partition's current worker writes it. */
    private volatile long excess = 2 * TOLERANCE_NANOS;

    void add(int records, long nanos) {
        excess = Math.max(0, Math.min(excess + nanos - records * FAST_NANOS_PER_RECORD, 2 * TOLERANCE_NANOS));
    }

    boolean isLow() {
        return excess < TOLERANCE_NANOS;
    }
}
