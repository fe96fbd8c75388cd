// The metrics of a service in Prometheus's text format, with the names and labels of Rust services.

package topology.runtime;

import java.math.BigDecimal;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import org.apache.kafka.common.TopicPartition;
import org.jspecify.annotations.Nullable;

final class Metrics {
    /** The upper bounds of the handler histogram. */
    private static final long[] BOUNDS_MICROS = {
        100, 500, 1000, 5000, 10_000, 50_000, 100_000, 500_000, 1_000_000, 5_000_000, 10_000_000, 30_000_000, 60_000_000
    };

    static final class Consumed {
        final LongAdder consumed = new LongAdder();
        final LongAdder failed = new LongAdder();
        final LongAdder retried = new LongAdder();
        final LongAdder skipped = new LongAdder();
        final LongAdder postponed = new LongAdder();
        final LongAdder dead = new LongAdder();
        final LongAdder lost = new LongAdder();
        private final AtomicLongArray buckets = new AtomicLongArray(BOUNDS_MICROS.length + 1);
        private final LongAdder nanos = new LongAdder();

        /** Records the total duration of some attempts. */
        void took(int attempts, long totalNanos) {
            int found = Arrays.binarySearch(BOUNDS_MICROS, totalNanos / attempts / 1000);
            buckets.addAndGet(found < 0 ? -found - 1 : found, attempts);
            nanos.add(totalNanos);
        }
    }

    static final class Produced {
        final LongAdder delivered = new LongAdder();
        final LongAdder failed = new LongAdder();

        void count(@Nullable Exception error) {
            (error == null ? delivered : failed).increment();
        }
    }

    record Lag(long records, long millis) {}

    final LongAdder rebalances = new LongAdder();
    final LongAdder commitsFailed = new LongAdder();
    /** The lag of the assigned partitions whose end is known. */
    volatile Map<TopicPartition, Lag> lags = Map.of();

    private final Map<String, Consumed> consumed = new ConcurrentSkipListMap<>();
    private final Map<String, Produced> produced = new ConcurrentSkipListMap<>();

    Consumed consumed(String topic) {
        return consumed.computeIfAbsent(topic, unused -> new Consumed());
    }

    Produced produced(String topic) {
        return produced.computeIfAbsent(topic, unused -> new Produced());
    }

    String text(String topology, String service, boolean isReady) {
        Text out = new Text();
        out.family("service_ready", "gauge", "1 if this instance is ready.");
        out.sample("{topology=\"" + topology + "\",name=\"" + service + "\"}", isReady ? 1 : 0);
        out.counters("consumed", "Records processed, including skipped records.", consumed, it -> it.consumed);
        out.counters("failed", "Failed processing attempts, including poison records.", consumed, it -> it.failed);
        out.counters("retried", "Processing attempts after the first.", consumed, it -> it.retried);
        out.counters("skipped", "Records skipped by `on_error: then: skip`.", consumed, it -> it.skipped);
        out.counters("postponed", "Records sent to a retry topic.", consumed, it -> it.postponed);
        out.counters("dead", "Records written to the dead-letter queue (DLQ).", consumed, it -> it.dead);
        out.counters("lost", "Offsets that were deleted before the service read them.", consumed, it -> it.lost);
        out.counters("produced", "Records acknowledged by all in-sync replicas.", produced, it -> it.delivered);
        out.counters("unproduced", "Records that Kafka rejected or did not acknowledge.", produced, it -> it.failed);
        out.family("records_dropped_total", "counter", "Records that were dropped.");
        consumed.forEach((topic, series) -> {
            if (series.skipped.sum() > 0) {
                out.sample("{stage=\"" + topic + "\",reason=\"skipped\"}", series.skipped.sum());
            }
        });
        out.family("handler_seconds", "histogram", "Duration of one attempt to process a record.");
        consumed.forEach(out::histogram);
        Map<TopicPartition, Lag> current = lags;
        out.family("consumer_lag", "gauge", "Records in an assigned partition that are not yet processed.");
        current.forEach((partition, lag) -> out.sample(labels(partition), lag.records()));
        out.family("consumer_lag_seconds", "gauge", "Age of the records being processed; 0 without lag.");
        current.forEach((partition, lag) -> out.sample(labels(partition), decimal(lag.millis(), 3)));
        out.family("rebalances_total", "counter", "Partition assignments and revocations.");
        out.sample("", rebalances.sum());
        out.family("commits_failed_total", "counter", "Offset commits that failed.");
        out.sample("", commitsFailed.sum());
        return out.lines.toString();
    }

    private static String labels(TopicPartition partition) {
        return "{topic=\"" + partition.topic() + "\",partition=\"" + partition.partition() + "\"}";
    }

    private static String decimal(long unscaled, int scale) {
        return BigDecimal.valueOf(unscaled, scale).stripTrailingZeros().toPlainString();
    }

    private static final class Text {
        final StringBuilder lines = new StringBuilder();
        private String name = "";

        void family(String family, String type, String help) {
            name = "topology_" + family;
            lines.append("# HELP ").append(name).append(' ').append(help).append('\n');
            lines.append("# TYPE ").append(name).append(' ').append(type).append('\n');
        }

        void sample(String suffix, Object value) {
            lines.append(name).append(suffix).append(' ').append(value).append('\n');
        }

        <T> void counters(String event, String help, Map<String, T> topics, Function<T, LongAdder> counter) {
            family("records_" + event + "_total", "counter", help);
            topics.forEach((topic, series) ->
                    sample("{topic=\"" + topic + "\"}", counter.apply(series).sum()));
        }

        void histogram(String topic, Consumed series) {
            long count = 0;
            for (int at = 0; at <= BOUNDS_MICROS.length; at++) {
                String bound = at == BOUNDS_MICROS.length ? "+Inf" : decimal(BOUNDS_MICROS[at], 6);
                count += series.buckets.get(at);
                sample("_bucket{topic=\"" + topic + "\",le=\"" + bound + "\"}", count);
            }
            sample("_sum{topic=\"" + topic + "\"}", decimal(series.nanos.sum(), 9));
            sample("_count{topic=\"" + topic + "\"}", count);
        }
    }
}
