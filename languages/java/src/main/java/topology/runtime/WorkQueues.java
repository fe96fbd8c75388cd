// The records of one partition on their way from the polling thread to the workers. There is one queue, or with
// `concurrency` one for each key. A queue exists exactly as long as it has a worker.

package topology.runtime;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.jspecify.annotations.Nullable;

final class WorkQueues {
    /** The key of the queue of a partition that is processed in order. */
    static final Object IN_ORDER = new Object();

    /** A range of the records of a segment. */
    record Work(Segment segment, List<ConsumerRecord<byte[], byte[]>> records, int from, int to) {
        int size() {
            return to - from;
        }
    }

    private final Context context;
    private final Map<Object, Deque<Work>> queues = new HashMap<>();
    private final Set<Thread> threads = new HashSet<>();
    private final CountDownLatch halted = new CountDownLatch(1);
    private volatile boolean isCancelled;
    private volatile boolean isCollecting;

    WorkQueues(Context context) {
        this.context = context;
    }

    /** Returns whether the queue is new, and needs a worker. */
    synchronized boolean add(Object key, Work work) {
        boolean isNew = !queues.containsKey(key);
        queues.computeIfAbsent(key, unused -> new ArrayDeque<>(2)).add(work);
        if (isCollecting) {
            notifyAll();
        }
        return isNew;
    }

    /** The next work of a queue. After null, the worker must end. */
    synchronized @Nullable Work take(Object key) {
        Work work = isHalted() ? null : queues.get(key).poll();
        if (work == null) {
            queues.remove(key);
        } else {
            threads.add(Thread.currentThread());
        }
        return work;
    }

    /**
     * Extends or cuts work to a batch. While the batch is below both limits and the partition is not halted, this waits
     * for more records, until {@code wait} after the arrival of the first.
     */
    synchronized List<Work> collect(Work first, int maxRecords, long maxBytes, Duration wait) {
        Deque<Work> queue = queues.get(IN_ORDER);
        List<Work> parts = new ArrayList<>();
        int room = maxRecords;
        long bytes = 0;
        queue.addFirst(first);
        while (room > 0 && (!queue.isEmpty() || bytes < maxBytes && awaitMore(first.segment().arrived, wait))) {
            Work part = queue.remove();
            if (part.size() > room) {
                queue.addFirst(new Work(part.segment(), part.records(), part.from() + room, part.to()));
                part = new Work(part.segment(), part.records(), part.from(), part.from() + room);
            }
            parts.add(part);
            room -= part.size();
            bytes += part.segment().bytes * part.size() / part.segment().size();
        }
        return parts;
    }

    private boolean awaitMore(long since, Duration wait) {
        try {
            while (queues.get(IN_ORDER).isEmpty()) {
                long left = TimeUnit.NANOSECONDS.convert(wait) - (System.nanoTime() - since);
                if (left <= 0 || isHalted()) {
                    return false;
                }
                isCollecting = true;
                TimeUnit.NANOSECONDS.timedWait(this, left);
            }
            return true;
        } catch (InterruptedException e) {
            throw new Waiter.Halted();
        } finally {
            isCollecting = false;
        }
    }

    /** Whether a batch is waiting for more records. */
    boolean isCollecting() {
        return isCollecting;
    }

    /** Ends the work of this thread. No interrupt of {@code cancel} outlasts this call. */
    synchronized void leave() {
        threads.remove(Thread.currentThread());
        Thread.interrupted();
    }

    /** Takes no further record. Running handlers may finish, and a batch that is waiting is passed on. */
    synchronized void halt() {
        halted.countDown();
        notifyAll();
    }

    /** Interrupts the running handlers, and discards their results. */
    synchronized void cancel() {
        isCancelled = true;
        halt();
        threads.forEach(Thread::interrupt);
    }

    /** Sleeps, and throws {@link Waiter.Halted} as soon as the partition is halted. */
    void pause(Duration time) {
        if (Threads.await(halted, time) || isHalted()) {
            throw new Waiter.Halted();
        }
    }

    boolean isHalted() {
        return halted.getCount() == 0 || context.isStopping();
    }

    boolean isCancelled() {
        return isCancelled;
    }

    synchronized boolean isIdle() {
        return threads.isEmpty();
    }

    synchronized boolean hasWork() {
        return !queues.isEmpty() && !isCollecting;
    }
}
