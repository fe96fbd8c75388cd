// Runs a service as a whole process, which owns the logs, the signals and the exit code.

package topology.runtime;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

final class ServiceProcess {
    private static final Logger LOG = LoggerFactory.getLogger(ServiceProcess.class);
    private static final int ABORTED = 130;
    /** A terminal and a supervisor often both send a signal. */
    private static final long DEBOUNCE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private ServiceProcess() {}

    /** Does not return. */
    static void run(String topology, String name, RunningService.Role role, RunningService.Body body) {
        int code = 0;
        try {
            CompletableFuture<Long> signalled = onSignals();
            Variables variables = new Variables(System.getenv());
            SettingsReader.reportUnknown(variables);
            Connection connection = Connection.read(variables);
            connection.logging.install();
            Context context = new Context(topology, name, connection);
            RunningService service = new RunningService(context, role).startAsProcess(connection, body);
            signalled.thenRun(() -> withConsumers(service).forEach(RunningService::stop));
            context.stopping.await();
            RunningService.closeAll(withConsumers(service));
            LOG.info("shutdown complete");
        } catch (ServiceException e) {
            code = report(e);
        } catch (InterruptedException e) {
            code = ABORTED;
        }
        System.exit(code);
    }

    /** The services that stop with the process. Other producers stay open for shutdown hooks, and are flushed. */
    private static List<RunningService> withConsumers(RunningService owner) {
        Stream<RunningService> consumers =
                Probes.services().stream().filter(it -> it != owner && it.role == RunningService.Role.CONSUMER);
        return Stream.concat(Stream.of(owner), consumers).toList();
    }

    /** Prints a fatal error regardless of the log level, and returns the exit code. */
    static int report(ServiceException error) {
        System.err.println("error: " + error.getMessage());
        return 1;
    }

    /**
     * Completes with the time of the first signal. A shutdown hook would see neither a second signal nor the exit code,
     * and `javac` warns about every direct use of `sun.misc.Signal`.
     */
    private static CompletableFuture<Long> onSignals() {
        CompletableFuture<Long> first = new CompletableFuture<>();
        InvocationHandler received = (proxy, method, arguments) -> {
            if (method.getDeclaringClass() == Object.class) {
                return method.invoke(first, arguments);
            }
            long now = System.nanoTime();
            if (first.complete(now)) {
                LOG.info("shutting down; send the signal again to exit immediately");
            } else if (now - first.join() > DEBOUNCE_NANOS) {
                LOG.warn("aborted by a second signal; in-flight records were not committed");
                Runtime.getRuntime().halt(ABORTED);
            }
            return null;
        };
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> handler = Class.forName("sun.misc.SignalHandler");
            Object proxy =
                    Proxy.newProxyInstance(ServiceProcess.class.getClassLoader(), new Class<?>[] {handler}, received);
            for (String name : List.of("TERM", "INT")) {
                Object instance = signal.getConstructor(String.class).newInstance(name);
                signal.getMethod("handle", signal, handler).invoke(null, instance, proxy);
            }
        } catch (ReflectiveOperationException e) {
            throw new ServiceException(
                    "cannot handle signals; use a JVM with the module `jdk.unsupported`, without -Xrs", e);
        }
        return first;
    }
}
