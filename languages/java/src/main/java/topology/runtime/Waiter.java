// Lets code wait for another system without knowing who can end the wait, or who reports it.

package topology.runtime;

import java.time.Duration;
import org.apache.kafka.common.errors.InterruptException;

interface Waiter {
    /** Sleeps, and throws {@link Halted} if the work is no longer wanted. */
    void pause(Duration time);

    /** Reports why there is no progress, until the result is closed. */
    Readiness.Stall stall();

    /** Unwinds work that a shutdown or a rebalance has ended. The current record is not complete. */
    final class Halted extends RuntimeException {
        private static final long serialVersionUID = 1L;

        Halted() {
            super("the service is stopping", null, false, false);
        }
    }

    /** The waiter of a bare client, which only an interrupt ends. */
    static Waiter untilInterrupted() {
        Readiness readiness = new Readiness();
        return new Waiter() {
            @Override
            public void pause(Duration time) {
                try {
                    Thread.sleep(time.toMillis());
                } catch (InterruptedException e) {
                    throw new InterruptException(e);
                }
            }

            @Override
            public Readiness.Stall stall() {
                return readiness.stall();
            }
        };
    }
}
