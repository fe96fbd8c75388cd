// The metrics of a service, with the names and labels of Rust services.

package topology.runtime;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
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
        final LongAdder ignored = new LongAdder();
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

    long unproduced() {
        return produced.values().stream().mapToLong(it -> it.failed.sum()).sum();
    }

    /** The current series of each family. */
    Map<Metric.Family, List<Metric>> measure(String topology, String service, boolean isReady) {
        Snapshot out = new Snapshot();
        out.family("service_ready", Metric.Kind.GAUGE, "1 if this instance is ready.");
        out.sample(isReady ? 1 : 0, "topology", topology, "name", service);
        out.counters("consumed", "Records processed, including skipped records.", consumed, it -> it.consumed);
        out.counters("failed", "Failed processing attempts, including poison records.", consumed, it -> it.failed);
        out.counters("retried", "Processing attempts after the first.", consumed, it -> it.retried);
        out.counters("skipped", "Records skipped by `on_error: then: skip`.", consumed, it -> it.skipped);
        out.counters("ignored", "Records of undeclared types that were ignored.", consumed, it -> it.ignored);
        out.counters("postponed", "Records sent to a retry topic.", consumed, it -> it.postponed);
        out.counters("dead", "Records written to the dead-letter queue (DLQ).", consumed, it -> it.dead);
        out.counters("lost", "Offsets that were deleted before the service read them.", consumed, it -> it.lost);
        out.counters("produced", "Records acknowledged by all in-sync replicas.", produced, it -> it.delivered);
        out.counters("unproduced", "Records that Kafka rejected or did not acknowledge.", produced, it -> it.failed);
        out.family("records_dropped_total", Metric.Kind.COUNTER, "Records that were dropped.");
        consumed.forEach((topic, series) -> {
            if (series.skipped.sum() > 0) {
                out.sample(series.skipped.sum(), "stage", topic, "reason", "skipped");
            }
        });
        out.family("handler_seconds", Metric.Kind.HISTOGRAM, "Duration of one attempt to process a record.");
        consumed.forEach(out::histogram);
        Map<TopicPartition, Lag> current = lags;
        out.family("consumer_lag", Metric.Kind.GAUGE, "Records in an assigned partition that are not yet processed.");
        current.forEach((partition, lag) -> out.sample(lag.records(), labels(partition)));
        out.family("consumer_lag_seconds", Metric.Kind.GAUGE, "Age of the records being processed; 0 without lag.");
        current.forEach((partition, lag) -> out.sample(lag.millis() / 1e3, labels(partition)));
        out.family("rebalances_total", Metric.Kind.COUNTER, "Partition assignments and revocations.");
        out.sample(rebalances.sum());
        out.family("commits_failed_total", Metric.Kind.COUNTER, "Offset commits that failed.");
        out.sample(commitsFailed.sum());
        return out.families;
    }

    private static String[] labels(TopicPartition partition) {
        return new String[] {"topic", partition.topic(), "partition", Integer.toString(partition.partition())};
    }

    private static final class Snapshot {
        final Map<Metric.Family, List<Metric>> families = new LinkedHashMap<>();
        private Metric.@Nullable Family family;

        void family(String name, Metric.Kind kind, String help) {
            family = new Metric.Family("topology_" + name, kind, help);
            families.put(family, new ArrayList<>());
        }

        /** Adds a series to the last family. The names and the values of its labels alternate. */
        void sample(double value, String... pairs) {
            Map<String, String> labels = new LinkedHashMap<>();
            for (int at = 0; at < pairs.length; at += 2) {
                labels.put(pairs[at], pairs[at + 1]);
            }
            families.get(family).add(new Metric(family, labels, value, Collections.emptySortedMap()));
        }

        <T> void counters(String event, String help, Map<String, T> topics, Function<T, LongAdder> counter) {
            family("records_" + event + "_total", Metric.Kind.COUNTER, help);
            topics.forEach((topic, series) -> sample(counter.apply(series).sum(), "topic", topic));
        }

        void histogram(String topic, Consumed series) {
            SortedMap<Double, Long> buckets = new TreeMap<>();
            long count = 0;
            for (int at = 0; at <= BOUNDS_MICROS.length; at++) {
                count += series.buckets.get(at);
                buckets.put(at == BOUNDS_MICROS.length ? Double.POSITIVE_INFINITY : BOUNDS_MICROS[at] / 1e6, count);
            }
            families.get(family).add(new Metric(family, Map.of("topic", topic), series.nanos.sum() / 1e9, buckets));
        }
    }
}
