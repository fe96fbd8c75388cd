// Flushes a producer that is still open when the JVM exits.
//
// The producer stays open, because the application's own shutdown hooks run at the same time and may still use it.
// Logging libraries stop in such hooks too, so losses are printed to stderr.

package topology.runtime;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.slf4j.LoggerFactory;

final class ExitFlush {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    /** How long all calls that queue records during the exit may wait together. */
    private static final Duration MAX_LATE_WAIT = Duration.ofSeconds(2);

    private final String service;
    private final Sender sender;
    private final Thread hook = Threads.named("exit").newThread(this::flush);
    private final AtomicLong lateNanos = new AtomicLong(MAX_LATE_WAIT.toNanos());
    private final AtomicBoolean hasWarned = new AtomicBoolean();
    private volatile boolean isExiting;

    ExitFlush(String service, Sender sender) {
        this.service = service;
        this.sender = sender;
    }

    void install() {
        try {
            Runtime.getRuntime().addShutdownHook(hook);
        } catch (IllegalStateException e) {
            isExiting = true;
        }
    }

    void uninstall() {
        try {
            Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException e) {
            isExiting = true;
        }
    }

    /** Waits for a record that is queued too late for the hook. */
    void queued(Future<RecordMetadata> sent) {
        if (!isExiting) {
            return;
        }
        long start = System.nanoTime();
        boolean isDone = Threads.await(sent::isDone, Duration.ofNanos(lateNanos.get()));
        lateNanos.addAndGet(start - System.nanoTime());
        if (!isDone && !hasWarned.getAndSet(true)) {
            print("warning", "records that are queued now are lost unless `flush()` or `close()` follows");
        }
    }

    void lost(SendException error) {
        if (isExiting && !hook.isAlive()) {
            print("error", "a queued record was not written: " + Failure.describe(error));
        }
    }

    private void flush() {
        isExiting = true;
        CountDownLatch flushed = new CountDownLatch(1);
        Threads.start("flush", () -> {
            try {
                sender.flushAtExit();
            } catch (RuntimeException e) {
                print("error", Failure.describe(e));
            } finally {
                flushed.countDown();
            }
        });
        long unacknowledged = Threads.await(flushed, TIMEOUT) ? 0 : sender.unacknowledged();
        if (unacknowledged > 0) {
            print("error", sender.describeUnacknowledged());
        }
        sender.logTotal(unacknowledged);
    }

    /** Logs an error, also if the exit has stopped the log. */
    void error(String text) {
        if (!isExiting || !Logging.printIfInstalled(text)) {
            LoggerFactory.getLogger(ExitFlush.class).error(text);
            if (isExiting) {
                System.err.println("error: " + text);
            }
        }
    }

    private void print(String level, String what) {
        System.err.println(level + ": the JVM exits with producer `" + service + "` open: " + what);
    }
}
