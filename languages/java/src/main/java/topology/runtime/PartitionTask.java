// Processes one assigned partition on worker threads, and tracks the offset that may be committed.
//
// Output is sent without waiting for it. If any of it fails, the task is replaced by one that reads the unsettled
// records again, and waits for the output of each, so that the failure is traced to its record.

package topology.runtime;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.utils.Bytes;
import org.jspecify.annotations.Nullable;

final class PartitionTask {
    /** The memory for records that are not settled, above which the partition is paused. */
    private static final long MAX_BYTES = 2 << 20;

    /** The same for all partitions together, so that the heap need not grow with their number. */
    private static final long MAX_TOTAL_BYTES = 32 << 20;

    private static final Object IN_ORDER = new Object();

    /** What the tasks of a service share. {@code byKey} exists if the service has {@code concurrency}. */
    record Resources(
            Pipeline pipeline,
            @Nullable Producer<byte[], byte[]> producer,
            Executor inOrder,
            @Nullable Executor byKey) {}

    /** A range of a segment. */
    private record Work(Segment segment, List<ConsumerRecord<byte[], byte[]>> records, int from, int to) {}

    final TopicPartition partition;
    final Pipeline.Input input;
    final @Nullable Uuid topicId;
    private final Resources resources;
    /** The output of the records before this offset is awaited one record at a time. */
    private final long traceBefore;

    private final boolean isByKey;

    // The state of the polling thread.
    private final Deque<Segment> unsettled = new ArrayDeque<>();
    private long bytes;
    private long progressAt = System.nanoTime();
    /** The offset that may be committed. */
    long next;

    long committed;
    boolean isPaused;

    // The state of the workers, guarded by this object.
    private final Map<Object, Deque<Work>> queues = new HashMap<>();
    private final Set<Thread> threads = new HashSet<>();
    private final CountDownLatch halted = new CountDownLatch(1);
    private volatile boolean isCancelled;

    PartitionTask(
            Resources resources, TopicPartition partition, @Nullable Uuid topicId, long offset, long traceBefore) {
        this.resources = resources;
        this.partition = partition;
        this.topicId = topicId;
        this.traceBefore = traceBefore;
        input = resources.pipeline().inputs.get(partition.topic());
        isByKey = resources.byKey() != null
                && input.route() != null
                && input.route().subscription().one() != null;
        next = offset;
        committed = offset;
    }

    /** Queues the records of a poll. {@code end} is the offset after them. */
    Segment add(List<ConsumerRecord<byte[], byte[]>> records, long end) {
        Segment segment = new Segment(records, end);
        unsettled.add(segment);
        bytes += segment.bytes;
        int size = records.size();
        for (int at = 0; isByKey && at < size; at++) {
            byte[] key = records.get(at).key();
            enqueue(key == null ? new Object() : new Bytes(key), new Work(segment, records, at, at + 1));
        }
        if (!isByKey && size > 0) {
            enqueue(IN_ORDER, new Work(segment, records, 0, size));
        }
        return segment;
    }

    /** Advances {@code next} over the records that are complete. */
    void settle() {
        for (Segment first = unsettled.peek(); first != null; first = unsettled.peek()) {
            int complete = first.complete();
            if (complete > first.settled || first.unacknowledged() == 0) {
                progressAt = System.nanoTime();
            }
            input.metrics().consumed.add(complete - first.settled);
            first.settled = complete;
            next = first.nextOffset();
            if (complete < first.size()) {
                return;
            }
            bytes -= unsettled.remove().bytes;
        }
        progressAt = System.nanoTime();
    }

    boolean isFull(int partitions) {
        return bytes >= Math.min(MAX_BYTES, MAX_TOTAL_BYTES / partitions);
    }

    /** Whether an output has failed, or a worker has ended early, so that {@code next} cannot advance. */
    boolean hasFailed() {
        return halted.getCount() == 0
                || !unsettled.isEmpty() && unsettled.element().hasFailed();
    }

    /** The offset after the last record that was fetched. */
    long end() {
        return unsettled.isEmpty() ? next : unsettled.getLast().end;
    }

    int unacknowledged() {
        return unsettled.stream().mapToInt(Segment::unacknowledged).sum();
    }

    /** How long the oldest output has been waiting for the brokers. */
    Duration waitingForOutput() {
        return Duration.ofNanos(System.nanoTime() - progressAt);
    }

    /** The age of the first unsettled record in milliseconds; 0 without one. */
    long age() {
        Segment first = unsettled.peek();
        long timestamp = first == null ? -1 : first.nextTimestamp();
        return timestamp < 0 ? 0 : Math.max(0, System.currentTimeMillis() - timestamp);
    }

    /** Takes no further record. Running handlers may finish. */
    void halt() {
        halted.countDown();
    }

    /** Interrupts the running handlers, and discards their results. */
    synchronized void cancel() {
        halt();
        isCancelled = true;
        threads.forEach(Thread::interrupt);
    }

    synchronized boolean isIdle() {
        return threads.isEmpty();
    }

