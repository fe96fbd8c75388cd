// The threads behind a send that returns a future.
//
// Kafka's producer blocks its caller while it lacks metadata or memory, so a thread for each topic passes the records
// to it, in order. It also runs callbacks on its only I/O thread, so other threads complete the futures.

package topology.runtime;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.common.errors.InterruptException;

final class AsyncSends {
    private static final long MAX_BYTES = 32 << 20;
    private static final int CALLBACK_THREADS = 16;
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

    /** The records of one topic that Kafka's producer does not have yet. */
    private record Backlog(Executor thread, AtomicLong bytes) {
        void await() {
            if (bytes.get() > 0) {
                CountDownLatch reached = new CountDownLatch(1);
                thread.execute(reached::countDown);
                try {
                    reached.await();
                } catch (InterruptedException e) {
                    throw new InterruptException(e);
                }
            }
        }
    }

    private final Map<String, Backlog> backlogs = new HashMap<>();
    /** This pool adds a thread while a callback waits for another future. */
    private final ForkJoinPool callbacks;

    AsyncSends(Set<String> topics) {
        ThreadFactory threads = Threads.named("send");
        for (String topic : topics) {
            ThreadPoolExecutor thread =
                    new ThreadPoolExecutor(1, 1, 5, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), threads);
            thread.allowCoreThreadTimeOut(true);
            backlogs.put(topic, new Backlog(thread, new AtomicLong()));
        }
        callbacks = new ForkJoinPool(CALLBACK_THREADS, Threads.namedWorkers("callback"), null, true);
    }

    /** Runs the send of a record after the earlier ones of its topic. */
    void submit(Outgoing record, Runnable send) {
        String topic = record.destination.name();
        Backlog backlog = backlogs.get(topic);
        if (backlog.bytes().get() >= MAX_BYTES) {
            throw SendException.of(topic, "its queue is full; wait for earlier sends before you start more");
        }
        long size = record.size();
        backlog.bytes().addAndGet(size);
        backlog.thread().execute(() -> {
            try {
                send.run();
            } finally {
                backlog.bytes().addAndGet(-size);
            }
        });
    }

    /** Waits until Kafka's producer has the earlier records of a topic, so that the next cannot overtake them. */
    void awaitSubmitted(String topic) {
        backlogs.get(topic).await();
    }

    /** Runs code that completes a future. */
    void complete(Runnable completion) {
        try {
            callbacks.execute(completion);
        } catch (RejectedExecutionException e) {
            // Kafka's producer is closed, so there is no I/O thread to protect.
            completion.run();
        }
    }

    /** Gives the last callbacks some time, because the process may exit next. */
    void awaitCallbacks() {
        Threads.await(
                () -> backlogs.values().stream().allMatch(it -> it.bytes().get() == 0) && callbacks.isQuiescent(),
                CLOSE_TIMEOUT);
    }

    void close() {
        awaitCallbacks();
        callbacks.shutdown();
    }
}
