// The producer of a service, which reports every record that it could not write. It exists before its connection does.

package topology.runtime;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.errors.InterruptException;
import org.jspecify.annotations.Nullable;

/** Writes the topics of a producer. Generated code wraps it with methods for each topic. It is thread-safe. */
public final class Sender {
    /** How long a record may wait for Kafka's producer to accept it. */
    static final Duration MAX_BLOCK = Duration.ofMinutes(2);

    /** Kafka's producer, or the memory of a test. */
    interface Transport {
        Future<RecordMetadata> send(ProducerRecord<byte[], byte[]> record, Callback callback);

        void flush();

        default boolean hasPartition(String topic, int partition) {
            return true;
        }

        default int maxRecordBytes() {
            return Integer.MAX_VALUE;
        }

        /** Notes the result of a record. {@code isIdle} tells whether all records that have begun have one. */
        default void ended(@Nullable Exception error, BooleanSupplier isIdle) {}
    }

    /** Who calls a sender. */
    enum Callers {
        /** The function of a service. Its next call fails after a loss, and it may send while the service stops. */
        FUNCTION,
        /** Unrelated parts of an application, of which none is to fail for the record of another. */
        APPLICATION
    }

    final Outputs outputs;
    final ExitFlush exit;
    private final Context context;
    private final Callers callers;
    private final Duration connectTimeout;
    private final Losses losses;
    private final AsyncSends async;
    private final LongAdder begun = new LongAdder();
    private final LongAdder ended = new LongAdder();
    private final BooleanSupplier isIdle = () -> unacknowledged() == 0;
    private final CountDownLatch connectedOrClosed = new CountDownLatch(1);
    private volatile @Nullable Transport transport;
    private volatile @Nullable Written memory;
    private long loggedTotal;

    Sender(Outputs outputs, Context context, Callers callers, Duration connectTimeout) {
        this.outputs = outputs;
        this.context = context;
        this.callers = callers;
        this.connectTimeout = connectTimeout;
        losses = new Losses(context);
        async = new AsyncSends(outputs.names());
        exit = new ExitFlush(context.service(), this);
    }

    /**
     * Queues a record, and waits while the queue is full. If it is not written, that is logged, and a flush fails.
     *
     * @throws SendException if this record is not queued. Under {@code run}, the loss of an earlier one has that effect
     */
    public <K, V> void queue(
            Topic<K, V> topic, @Nullable K key, @Nullable V value, @Nullable Consumer<Outgoing> options) {
        Outgoing record = encode(topic, key, value, options);
        Outstanding.Counter counter = record.counter();
        Thread caller = Thread.currentThread();
        exit.queued(start(record, counter, (unused, error) -> {
            if (error != null) {
                SendException lost = SendException.of(counter.topic(), error);
                losses.addQueued(caller, counter.topic(), lost);
                exit.lost(lost);
            }
            end(counter, error);
        }));
    }

    /**
     * Writes a record, and waits for its acknowledgement.
     *
     * @throws SendException if the record was rejected, or not acknowledged within 2 minutes
     * @throws InterruptException if the thread is interrupted; the record may still be written
     */
    public <K, V> RecordMetadata send(
            Topic<K, V> topic, @Nullable K key, @Nullable V value, @Nullable Consumer<Outgoing> options) {
        Outgoing record = encode(topic, key, value, options);
        Outgoing.Destination destination = record.destination;
        Outstanding.Counter counter = record.counter();
        CompletableFuture<Exception> failed = new CompletableFuture<>();
        Future<RecordMetadata> sent = start(record, counter, (unused, error) -> {
            if (error != null) {
                failed.complete(error);
            }
            end(counter, error);
        });
        try {
            return sent.get();
        } catch (ExecutionException e) {
            throw SendException.of(destination.name(), e.getCause());
        } catch (InterruptedException e) {
            failed.thenAccept(error -> losses.log(destination.name(), error));
            throw new InterruptException(
                    "interrupted while waiting for topic `" + destination.name() + "`; the record may be written", e);
        }
    }

