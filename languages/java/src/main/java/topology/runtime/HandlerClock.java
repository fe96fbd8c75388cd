// Times attempts for `topology_handler_seconds`. Fast attempts are timed in groups, because the clock and the histogram
// would cost as much as they do.

package topology.runtime;

final class HandlerClock {
    private static final int MAX_GROUP = 32;
    private static final long FAST_NANOS = 20_000;

    private final Metrics.Consumed metrics;
    private long since = System.nanoTime();
    private int attempts;
    private int group = 1;

    HandlerClock(Metrics.Consumed metrics) {
        this.metrics = metrics;
    }

    /** Counts an attempt that has ended. */
    void count() {
        if (++attempts >= group) {
            flush();
        }
    }

    void flush() {
        long now = System.nanoTime();
        if (attempts > 0) {
            metrics.took(attempts, now - since);
            group = now - since < FAST_NANOS * attempts ? Math.min(2 * group, MAX_GROUP) : 1;
        }
        attempts = 0;
        since = now;
    }

    /** Starts again after a wait. The attempts before it were fast, or they would have been recorded. */
    void restart() {
        if (attempts > 0) {
            metrics.took(attempts, 0);
        }
        attempts = 0;
        since = System.nanoTime();
    }
}
