// The declaration of a producer, and the three ways to run it.

package topology.runtime;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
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
        ServiceProcess.run(topology, name, (connection, context) -> serve(connection, context, source));
    }

    /**
     * Connects inside an application, and waits up to 30 seconds for the topics and their schemas.
     *
     * @throws ServiceException with the reason if that fails
     */
    public Connected connect(Connection connection) {
        AtomicReference<Sender> shared = new AtomicReference<>();
        Source share = (sender, context) -> {
            shared.set(sender);
            context.stopping.await();
        };
        RunningService service = new RunningService(
                topology,
                name,
                connection,
                connection.httpListen,
                (unused, context) -> serve(connection, context, share));
        Threads.await(() -> shared.get() != null || service.context.isStopping(), CONNECT_TIMEOUT);
        if (shared.get() == null) {
            service.context.fail(new ServiceException("cannot connect: " + String.join("; ", service.reasons())));
            service.close();
        }
        return new Connected(shared.get(), service);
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
        drive(source, new Sender(outputs, written.transport()), context);
        ServiceException error = context.error();
        if (error != null) {
            throw error;
        }
        return written;
    }

    private void serve(Connection connection, Context context, Source source) {
        Outputs outputs = new Outputs(topics, connection.namespace, connection.registry, context.metrics);
        outputs.lookUp(context.waiter());
        try (ClusterWatch watch = new ClusterWatch(connection, context, outputs.names())) {
            watch.start();
            Map<String, Object> properties = connection.clients.producer(
                    outputs.limits(), Map.of("client.id", context.clientId(), "max.block.ms", 120_000));
            Producer<byte[], byte[]> producer = ClusterWatch.connect(
                    context,
                    () -> new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer()));
            try {
                Sender sender = new Sender(outputs, new Sender.Transport() {
                    @Override
                    public Future<RecordMetadata> send(ProducerRecord<byte[], byte[]> record, Callback callback) {
                        return producer.send(record, callback);
                    }

                    @Override
                    public void flush() {
                        producer.flush();
                    }
                });
                context.markStarted();
                drive(source, sender, context);
                sender.finish();
            } finally {
                producer.close(Duration.ZERO);
            }
        }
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
                    sender.flush();
                }
            } catch (Exception | Error e) {
                if (!isAbandoned.get()) {
                    context.fail(new ServiceException("the service's function failed: " + Failure.describe(e), e));
                }
            } finally {
                returned.countDown();
                context.stop();
            }
        });
        Threads.await(context.stopping, Duration.ofSeconds(Long.MAX_VALUE));
        if (!Threads.await(returned, Context.WORK_TIMEOUT)) {
            LoggerFactory.getLogger(ProducerService.class).warn("the service's function did not return within 10 s");
            isAbandoned.set(true);
            thread.interrupt();
        }
    }
}
