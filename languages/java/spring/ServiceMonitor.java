// Tracks the services of one context. It tells `/ready` when the application has started, and Spring when a service has
// failed.

package {{package}};

import java.util.Collection;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.LivenessState;
import org.springframework.context.ApplicationContext;
import org.springframework.scheduling.concurrent.CustomizableThreadFactory;
import topology.runtime.Probes;
import topology.runtime.RunningService;

final class ServiceMonitor implements AutoCloseable {
    private final ApplicationContext context;
    private final Map<String, RunningService> services = new ConcurrentSkipListMap<>();
    private final ScheduledExecutorService timer;
    private final Probes.Hold probes;
    private final CompletableFuture<Void> started = new CompletableFuture<>();

    ServiceMonitor(ApplicationContext context, Map<String, String> variables) {
        this.context = context;
        CustomizableThreadFactory threads = new CustomizableThreadFactory("topology-monitor-");
        threads.setDaemon(true);
        timer = Executors.newSingleThreadScheduledExecutor(threads);
        String listen = variables.getOrDefault(PropertyVariables.HTTP_LISTEN, "");
        probes = Probes.hold("the application is starting", listen.isEmpty() ? null : listen);
    }

    /** A restarted consumer replaces its predecessor. */
    void add(RunningService service) {
        services.put(service.name(), service);
        // Spring Boot sets the liveness state while it starts, which would overwrite an earlier failure.
        service.onFailure(failure ->
                started.thenRun(() -> AvailabilityChangeEvent.publish(context, failure, LivenessState.BROKEN)));
    }

    Collection<RunningService> services() {
        return services.values();
    }

    void markStarted() {
        probes.release();
        started.complete(null);
    }

    /** All tasks run on one thread. */
    synchronized void everySecond(Runnable task) {
        Runnable guarded = () -> {
            try {
                task.run();
            } catch (RuntimeException e) {
                LoggerFactory.getLogger(ServiceMonitor.class).warn("cannot report the state of the services", e);
            }
        };
        if (!timer.isShutdown()) {
            timer.scheduleWithFixedDelay(guarded, 0, 1, TimeUnit.SECONDS);
        }
    }

    @Override
    public synchronized void close() {
        timer.shutdown();
        probes.close();
    }
}
