// Tracks why a service is not ready. It is ready when there is no reason.

package topology.runtime;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

final class Readiness {
    private static final Logger LOG = LoggerFactory.getLogger(Readiness.class);

    /** A record that has been in its handler for too long. */
    record Stuck(String topic, int partition, long offset, long seconds) {
        @Override
        public String toString() {
            return "the record at " + topic + "[" + partition + "] offset " + offset + " has been in flight for "
                    + seconds + " s";
        }
    }

    /** One possible reason. It applies from a call of {@code report} or {@code expect} until it is closed. */
    final class Stall implements AutoCloseable {
        /** Sets the reason for a problem, and logs it unless it is known. */
        void report(String reason) {
            if (set(this, reason)) {
                LOG.warn(reason);
            }
        }

        /** Sets the reason for a normal wait. */
        void expect(String reason) {
            set(this, reason);
        }

        @Override
        public void close() {
            synchronized (stalls) {
                stalls.remove(this);
            }
        }
    }

    private final Map<Stall, String> stalls = new LinkedHashMap<>();
    volatile @Nullable String lastError;
    volatile List<Stuck> stuck = List.of();

    Stall stall() {
        return new Stall();
    }

    private boolean set(Stall stall, String reason) {
        synchronized (stalls) {
            boolean isNew = !stalls.containsValue(reason);
            stalls.put(stall, reason);
            return isNew;
        }
    }

    List<String> reasons() {
        synchronized (stalls) {
            return Stream.concat(stalls.values().stream(), stuck.stream().map(Stuck::toString))
                    .distinct()
                    .toList();
        }
    }
}