    synchronized boolean hasWork() {
        return !queues.isEmpty();
    }

    private synchronized void enqueue(Object key, Work work) {
        Deque<Work> queue = queues.get(key);
        if (queue == null) {
            queue = new ArrayDeque<>(2);
            queues.put(key, queue);
            (isByKey ? resources.byKey() : resources.inOrder()).execute(new Worker(key));
        }
        queue.add(work);
    }

    private synchronized @Nullable Work take(Object key) {
        Work work = isHalted() ? null : queues.get(key).poll();
        if (work == null) {
            queues.remove(key);
        } else {
            threads.add(Thread.currentThread());
        }
        return work;
    }

    private boolean isHalted() {
        return halted.getCount() == 0 || resources.pipeline().context.isStopping();
    }

    /** Processes one queue until it is empty. */
    private final class Worker implements Runnable, RecordProcessor.Host {
        private final Object key;
        private @Nullable Segment segment;
        private boolean isTracing;

        Worker(Object key) {
            this.key = key;
        }

        @Override
        public void run() {
            try (RecordProcessor processor = new RecordProcessor(resources.pipeline(), input, this)) {
                for (Work work = take(key); work != null; work = take(key)) {
                    segment = work.segment();
                    process(processor, work);
                }
            } catch (Halted | InterruptException e) {
                halt();
            } catch (RuntimeException | Error e) {
                resources.pipeline().context.fail(e);
            } finally {
                synchronized (PartitionTask.this) {
                    threads.remove(Thread.currentThread());
                }
            }
        }

        private void process(RecordProcessor processor, Work work) {
            List<ConsumerRecord<byte[], byte[]>> records = work.records();
            int batch = input.route() == null ? 1 : resources.pipeline().service.batch;
            for (int from = work.from(); from < work.to(); from += batch) {
                int to = Math.min(from + batch, work.to());
                isTracing = records.get(from).offset() < traceBefore;
                if (to - from > 1
                        && !isTracing
                        && !isHalted()
                        && processor.processBatch(input.route(), records.subList(from, to), work.segment().arrived)) {
                    work.segment().handledBefore(to);
                    continue;
                }
                for (int at = from; at < to; at++) {
                    processOne(processor, records.get(at), work.segment(), at);
                }
            }
        }

        private void processOne(
                RecordProcessor processor, ConsumerRecord<byte[], byte[]> record, Segment of, int index) {
            if (!input.delay().isZero()) {
                // Clock skew must not extend the wait beyond the delay.
                pause(input.delay().minusMillis(Math.max(0, System.currentTimeMillis() - record.timestamp())));
                processor.restartClock();
            }
            if (isHalted()) {
                throw new Halted();
            }
            processor.process(record, of.arrived);
            if (isByKey) {
                of.handled(index);
            } else {
                of.handledBefore(index + 1);
            }
        }

        @Override
        public void write(List<Outgoing> records) {
            Segment origin = Objects.requireNonNull(segment);
            for (Outgoing record : records) {
                if (record.partition != null) {
                    checkPartition(record.destination.name(), record.partition);
                }
            }
            for (Outgoing record : records) {
                if (isTracing) {
                    writeAndWait(record);
                    continue;
                }
                Metrics.Produced metrics = record.destination.metrics();
                origin.sent();
                try {
                    resources.producer().send(record.toRecord(), (unused, error) -> {
                        metrics.count(error);
                        origin.acknowledged(error);
                    });
                } catch (RuntimeException e) {
                    // Tracing reproduces the error, unless the task was cancelled.
                    origin.acknowledged(e);
                    throw new Halted();
                }
            }
        }

        /** Kafka's producer would wait without a limit for the partition to be created. */
        private void checkPartition(String topic, int partition) {
            int count;
            try {
                count = resources.producer().partitionsFor(topic).size();
            } catch (InterruptException e) {
                throw new Halted();
            } catch (KafkaException e) {
                throw SendException.of(topic, e);
            }
            if (partition >= count) {
                throw SendException.of(topic, new KafkaException("it has no partition " + partition));
            }
        }

        private void writeAndWait(Outgoing record) {
            Future<RecordMetadata> sent = null;
            try (Readiness.Stall stall = stall()) {
                sent = resources
                        .producer()
                        .send(
                                record.toRecord(),
                                (unused, e) -> record.destination.metrics().count(e));
                if (!Threads.await(sent::isDone, Duration.ofSeconds(1))) {
                    stall.report("waiting for topic `" + record.destination.name() + "` to acknowledge a record");
                }
                sent.get();
            } catch (InterruptedException | InterruptException e) {
                throw new Halted();
            } catch (ExecutionException | KafkaException e) {
                throw SendException.of(record.destination.name(), sent == null ? e : e.getCause());
            }
        }

        @Override
        public void pause(Duration time) {
            if (Threads.await(halted, time) || isHalted()) {
                throw new Halted();
            }
        }

        @Override
        public Readiness.Stall stall() {
            return resources.pipeline().context.readiness.stall();
        }

        @Override
        public boolean isCancelled() {
            return isCancelled;
        }
    }
}
