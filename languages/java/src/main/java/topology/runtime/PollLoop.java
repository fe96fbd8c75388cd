// Repeats a consumer's poll, on one thread at a time.
//
// Passing records to another thread costs more than a fast handler does, so the polling thread may run such a handler
// itself. Meanwhile it does not own the loop: if the handler takes long after all, a new thread continues to poll, and
// the old one ends as an ordinary worker. So no handler can cost the group membership or hold up other partitions.

package topology.runtime;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

final class PollLoop {
    /** The loop changes its thread after one to two of these intervals in a handler. */
    private static final long WATCH_NANOS = TimeUnit.MILLISECONDS.toNanos(25);

    private final Context context;
    private final Executor threads;
    /** The work that follows the current step. Only the owner of the loop uses it. */
    private final Deque<Runnable> pending = new ArrayDeque<>();
    /** Odd while the loop has no owner. The thread that makes it even owns the loop. */
    private final AtomicLong turn = new AtomicLong();

    private volatile boolean isWatching;
    private volatile boolean hasEnded;

    PollLoop(Context context, Executor threads) {
        this.context = context;
        this.threads = threads;
    }

    /** Runs short work after the current step. Only a step may call this. */
    void runAfterStep(Runnable work) {
        pending.add(work);
    }

    /** Repeats a step on other threads until the service stops. Afterwards, the caller owns what the steps used. */
    void run(Runnable step) {
        Thread watcher = Thread.currentThread();
        threads.execute(() -> repeat(step, watcher));
        while (!hasEnded) {
            long seen = turn.get();
            isWatching = true;
            LockSupport.parkNanos(WATCH_NANOS);
            if (seen % 2 == 1 && turn.compareAndSet(seen, seen + 1)) {
                pending.forEach(threads::execute);
                pending.clear();
                threads.execute(() -> repeat(step, watcher));
            }
            isWatching = false;
            if (turn.get() == seen && !hasEnded) {
                LockSupport.park();
            }
        }
    }

    /** If the work throws, this thread ends without the loop, which the watcher then passes on. */
    private void repeat(Runnable step, Thread watcher) {
        while (!context.isStopping()) {
            runStep(step);
            while (!pending.isEmpty()) {
                if (!runWithoutLoop(pending.remove(), watcher)) {
                    return;
                }
            }
        }
        hasEnded = true;
        LockSupport.unpark(watcher);
    }

    private void runStep(Runnable step) {
        try {
            step.run();
        } catch (RuntimeException | Error e) {
            context.fail(e);
        }
    }

    /** Returns whether this thread still owns the loop. */
    private boolean runWithoutLoop(Runnable work, Thread watcher) {
        long lent = turn.incrementAndGet();
        if (!isWatching) {
            LockSupport.unpark(watcher);
        }
        work.run();
        return turn.compareAndSet(lent, lent + 1);
    }
}
