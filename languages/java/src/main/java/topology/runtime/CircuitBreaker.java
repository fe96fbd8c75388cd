// Detects when all records fail. The records are then unlikely to be the cause, so they are routed to the failure
// topics one at a time, with exponential backoff.

package topology.runtime;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.LoggerFactory;

final class CircuitBreaker {
    private static final int THRESHOLD = 20;
    private static final Duration MIN_PAUSE = Duration.ofSeconds(1);
    private static final Duration MAX_PAUSE = Duration.ofMinutes(1);
    private static final Duration STEP = Duration.ofMillis(50);

    private final AtomicInteger failed = new AtomicInteger();
    /** Held by the record that is tried next. */
    private final Semaphore turn = new Semaphore(1);

    private final Duration minPause;
    /** Replaced whenever the breaker closes. */
    private volatile Backoff pauses;

    CircuitBreaker(Duration maxBackoff) {
        minPause = Collections.max(List.of(MIN_PAUSE, maxBackoff));
        pauses = newPauses();
    }

    private Backoff newPauses() {
        return new Backoff(minPause, Collections.max(List.of(MAX_PAUSE, minPause)));
    }

    /** Counts a record that has used up its retries, and returns whether the breaker is open. */
    boolean failed() {
        return failed.incrementAndGet() >= THRESHOLD;
    }

    void succeeded() {
        if (failed.get() > 0 && failed.getAndSet(0) >= THRESHOLD) {
            pauses = newPauses();
            LoggerFactory.getLogger(CircuitBreaker.class).info("records succeed again: the circuit breaker is closed");
        }
    }

    /** Waits until a record may make its last attempt. Returns false if another record has succeeded meanwhile. */
    boolean awaitTrial(Waiter waiter) {
        Backoff open = pauses;
        while (!turn.tryAcquire()) {
            waiter.pause(STEP);
            if (pauses != open) {
                return false;
            }
        }
        try {
            for (Duration left = open.next(); left.toMillis() > 0 && pauses == open; left = left.minus(STEP)) {
                waiter.pause(STEP);
            }
            return pauses == open;
        } finally {
            turn.release();
        }
    }
}
