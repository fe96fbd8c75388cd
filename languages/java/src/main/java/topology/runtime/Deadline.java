// Interrupts the current thread when an attempt takes too long. Java cannot end a handler that ignores the interrupt,
// and abandoning it would let two attempts at one key run at once.

package topology.runtime;

import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

final class Deadline {
    private static final ScheduledThreadPoolExecutor TIMER =
            new ScheduledThreadPoolExecutor(1, Threads.named("deadline"));

    static {
        TIMER.setRemoveOnCancelPolicy(true);
    }

    private final Future<?> timer;
    private @Nullable Thread thread = Thread.currentThread();
    private boolean hasExpired;

    Deadline(Duration time) {
        timer = TIMER.schedule(this::expire, time.toMillis(), TimeUnit.MILLISECONDS);
    }

    private synchronized void expire() {
        if (thread != null) {
            hasExpired = true;
            thread.interrupt();
        }
    }

    /** Ends the attempt. No interrupt follows this call. */
    synchronized boolean hasExpired() {
        thread = null;
        timer.cancel(false);
        return hasExpired;
    }
}
