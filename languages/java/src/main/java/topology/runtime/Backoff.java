// Exponential backoff: each delay is twice the previous one, up to a limit.

package topology.runtime;

import java.time.Duration;

final class Backoff {
    private final Duration max;
    private Duration next;

    Backoff(Duration min, Duration max) {
        this.max = max;
        this.next = min;
    }

    /** The backoff for the systems that a service cannot work without. */
    static Backoff startup() {
        return new Backoff(Duration.ofMillis(200), Duration.ofSeconds(5));
    }

    Duration next() {
        Duration delay = next.compareTo(max) < 0 ? next : max;
        next = delay.multipliedBy(2);
        return delay;
    }
}
