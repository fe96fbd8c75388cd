// Reports the records that a producer has accepted and not written: in the log at once, and to a later caller.

package topology.runtime;

import java.util.HashMap;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

final class Losses {
    private static final Logger LOG = LoggerFactory.getLogger(Losses.class);
    /** An outage fails a whole queue at once, so the losses after the first are logged as one number. */
    private static final Executor LATER = CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, Runnable::run);

    private record Lost(long records, SendException first) {
        Lost plus(Lost later) {
            return new Lost(records + later.records, first);
        }
    }

    private final Context context;
    /** Without this, the flush of one thread could take the error of another, whose flush would then succeed. */
    private final Map<Thread, Lost> byCaller = new WeakHashMap<>();
    /** The losses since the last log entry of each topic that has had one within a second. */
    private final Map<String, Long> unlogged = new HashMap<>();

    private volatile @Nullable Lost unreported;

    Losses(Context context) {
        this.context = context;
    }

    /** Notes a record that a thread has queued. */
    synchronized void add(Thread caller, String topic, SendException error) {
        Lost lost = new Lost(1, error);
        Lost earlier = unreported;
        unreported = earlier == null ? lost : earlier.plus(lost);
        byCaller.merge(caller, lost, Lost::plus);
        log(topic, error);
    }

    /** Logs a record whose caller may never look at the result. */
    synchronized void log(String topic, Throwable error) {
        if (unlogged.computeIfPresent(topic, (unused, count) -> count + 1) == null) {
            unlogged.put(topic, 0L);
            String text = "a record for topic `" + topic + "` was not written: " + Failure.describe(error);
            context.readiness.lastError = text;
            LOG.error("producer `{}`: {}", context.service(), text);
            LATER.execute(this::logCounts);
        }
    }

    synchronized void logCounts() {
        unlogged.values().removeIf(count -> count == 0);
        unlogged.forEach((topic, count) ->
                LOG.error("producer `{}`: {} more for topic `{}` were not written", context.service(), count, topic));
        unlogged.clear();
    }

    /** Throws the losses that no caller has seen. */
    void throwUnreported() {
        if (unreported != null) {
            throwUnreportedOrOwn();
        }
    }

    /** Also throws if only other threads have seen the losses of this one. */
    synchronized void throwUnreportedOrOwn() {
        Lost own = byCaller.remove(Thread.currentThread());
        Lost lost = unreported != null ? unreported : own;
        unreported = null;
        throwIfAny(lost);
    }

    /** Throws the losses that no caller has seen, and leaves them for the next caller too. */
    void peekUnreported() {
        throwIfAny(unreported);
    }

    private static void throwIfAny(@Nullable Lost lost) {
        if (lost != null) {
            String what = lost.records() == 1 ? " queued record was" : " queued records were";
            throw new SendException(lost.records() + what + " not written", false, lost.first());
        }
    }
}
