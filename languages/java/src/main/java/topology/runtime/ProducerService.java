// The declaration of a producer, and the ways to run it.

package topology.runtime;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.slf4j.LoggerFactory;

/** A producer of the manifest. Generated code declares it. */
public final class ProducerService {
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(30);

    /** The function of a producer. */
    public interface Source {
        /** Produces until it is done, or until the context is stopping. */
        void produce(Sender sender, Context context) throws Exception;
    }

    /** A producer inside an application. Closing the service flushes the sender. */
    public record Connected(Sender sender, RunningService service) {}

    private final String topology;
    private final String name;
    private final List<Topic<?, ?>> topics;

    /** Declares a producer. */
    public ProducerService(String topology, String name, List<Topic<?, ?>> topics) {
        this.topology = topology;
        this.name = name;
        this.topics = topics;
    }

    /** Runs the function as this process, and exits when it returns or the service is stopped. */
    public void run(Source source) {
        ServiceProcess.run(topology, name, RunningService.Role.PRODUCER, (connection, context) -> {
            Sender sender = new Sender(outputs(connection, context), context, Sender.Callers.FUNCTION, Duration.ZERO);
            sender.exit.install();
            serve(connection, context, sender, () -> drive(source, sender, context));
        });
    }

    /** Starts inside an application, and returns at once. A send waits up to 30 seconds for the connection. */
    public Connected start(Connection connection) {
        return start(connection, CONNECT_TIMEOUT);
    }

    /** Starts inside an application, and returns at once. A send waits up to this time for the connection. */
    public Connected start(Connection connection, Duration timeout) {
        Context context = new Context(topology, name, connection);
        Sender sender = new Sender(outputs(connection, context), context, Sender.Callers.APPLICATION, timeout);
        RunningService service = new RunningService(context, RunningService.Role.PRODUCER);
        sender.exit.install();
        try {
            service.start(connection, (unused, same) -> serve(connection, context, sender, () -> awaitStop(context)));
        } catch (ServiceException e) {
            sender.close();
            throw e;
        }
        return new Connected(sender, service);
    }

    /**
     * Connects inside an application, and waits up to 30 seconds for the topics and their schemas.
     *
     * @throws ServiceException with the reason if that fails
     */
    public Connected connect(Connection connection) {
        Connected connected = start(connection);
        Context context = connected.service().context;
        Threads.await(() -> context.hasStarted() || context.isStopping(), CONNECT_TIMEOUT);
        if (!context.hasStarted()) {
            if (context.error() == null) {
                context.fail(new ServiceException("cannot connect: " + String.join("; ", context.reasons())));
            }
            connected.service().close();
        }
        return connected;
    }

    /** A producer for a test, which needs no cluster. {@link Sender#written} returns its records. */
    public Connected inMemory() {
        Written written = new Written();
        Context context = new Context(topology, name, "0");
        Outputs outputs = new Outputs(topics, Connection.Namespace.NONE, written.registry, context.metrics);
        Sender sender = new Sender(outputs, context, Sender.Callers.APPLICATION, Duration.ZERO);
        sender.openInMemory(written);
        context.markStarted();
        RunningService service = new RunningService(context, RunningService.Role.PRODUCER);
        service.startWithoutProbes(() -> {
            awaitStop(context);
            sender.close();
        });
        return new Connected(sender, service);
    }

    /**
     * Runs the function without a cluster, and asks it to stop after some time.
     *
     * @throws ServiceException if the function throws
     */
    public Written runInMemory(Duration time, Source source) {
        Written written = new Written();
        Context context = new Context(topology, name, "0");
        Outputs outputs = new Outputs(topics, Connection.Namespace.NONE, written.registry, context.metrics);
        Threads.start("timer", () -> {
            context.sleep(time);
            context.stop();
        });
        Sender sender = new Sender(outputs, context, Sender.Callers.FUNCTION, Duration.ZERO);
        sender.openInMemory(written);
        drive(source, sender, context);
        sender.finish();
        sender.close();
        ServiceException error = context.error();
        if (error != null) {
            throw error;
        }
        return written;
    }

    private Outputs outputs(Connection connection, Context context) {
        try {
            return new Outputs(topics, connection.namespace, connection.registry, context.metrics);
        } catch (RuntimeException | LinkageError e) {
            throw ServiceException.of(e);
        }
    }

    /** Keeps the sender connected during some work. Sends that wait for the connection fail with its error. */
    private static void serve(Connection connection, Context context, Sender sender, Runnable work) {
        try {
            connectFor(connection, context, sender, work);
        } catch (Waiter.Halted e) {
            throw e;
        } catch (RuntimeException | Error e) {
            context.fail(e);
        } finally {
            sender.close();
        }
    }

    /** A stop ends the startup only at a failed attempt, so records that were sent just before are still written. */
    private static void connectFor(Connection connection, Context context, Sender sender, Runnable work) {
        Outputs outputs = sender.outputs;
        outputs.lookUp(context.waiter());
        try (ClusterWatch watch = new ClusterWatch(connection, context, outputs.names())) {
            watch.start();
            Map<String, Object> own = outputs.producerProperties();
            own.put("client.id", context.clientId());
            own.put("max.block.ms", Sender.MAX_BLOCK.toMillis());
            Map<String, Object> properties = connection.clients.serviceProducer(
                    outputs.limits(), watch.view.partitionsOf(outputs.names()).count(), own);
            Supplier<Producer<byte[], byte[]>> create =
                    () -> new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer());
            int maxRecordBytes = connection.clients.maxRecordBytes(outputs.limits());
            try (KafkaTransport transport =
                    ClusterWatch.connect(context, () -> new KafkaTransport(create, watch.view, maxRecordBytes))) {
                new OutputWatch(context, outputs, watch.view, transport::producer, properties).start();
                sender.open(transport);
                context.markStarted();
                work.run();
                sender.finish();
            }
        }
    }

    private static void awaitStop(Context context) {
        Threads.await(context.stopping, Duration.ofSeconds(Long.MAX_VALUE));
    }

    /** Runs the function until it returns, or until it has had its time after the service was asked to stop. */
    private static void drive(Source source, Sender sender, Context context) {
        CountDownLatch returned = new CountDownLatch(1);
        AtomicBoolean isAbandoned = new AtomicBoolean();
        Thread thread = Threads.start("producer", () -> {
            try {
                source.produce(sender, context);
                // Without a signal, the records may take as long as the producer's own timeout allows.
                if (!context.isStopping()) {
                    sender.drain();
                }
            } catch (Throwable e) {
                if (!isAbandoned.get()) {
                    context.fail(new ServiceException("the service's function failed: " + Failure.describe(e), e));
                }
            } finally {
                returned.countDown();
                context.stop();
            }
        });
        awaitStop(context);
        if (!Threads.await(returned, Context.WORK_TIMEOUT)) {
            LoggerFactory.getLogger(ProducerService.class).warn("the service's function did not return within 10 s");
            isAbandoned.set(true);
            thread.interrupt();
        }
    }
}
