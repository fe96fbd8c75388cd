// Runs the body of a service on its own thread, both in a process of its own and inside an application.

package topology.runtime;

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.LoggerFactory;

/** A service that runs inside an application, which owns the logs, the signals and the exit code. */
public final class RunningService implements AutoCloseable {
    static final Duration SHUTDOWN_TIMEOUT = Duration.ofMillis(19_500);

    /** The work of a service, which returns when the service has stopped. */
    interface Body {
        void run(Connection connection, Context context) throws Exception;
    }

    /** The kinds of service, in the order in which they stop: a handler may use a producer. */
    enum Role {
        CONSUMER,
        PRODUCER
    }

    final Context context;
    final Role role;
    private final ThreadFactory threads = Threads.named("service");
    private final CountDownLatch ended = new CountDownLatch(1);

    RunningService(Context context, Role role) {
        this.context = context;
        this.role = role;
    }

    /** Starts the service inside an application. */
    RunningService start(Connection connection, Body body) {
        Probes.add(this, connection.httpListen, HttpPort.IfBusy.WAIT);
        threads.newThread(() -> run(connection, body)).start();
        return this;
    }

    /** Starts the service that owns the process, which always has a probe server. */
    RunningService startAsProcess(Connection connection, Body body) {
        Probes.add(this, Objects.requireNonNullElse(connection.httpListen, "127.0.0.1:0"), HttpPort.IfBusy.FAIL);
        threads.newThread(() -> run(connection, body)).start();
        return this;
    }

    /** Starts a service that has no cluster, in a test. */
    void startWithoutProbes(Runnable body) {
        threads.newThread(() -> run(null, (connection, same) -> body.run())).start();
    }

    private void run(Connection connection, Body body) {
        try {
            body.run(connection, context);
        } catch (Waiter.Halted e) {
            LoggerFactory.getLogger(RunningService.class).debug("stopped during the startup");
        } catch (Exception | Error e) {
            context.fail(e);
        } finally {
            context.stop();
            ended.countDown();
        }
    }

    /** The name of the service in the manifest. */
    public String name() {
        return context.service();
    }

    /** Whether the service is working. */
    public boolean isReady() {
        return reasons().isEmpty();
    }

    /** Why the service is not ready. */
    public List<String> reasons() {
        return context.reasons();
    }

    /** The error that has stopped the service. */
    public Optional<ServiceException> failure() {
        return Optional.ofNullable(context.error());
    }

    /** Calls a listener once, on a thread of its own, if the service fails or has failed. */
    public void onFailure(Consumer<ServiceException> listener) {
        context.failure.thenAccept(
                error -> threads.newThread(() -> listener.accept(error)).start());
    }

    /** The metrics, in the text format of Prometheus. */
    public String metrics() {
        return new MetricsText().add(context.measure(), Map.of()).toString();
    }

    /** The current metrics as data. Series appear after the start, and those of a partition only while it is owned. */
    public List<Metric> measure() {
        return context.measure().values().stream().flatMap(List::stream).toList();
    }

    /**
     * Waits until the service is ready. Returns false if the time has passed, or the service was stopped.
     *
     * @throws ServiceException if it has failed
     */
    public boolean awaitReady(Duration time) throws InterruptedException {
        long start = System.nanoTime();
        while (!isReady()) {
            if (time.minusNanos(System.nanoTime() - start).isNegative()
                    || context.stopping.await(5, TimeUnit.MILLISECONDS)) {
                throwFailures(List.of(this));
                return false;
            }
        }
        return true;
    }

    /**
     * Waits until the service stops.
     *
     * @throws ServiceException if it has failed
     */
    public void await() throws InterruptedException {
        context.stopping.await();
        close();
    }

    /** Asks the service to stop, and returns at once. {@link #close} waits for it. */
    public void stop() {
        context.stop();
    }

    /**
     * Stops the service, and waits up to 20 seconds for its handlers, its output and its commits.
     *
     * @throws ServiceException if it has failed
     */
    @Override
    public void close() {
        closeAll(List.of(this));
    }

    /**
     * Closes all consumers at the same time, and then all producers. An interrupt does not shorten the wait.
     *
     * @throws ServiceException if any has failed
     */
    public static void closeAll(Collection<RunningService> services) {
        for (Role role : Role.values()) {
            List<RunningService> group =
                    services.stream().filter(it -> it.role == role).toList();
            group.forEach(RunningService::stop);
            long start = System.nanoTime();
            group.forEach(it -> it.awaitEnd(SHUTDOWN_TIMEOUT.minusNanos(System.nanoTime() - start)));
        }
        services.forEach(Probes::remove);
        throwFailures(services);
    }

    private void awaitEnd(Duration time) {
        if (!Threads.awaitUninterruptibly(ended, time)) {
            context.fail(new ServiceException("the shutdown has reached its time limit; uncommitted records are "
                    + "processed again after a restart"));
            ended.countDown();
        }
    }

    /** Throws a new exception each time, because try-with-resources cannot add one to itself as suppressed. */
    private static void throwFailures(Collection<RunningService> services) {
        List<ServiceException> errors =
                services.stream().flatMap(it -> it.failure().stream()).toList();
        if (!errors.isEmpty()) {
            ServiceException first = errors.get(0);
            ServiceException thrown = new ServiceException(first.getMessage(), first.getCause());
            errors.stream().skip(1).forEach(thrown::addSuppressed);
            throw thrown;
        }
    }
}