    /**
     * Encodes a record, and writes it without blocking. Any failure completes the future, and is logged. Cancelling the
     * future does not withdraw the record.
     */
    public <K, V> CompletableFuture<RecordMetadata> sendAsync(
            Topic<K, V> topic, @Nullable K key, @Nullable V value, @Nullable Consumer<Outgoing> options) {
        CompletableFuture<RecordMetadata> result = new CompletableFuture<>();
        try {
            submit(encode(topic, key, value, options), result);
        } catch (RuntimeException e) {
            losses.log(topic.name(), e);
            result.completeExceptionally(e);
        }
        return result;
    }

    /**
     * Waits until all earlier records are acknowledged or have failed.
     *
     * @throws SendException if a record of this thread was not written, or one that no other flush reports
     * @throws InterruptException if the thread is interrupted; a later flush then reports the losses
     */
    public void flush() {
        losses.flush(this::awaitEarlierRecords);
    }

    /**
     * The records that a producer in memory has written to a topic since the last call.
     *
     * @throws IllegalStateException if the producer writes to a cluster
     */
    public <K, V> List<Message<K, V>> written(Topic<K, V> topic) {
        if (memory == null) {
            throw new IllegalStateException(
                    "this producer writes to a cluster, and keeps no records; create it with `inMemory`");
        }
        return memory.take(topic);
    }

    /** Waits for the records of a function that has returned. A loss that it has handled is no error. */
    void drain() {
        awaitEarlierRecords();
        losses.throwUnreported();
    }

    void openInMemory(Written written) {
        memory = written;
        open(written.transport());
    }

    void open(Transport connected) {
        transport = connected;
        connectedOrClosed.countDown();
    }

    /** Waits for the remaining records at shutdown. */
    void finish() {
        if (!Threads.await(isIdle, Context.FLUSH_TIMEOUT)) {
            throw new ServiceException(describeUnacknowledged());
        }
        losses.throwUnreported();
    }

    /** Fails the sends that wait for a connection, and all later ones. */
    void close() {
        transport = null;
        connectedOrClosed.countDown();
        async.close();
        exit.uninstall();
        losses.logCounts();
        // Closing the client has failed the records that it still had.
        logTotal(0);
    }

    /** Logs the number of all records that were not written, unless that is known. */
    synchronized void logTotal(long unacknowledged) {
        long total = losses.total() + unacknowledged;
        if (total > loggedTotal) {
            loggedTotal = total;
            exit.error("producer `" + context.service() + "`: " + Losses.describe(total) + " in total");
        }
    }

    /** Also throws for the failed futures, because their log entries may no longer be written. */
    void flushAtExit() {
        long before = context.metrics.unproduced();
        awaitEarlierRecords();
        // The application's own shutdown hook may still flush or close the producer, which must fail too.
        losses.peekUnreported();
        async.awaitCallbacks();
        long failed = context.metrics.unproduced() - before;
        if (failed > 0) {
            throw new SendException(failed + " sends failed: " + context.readiness.lastError, false, null);
        }
    }

    long unacknowledged() {
        // In this order, a concurrent send cannot hide an earlier one.
        long done = ended.sum();
        return begun.sum() - done;
    }

    String describeUnacknowledged() {
        return unacknowledged() + " records were not acknowledged in time and may be lost";
    }

    private void awaitEarlierRecords() {
        outputs.names().forEach(async::awaitSubmitted);
        Transport current = transport;
        if (current != null) {
            current.flush();
        }
    }

    private <K, V> Outgoing encode(
            Topic<K, V> topic, @Nullable K key, @Nullable V value, @Nullable Consumer<Outgoing> options) {
        Outgoing record =
                transport != null ? outputs.encode(topic, key, value) : outputs.encodeUnframed(topic, key, value);
        if (options != null) {
            options.accept(record);
        }
        return record;
    }

