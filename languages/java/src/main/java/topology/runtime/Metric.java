// A metric as data, for an application that has a metrics library.

package topology.runtime;

import java.util.Collections;
import java.util.Map;
import java.util.SortedMap;

/** The value of one series at the time of {@link RunningService#measure}. */
public final class Metric {
    /** The type of a metric in Prometheus. */
    public enum Kind {
        /** A total that only grows. */
        COUNTER,
        /** A current value. */
        GAUGE,
        /** A distribution of durations. */
        HISTOGRAM
    }

    /** What all series with one name share. */
    record Family(String name, Kind kind, String help) {}

    private final Family family;
    private final Map<String, String> labels;
    private final double value;
    private final SortedMap<Double, Long> buckets;

    Metric(Family family, Map<String, String> labels, double value, SortedMap<Double, Long> buckets) {
        this.family = family;
        this.labels = Collections.unmodifiableMap(labels);
        this.value = value;
        this.buckets = Collections.unmodifiableSortedMap(buckets);
    }

    /** The name in Prometheus, such as {@code topology_records_consumed_total}. */
    public String name() {
        return family.name();
    }

    /** The type. */
    public Kind kind() {
        return family.kind();
    }

    /** The description. */
    public String help() {
        return family.help();
    }

    /** The labels that distinguish the series within its service. */
    public Map<String, String> labels() {
        return labels;
    }

    /** The value. That of a histogram is the sum of its durations in seconds. */
    public double value() {
        return value;
    }

    /** The number of durations in a histogram; 0 for the other kinds. */
    public long count() {
        return buckets.getOrDefault(Double.POSITIVE_INFINITY, 0L);
    }

    /** The cumulative counts of a histogram by their upper bounds in seconds, of which the last is infinite. */
    public SortedMap<Double, Long> buckets() {
        return buckets;
    }
}
