// Writes the metrics of one or several services in Prometheus's text format, which allows each family only once.

package topology.runtime;

import java.math.BigDecimal;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

final class MetricsText {
    private final Map<Metric.Family, StringBuilder> families = new LinkedHashMap<>();

    /** Adds the metrics of a service, with further labels. */
    MetricsText add(Map<Metric.Family, List<Metric>> metrics, Map<String, String> common) {
        metrics.forEach((family, series) -> {
            StringBuilder lines = families.computeIfAbsent(family, MetricsText::header);
            series.forEach(metric -> append(lines, metric, common));
        });
        return this;
    }

    @Override
    public String toString() {
        return String.join("", families.values());
    }

    private static StringBuilder header(Metric.Family family) {
        String type = family.kind().name().toLowerCase(Locale.ROOT);
        return new StringBuilder("# HELP %1$s %2$s\n# TYPE %1$s %3$s\n".formatted(family.name(), family.help(), type));
    }

    private static void append(StringBuilder lines, Metric metric, Map<String, String> common) {
        Map<String, String> labels = new LinkedHashMap<>(common);
        labels.putAll(metric.labels());
        if (metric.kind() != Metric.Kind.HISTOGRAM) {
            lines.append(sample(metric.name(), labels, metric.value()));
            return;
        }
        metric.buckets().forEach((bound, count) -> {
            labels.put("le", number(bound));
            lines.append(sample(metric.name() + "_bucket", labels, count));
        });
        labels.remove("le");
        lines.append(sample(metric.name() + "_sum", labels, metric.value()));
        lines.append(sample(metric.name() + "_count", labels, metric.count()));
    }

    private static String sample(String name, Map<String, String> labels, double value) {
        String pairs = labels.entrySet().stream()
                .map(label -> label.getKey() + "=\"" + label.getValue() + "\"")
                .collect(Collectors.joining(",", "{", "}"));
        return name + (labels.isEmpty() ? "" : pairs) + " " + number(value) + "\n";
    }

    private static String number(double value) {
        return Double.isInfinite(value)
                ? "+Inf"
                : BigDecimal.valueOf(value).stripTrailingZeros().toPlainString();
    }
}
