// The state that all parts of one running service share: its identity, its readiness, and whether it is stopping.

package topology.runtime;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** A running service, as the function of a producer sees it. It is thread-safe. */
public final class Context {
    /** How long user code may run after the service is asked to stop, before it is interrupted. */
    static final Duration WORK_TIMEOUT = Duration.ofSeconds(10);
    /** How long sent records may then take to be acknowledged. */
    static final Duration FLUSH_TIMEOUT = Duration.ofSeconds(6);

    final Readiness readiness = new Readiness();
    final Metrics metrics = new Metrics();
    final CountDownLatch stopping = new CountDownLatch(1);
    final CountDownLatch started = new CountDownLatch(1);
    /** Completes with the first error. */
    final CompletableFuture<ServiceException> failure = new CompletableFuture<>();

    final String topology;
    private final Readiness.Stall phase = readiness.stall();
    private final String service;
    private final String instance;

    Context(String topology, String service, String instance) {
        this.topology = topology;
        this.service = service;
        this.instance = instance;
        phase.expect("starting");
    }

    Context(String topology, String service, Connection connection) {
        this(connection.namespace.prefix() + topology, service, connection.instance);
    }

    /** The name of the service. */
    public String service() {
        return service;
    }

    /** The value of {@code TOPOLOGY_INSTANCE}. */
    public String instance() {
        return instance;
    }

    /** Whether the service has been asked to stop. */
    public boolean isStopping() {
        return stopping.getCount() == 0;
    }

    /** Sleeps, and returns true. Returns false as soon as the service is stopping or the thread is interrupted. */
    public boolean sleep(Duration time) {
        return !Threads.await(stopping, time) && !Thread.currentThread().isInterrupted();
    }

    String clientId() {
        return service + "-" + instance;
    }

    void markStarted() {
        phase.close();
        started.countDown();
        LoggerFactory.getLogger(Context.class).info("started");
    }

    boolean hasStarted() {
        return started.getCount() == 0;
    }

    void stop() {
        if (!isStopping()) {
            readiness.stall().expect("stopping");
            stopping.countDown();
        }
    }

    /** Logs an error, and stops the service. The first error is the service's failure. */
    void fail(Throwable cause) {
        try {
            ServiceException error = ServiceException.of(cause);
            failure.complete(error);
            LoggerFactory.getLogger(Context.class)
                    .error("service `" + service + "` has failed: " + error.getMessage(), error.getCause());
        } finally {
            stop();
        }
    }

    @Nullable
    ServiceException error() {
        return failure.getNow(null);
    }

    /** Why the service is not ready. `topology up` recognizes a failure by its prefix. */
    List<String> reasons() {
        ServiceException error = error();
        return error == null ? readiness.reasons() : List.of("failed: " + error.getMessage());
    }

    Map<Metric.Family, List<Metric>> measure() {
        return metrics.measure(topology, service, reasons().isEmpty());
    }

    /** The waiter of the startup, which ends when the service stops. */
    Waiter waiter() {
        return new Waiter() {
            @Override
            public void pause(Duration time) {
                if (!sleep(time)) {
                    throw new Halted();
                }
            }

            @Override
            public Readiness.Stall stall() {
                return readiness.stall();
            }
        };
    }
}
