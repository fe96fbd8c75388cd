// Reports the records that a producer has accepted and not written: in the log at once, and to a later caller.

package topology.runtime;

import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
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

    private record Lost(long records, @Nullable SendException first) {
        static final Lost NONE = new Lost(0, null);

        Lost plus(Lost later) {
            return new Lost(records + later.records, first != null ? first : later.first);
        }

        /** The larger of two sets that may overlap. */
        Lost max(Lost other) {
            return other.records > records ? other : this;
        }

        void throwIfAny() {
            if (records > 0) {
                throw new SendException(describe(records), false, first);
            }
        }
    }

    /** The losses during one flush. */
    private static final class Flush {
        /** Those of its own thread, which concern no other. */
        Lost own = Lost.NONE;
        /** Those of threads that were not in a flush, on whose behalf this one may wait. */
        Lost others = Lost.NONE;
    }

    private final Context context;
    /** Without this, the flush of one thread could take the error of another, whose flush would then succeed. */
    private final Map<Thread, Lost> byCaller = new WeakHashMap<>();

    private final Map<Thread, Flush> flushes = new HashMap<>();
    /** The losses since the last log entry of each topic that has had one within a second. */
    private final Map<String, Long> unlogged = new HashMap<>();

    /** The losses that no call has thrown. */
    private volatile Lost unreported = Lost.NONE;
    /** The losses that no flush has thrown. */
    private Lost unflushed = Lost.NONE;

    private long total;

    Losses(Context context) {
        this.context = context;
    }

    static String describe(long records) {
        return records + (records == 1 ? " queued record was" : " queued records were") + " not written";
    }

    /** Notes a record that a thread has queued. */
    synchronized void addQueued(Thread caller, String topic, SendException error) {
        if (!flushes.containsKey(caller)) {
            share(caller, new Lost(1, error));
        }
        addFuture(caller, topic, error);
    }

    /** Notes a record that has a result of its own. Only a flush in which its thread waits for it fails as well. */
    synchronized void addFuture(Thread caller, String topic, SendException error) {
        Flush flush = flushes.get(caller);
        if (flush != null) {
            flush.own = flush.own.plus(new Lost(1, error));
        }
        total++;
        log(topic, error);
    }

    private void share(Thread caller, Lost lost) {
        byCaller.merge(caller, lost, Lost::plus);
        flushes.values().forEach(flush -> flush.others = flush.others.plus(lost));
        unreported = unreported.plus(lost);
        unflushed = unflushed.plus(lost);
    }

    synchronized long total() {
        return total;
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

    /** Waits for the earlier records, and throws the losses that concern this thread. A failed wait reports none. */
    void flush(Runnable wait) {
        Thread caller = Thread.currentThread();
        synchronized (this) {
            flushes.put(caller, new Flush());
        }
        try {
            wait.run();
        } catch (RuntimeException | Error e) {
            cancelFlush(caller);
            throw e;
        }
        endFlush(caller).throwIfAny();
    }

    private synchronized void cancelFlush(Thread caller) {
        share(caller, flushes.remove(caller).own);
    }

    private synchronized Lost endFlush(Thread caller) {
        Flush flush = flushes.remove(caller);
        Lost earlier = Objects.requireNonNullElse(byCaller.remove(caller), Lost.NONE);
        Lost lost = flush.own.plus(earlier.max(flush.others).max(unflushed));
        unreported = Lost.NONE;
        unflushed = Lost.NONE;
        return lost;
    }

    /** Throws the losses that no caller has seen. A flush throws them again. */
    void throwUnreported() {
        if (unreported.records() > 0) {
            takeUnreported().throwIfAny();
        }
    }

    private synchronized Lost takeUnreported() {
        Lost lost = unreported;
        unreported = Lost.NONE;
        return lost;
    }

    /** Throws the losses that no caller has seen, and leaves them for the next caller too. */
    void peekUnreported() {
        unreported.throwIfAny();
    }
}
