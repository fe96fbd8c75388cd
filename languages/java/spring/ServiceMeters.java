// Mirrors the metrics of the services in Micrometer. Series come and go with partitions, so it compares them regularly.

package {{package}};

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.FunctionTimer;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import topology.runtime.Metric;
import topology.runtime.RunningService;

final class ServiceMeters implements MeterBinder {
    private record Key(String service, String name, Map<String, String> labels) {}

    private final ServiceMonitor monitor;

    private ServiceMeters(ServiceMonitor monitor) {
        this.monitor = monitor;
    }

    /** Spring loads the result type of every lambda in a bean's class, which fails without Micrometer. */
    static Supplier<ServiceMeters> supplier(Supplier<ServiceMonitor> monitor) {
        return () -> new ServiceMeters(monitor.get());
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        Map<Key, Series> bound = new HashMap<>();
        monitor.everySecond(() -> refresh(registry, bound));
    }

    private void refresh(MeterRegistry registry, Map<Key, Series> bound) {
        Set<Key> ended = new HashSet<>(bound.keySet());
        for (RunningService service : monitor.services()) {
            for (Metric metric : service.measure()) {
                Key key = new Key(service.name(), metric.name(), metric.labels());
                bound.computeIfAbsent(key, unused -> new Series(registry, key.service(), metric)).latest = metric;
                ended.remove(key);
            }
        }
        ended.forEach(key -> registry.remove(bound.remove(key).meter));
    }

    private static final class Series {
        final Meter meter;
        volatile Metric latest;

        /** The name loses the suffix that Micrometer adds again for Prometheus. */
        Series(MeterRegistry registry, String service, Metric metric) {
            latest = metric;
            Tags tags = Tags.of("topology", Declarations.TOPOLOGY, "service", service);
            for (Map.Entry<String, String> label : metric.labels().entrySet()) {
                tags = tags.and(label.getKey(), label.getValue());
            }
            String name = metric.name().replace('_', '.');
            meter = switch (metric.kind()) {
                case GAUGE -> Gauge.builder(name, this, Series::value)
                        .description(metric.help())
                        .tags(tags)
                        .register(registry);
                case COUNTER -> FunctionCounter.builder(name.replaceFirst("\\.total$", ""), this, Series::value)
                        .description(metric.help())
                        .tags(tags)
                        .register(registry);
                case HISTOGRAM -> FunctionTimer.builder(
                                name.replaceFirst("\\.seconds$", ""),
                                this,
                                series -> series.latest.count(),
                                Series::value,
                                TimeUnit.SECONDS)
                        .description(metric.help())
                        .tags(tags)
                        .register(registry);
            };
        }

        double value() {
            return latest.value();
        }
    }
}
