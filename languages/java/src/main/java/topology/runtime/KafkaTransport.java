// Passes a sender's records to Kafka's producer, and replaces that client once records have expired in it.
//
// A batch that expires during its first attempt leaves a gap in the sequence numbers. The client does not notice, so
// the brokers would refuse the next batch until it expires too. The client is replaced only while it has no record.
//
// The flush of older clients returns when a batch is split, before its parts have results (KAFKA-19479), so the records
// are counted here. The client's metric of splits changes too late to show that.

package topology.runtime;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.TimeoutException;
import org.jspecify.annotations.Nullable;

final class KafkaTransport implements Sender.Transport, AutoCloseable {
    private final Supplier<Producer<byte[], byte[]>> create;
    private final ClusterWatch.View cluster;
    private final int maxRecordBytes;
    private final Lock lock = new ReentrantLock();
    /** For each period between two flushes, the number of its records without a result. */
    private final List<AtomicInteger> earlierPeriods = new ArrayList<>();

    private volatile AtomicInteger period = new AtomicInteger();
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
        AtomicInteger waiting = countRecord();
        try {
            return usable().send(record, (metadata, error) -> {
                try {
                    callback.onCompletion(metadata, error);
                } finally {
                    waiting.decrementAndGet();
                }
            });
        } catch (RuntimeException | Error e) {
            waiting.decrementAndGet();
            throw e;
        }
    }

    private AtomicInteger countRecord() {
        while (true) {
            AtomicInteger waiting = period;
            waiting.incrementAndGet();
            if (waiting == period) {
                return waiting;
            }
            // A concurrent flush has ended the period, and may have found it empty.
            waiting.decrementAndGet();
        }
    }

    @Override
    public void flush() {
        List<AtomicInteger> periods = endPeriod();
        producer.flush();
        while (periods.stream().anyMatch(waiting -> waiting.get() > 0)) {
            try {
                Thread.sleep(1);
            } catch (InterruptedException e) {
                throw new InterruptException("interrupted while flushing", e);
            }
            producer.flush();
        }
    }

    /** Returns the periods that still have records. */
    private synchronized List<AtomicInteger> endPeriod() {
        earlierPeriods.add(period);
        period = new AtomicInteger();
        earlierPeriods.removeIf(waiting -> waiting.get() <= 0);
        return List.copyOf(earlierPeriods);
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
