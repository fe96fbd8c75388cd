// The producer of a service, which reports every record that it could not write.

package topology.runtime;

import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.errors.InterruptException;
import org.jspecify.annotations.Nullable;

/** Writes the topics of a producer. Generated code wraps it with methods for each topic. It is thread-safe. */
public final class Sender {
    /** Kafka's producer, or the memory of a test. */
    interface Transport {
        Future<RecordMetadata> send(ProducerRecord<byte[], byte[]> record, Callback callback);

        void flush();
    }

    private final Outputs outputs;
    private final Transport transport;
    private final LongAdder unacknowledged = new LongAdder();
    private volatile @Nullable SendException firstLost;
    private long lost;

    Sender(Outputs outputs, Transport transport) {
        this.outputs = outputs;
        this.transport = transport;
    }

    /**
     * Queues a record, and waits while the queue is full.
     *
     * @throws SendException if records that were queued earlier were not written; this record is then not queued
     */
    public <K, V> void queue(
            Topic<K, V> topic, @Nullable K key, @Nullable V value, @Nullable Consumer<Outgoing> options) {
        reportLost();
        start(encode(topic, key, value, options), true);
    }

    /**
     * Writes a record, and waits for its acknowledgement.
     *
     * @throws SendException if the record was rejected, or not acknowledged within 2 minutes
     */
    public <K, V> RecordMetadata send(
            Topic<K, V> topic, @Nullable K key, @Nullable V value, @Nullable Consumer<Outgoing> options) {
        reportLost();
        Outgoing record = encode(topic, key, value, options);
        try {
            return start(record, false).get();
        } catch (ExecutionException e) {
            throw SendException.of(record.destination.name(), e.getCause());
        } catch (InterruptedException e) {
            throw new InterruptException(e);
        }
    }

    /**
     * Waits until all queued records are acknowledged.
     *
     * @throws SendException if any was not written
     */
    public void flush() {
        transport.flush();
        reportLost();
    }

    /** Waits for the queued records at shutdown. */
    void finish() {
        if (!Threads.await(() -> unacknowledged.sum() == 0, Context.FLUSH_TIMEOUT)) {
            throw new ServiceException(unacknowledged.sum() + " records were not acknowledged in time and may be lost");
        }
        reportLost();
    }

    private <K, V> Outgoing encode(
            Topic<K, V> topic, @Nullable K key, @Nullable V value, @Nullable Consumer<Outgoing> options) {
        Outgoing record = outputs.encode(topic, key, value);
        if (options != null) {
            options.accept(record);
        }
        return record;
    }

    private Future<RecordMetadata> start(Outgoing record, boolean isQueued) {
        Outgoing.Destination destination = record.destination;
        unacknowledged.increment();
        try {
            return transport.send(record.toRecord(), (unused, error) -> {
                destination.metrics().count(error);
                if (error != null && isQueued) {
                    noteLost(SendException.of(destination.name(), error));
                }
                unacknowledged.decrement();
            });
        } catch (RuntimeException e) {
            unacknowledged.decrement();
            throw e instanceof InterruptException ? e : SendException.of(destination.name(), e);
        }
    }

    private synchronized void noteLost(SendException error) {
        if (lost++ == 0) {
            firstLost = error;
        }
    }

    private void reportLost() {
        if (firstLost == null) {
            return;
        }
        synchronized (this) {
            SendException first = firstLost;
            if (first != null) {
                String what = lost + (lost == 1 ? " queued record was" : " queued records were") + " not written";
                firstLost = null;
                lost = 0;
                throw new SendException(what, false, first);
            }
        }
    }
}