    /** Passes a record to the transport on this thread. Unless this throws, the callback must call {@code end}. */
    private Future<RecordMetadata> start(Outgoing record, Outstanding.Counter counter, Callback callback) {
        if (callers == Callers.FUNCTION) {
            losses.throwUnreported();
        }
        String topic = record.destination.name();
        try {
            begin(counter);
            Transport current = transport;
            current = current != null ? current : awaitConnection(topic, connectTimeout);
            async.awaitSubmitted(topic);
            return pass(record, current, callback);
        } catch (RuntimeException e) {
            end(counter, e);
            throw e instanceof InterruptException ? e : SendException.of(topic, e);
        }
    }

    private void submit(Outgoing record, CompletableFuture<RecordMetadata> result) {
        Outstanding.Counter counter = record.counter();
        Thread caller = Thread.currentThread();
        Callback callback = (metadata, error) -> {
            if (error == null) {
                async.complete(() -> result.complete(metadata));
            } else {
                SendException lost = SendException.of(counter.topic(), error);
                losses.addFuture(caller, counter.topic(), lost);
                async.complete(() -> result.completeExceptionally(lost));
            }
            end(counter, error);
        };
        long submitted = System.nanoTime();
        try {
            begin(counter);
            async.submit(record, () -> startLater(record, Duration.ofNanos(System.nanoTime() - submitted), callback));
        } catch (RuntimeException e) {
            end(counter, e);
            throw e;
        }
    }

    private void startLater(Outgoing record, Duration waited, Callback callback) {
        String topic = record.destination.name();
        try {
            Transport current = awaitConnection(topic, connectTimeout.minus(waited));
            if (waited.minus(MAX_BLOCK).compareTo(connectTimeout) > 0) {
                throw SendException.of(topic, "the record has been in the queue for " + waited.toSeconds() + " s");
            }
            // Kafka's producer would wait for the partition to be created, and delay the records of other callers.
            if (record.partition != null && !current.hasPartition(topic, record.partition)) {
                throw SendException.of(topic, "it has no partition " + record.partition);
            }
            pass(record, current, callback);
        } catch (RuntimeException | Error e) {
            callback.onCompletion(null, SendException.of(topic, e));
        }
    }

    /** The client would only refuse a record that exceeds a whole request. */
    private static Future<RecordMetadata> pass(Outgoing record, Transport to, Callback callback) {
        ProducerRecord<byte[], byte[]> framed = record.toRecord();
        if (!record.exceeds(to.maxRecordBytes())) {
            return to.send(framed, callback);
        }
        Exception error = record.tooLarge(to.maxRecordBytes());
        callback.onCompletion(null, error);
        return CompletableFuture.failedFuture(error);
    }

    /** Counts a record before the check, so that a shutdown either refuses it or waits for it. */
    private void begin(Outstanding.Counter counter) {
        begun.increment();
        counter.begin();
        if (callers == Callers.APPLICATION && context.isStopping()) {
            throw unavailable(counter.topic());
        }
    }

    private void end(Outstanding.Counter counter, @Nullable Exception error) {
        counter.end(error);
        ended.increment();
        Transport current = transport;
        if (current != null) {
            current.ended(error, isIdle);
        }
    }

    private Transport awaitConnection(String topic, Duration time) {
        if (!Threads.await(connectedOrClosed, time) && Thread.currentThread().isInterrupted()) {
            throw new InterruptException("interrupted while connecting; nothing was sent to topic `" + topic + "`");
        }
        Transport current = transport;
        if (current == null) {
            throw unavailable(topic);
        }
        return current;
    }

    private SendException unavailable(String topic) {
        String state = context.isStopping() && context.error() == null
                ? "is closed"
                : "is not connected: " + String.join("; ", context.reasons());
        return SendException.of(topic, "producer `" + context.service() + "` " + state);
    }
}
