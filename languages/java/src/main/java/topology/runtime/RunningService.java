// Runs the body of a service on its own thread, both in a process of its own and inside an application.

package topology.runtime;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** A service that runs inside an application, which owns the logs, the signals and the exit code. */
public final class RunningService implements AutoCloseable {
    static final Duration SHUTDOWN_TIMEOUT = Duration.ofMillis(19_500);

    /** The work of a service, which returns when the service has stopped. */
    interface Body {
        void run(Connection connection, Context context) throws Exception;
    }

    final Context context;
    private final @Nullable HttpPort http;
    private final CountDownLatch ended = new CountDownLatch(1);

    RunningService(String topology, String name, Connection connection, @Nullable String listen, Body body) {
        context = new Context(connection.namespace.prefix() + topology, name, connection.instance);
        http = listen == null ? null : new HttpPort(context, listen);
        Threads.start("service", () -> {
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
        });
    }

    /** Whether the service is working. */
    public boolean isReady() {
        return reasons().isEmpty();
    }

    /** Why the service is not ready. */
    public List<String> reasons() {
        return context.readiness.reasons();
    }

    /** The error that has stopped the service. */
    public Optional<ServiceException> failure() {
        return Optional.ofNullable(context.error());
    }

    /** The metrics, in the text format of Prometheus. */
    public String metrics() {
        return context.metrics.text(context.topology, context.service(), isReady());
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

    /**
     * Stops the service, and waits up to 20 seconds for its handlers, its output and its commits.
     *
     * @throws ServiceException if it has failed
     */
    @Override
    public void close() {
        context.stop();
        if (!Threads.await(ended, SHUTDOWN_TIMEOUT)) {
            context.fail(
                    new ServiceException(
                            "the shutdown has reached its time limit; uncommitted records are processed again "
                                    + "after a restart"));
        }
        if (http != null) {
            http.close();
        }
        ServiceException error = context.error();
        if (error != null) {
            throw error;
        }
    }
}
