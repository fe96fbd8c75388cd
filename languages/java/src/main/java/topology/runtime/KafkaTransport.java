// Passes a sender's records to Kafka's producer, and replaces that client once records have expired in it.
//
// A batch that expires during its first attempt leaves a gap in the sequence numbers. The client does not notice, so
// the brokers would refuse the next batch until it expires too. The client is replaced only while it has no record.

package topology.runtime;

import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.errors.TimeoutException;
import org.jspecify.annotations.Nullable;

final class KafkaTransport implements Sender.Transport, AutoCloseable {
    private final Supplier<Producer<byte[], byte[]>> create;
    private final ClusterWatch.View cluster;
    private final int maxRecordBytes;
    private final Lock lock = new ReentrantLock();
    private volatile Producer<byte[], byte[]> producer;
    private volatile boolean hasExpired;
    /** Whether the next send replaces the client. */
    private volatile boolean isRetired;

    private boolean isReplacing;
    private boolean isClosed;

    KafkaTransport(Supplier<Producer<byte[], byte[]>> create, ClusterWatch.View cluster, int maxRecordBytes) {
        this.create = create;
        this.cluster = cluster;
        this.maxRecordBytes = maxRecordBytes;
        producer = create.get();
    }

    Producer<byte[], byte[]> producer() {
        return producer;
    }

    @Override
    public Future<RecordMetadata> send(ProducerRecord<byte[], byte[]> record, Callback callback) {
        return usable().send(record, callback);
    }

    @Override
    public void flush() {
        producer.flush();
    }

    @Override
    public boolean hasPartition(String topic, int partition) {
        return partition < usable().partitionsFor(topic).size();
    }

    @Override
    public int maxRecordBytes() {
        return maxRecordBytes;
    }

    @Override
    public void ended(@Nullable Exception error, BooleanSupplier isIdle) {
        if (error instanceof TimeoutException) {
            hasExpired = true;
        }
        // The holder of the lock may be waiting for this thread, which is the client's own.
        if (hasExpired && lock.tryLock()) {
            boolean wasRetired = isRetired;
            // In this order, a concurrent send is either counted or waits for the lock.
            isRetired = true;
            isRetired = wasRetired || isIdle.getAsBoolean();
            lock.unlock();
        }
    }

    private Producer<byte[], byte[]> usable() {
        if (isRetired) {
            lock.lock();
            try {
                replace();
            } finally {
                lock.unlock();
            }
        }
        return producer;
    }

    /** If this throws, the next send tries again. */
    private void replace() {
        // During an outage, a new client would block its callers until it has metadata.
        if (isRetired && !isClosed && (cluster.isCurrent || isReplacing)) {
            isReplacing = true;
            producer.close(Duration.ZERO);
            producer = create.get();
            isReplacing = false;
            hasExpired = false;
        }
        isRetired = false;
    }

    /** Fails the records that the client still has. */
    @Override
    public void close() {
        lock.lock();
        try {
            isClosed = true;
            producer.close(Duration.ZERO);
        } finally {
            lock.unlock();
        }
    }
}
