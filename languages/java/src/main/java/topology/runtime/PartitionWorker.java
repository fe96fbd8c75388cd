// Processes one queue of a partition until it is empty, and sends the output.

package topology.runtime;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.InterruptException;
import org.jspecify.annotations.Nullable;
import topology.runtime.WorkQueues.Work;

final class PartitionWorker implements Runnable, RecordProcessor.Host {
    private final PartitionTask task;
    private final PartitionTask.Resources resources;
    private final Pipeline.Input input;
    private final WorkQueues queues;
    private final Object key;
    /** The segment that waits for the current output. */
    private @Nullable Segment segment;

    private boolean isTracing;

    PartitionWorker(PartitionTask task, PartitionTask.Resources resources, Object key) {
        this.task = task;
        this.resources = resources;
        this.key = key;
        input = task.input;
        queues = task.queues;
    }

    @Override
    public void run() {
        Pipeline pipeline = resources.pipeline();
        boolean isBatched =
                input.route() != null && input.route().subscription().many() != null;
        try (RecordProcessor processor = new RecordProcessor(pipeline, input, this)) {
            for (Work work = queues.take(key); work != null; work = queues.take(key)) {
                if (key == WorkQueues.IN_ORDER) {
                    long start = System.nanoTime();
                    int records = isBatched ? processBatch(processor, work) : processEach(processor, work);
                    task.cost.add(records, System.nanoTime() - start);
                } else {
                    processEach(processor, work);
                }
            }
        } catch (Halted | InterruptException e) {
            queues.halt();
        } catch (RuntimeException | Error e) {
            pipeline.context.fail(e);
        } finally {
            queues.leave();
        }
    }

    /** Processes a batch that begins with some work, and returns the number of its records. */
    private int processBatch(RecordProcessor processor, Work first) {
        ConsumerService service = resources.pipeline().service;
        isTracing = first.records().get(first.from()).offset() < task.traceBefore;
        Duration wait = isTracing ? Duration.ZERO : service.batchWait;
        List<Work> parts = queues.collect(first, service.batch, task.share, wait);
        if (!wait.isZero()) {
            processor.restartClock();
        }
        if (isCancelled()) {
            throw new Halted();
        }
        List<ConsumerRecord<byte[], byte[]>> records = new ArrayList<>();
        parts.forEach(part -> records.addAll(part.records().subList(part.from(), part.to())));
        // Segments settle in order, so the first holds back the others until the output is acknowledged.
        segment = first.segment();
        long arrived = parts.get(parts.size() - 1).segment().arrived;
        // A single record needs no attempt as a batch, unless a halt leaves it no other.
        boolean isTried = !isTracing && (records.size() > 1 || queues.isHalted());
        if (isTried && processor.processBatch(input.route(), records, arrived)) {
            parts.forEach(part -> part.segment().handledBefore(part.to()));
        } else {
            parts.forEach(part -> processEach(processor, part));
        }
        return records.size();
    }

    private int processEach(RecordProcessor processor, Work work) {
        segment = work.segment();
        for (int at = work.from(); at < work.to(); at++) {
            processOne(processor, work.records().get(at), work.segment(), at);
        }
        return work.size();
    }

    private void processOne(RecordProcessor processor, ConsumerRecord<byte[], byte[]> record, Segment of, int index) {
        if (!input.delay().isZero()) {
            // Clock skew must not extend the wait beyond the delay.
            pause(input.delay().minusMillis(Math.max(0, System.currentTimeMillis() - record.timestamp())));
            processor.restartClock();
        }
        if (queues.isHalted()) {
            throw new Halted();
        }
        isTracing = record.offset() < task.traceBefore;
        processor.process(record, of.arrived);
        if (key != WorkQueues.IN_ORDER) {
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
            Outstanding.Counter counter = record.counter();
            counter.begin();
            origin.sent();
            try {
                resources.producer().send(record.toRecord(), (unused, error) -> {
                    counter.end(error);
                    origin.acknowledged(error);
                });
            } catch (RuntimeException e) {
                // Tracing reproduces the error, unless the task was cancelled.
                counter.abandon();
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
            throw SendException.of(topic, "it has no partition " + partition);
        }
    }

    private void writeAndWait(Outgoing record) {
        Future<RecordMetadata> sent = null;
        Outstanding.Counter counter = record.counter();
        counter.begin();
        try (Readiness.Stall stall = stall()) {
            sent = resources.producer().send(record.toRecord(), (unused, error) -> counter.end(error));
            if (!Threads.await(sent::isDone, Duration.ofSeconds(1))) {
                stall.report("waiting for topic `" + record.destination.name() + "` to acknowledge a record");
            }
            sent.get();
        } catch (InterruptedException | InterruptException e) {
            throw new Halted();
        } catch (ExecutionException | KafkaException e) {
            throw SendException.of(record.destination.name(), sent == null ? e : e.getCause());
        } finally {
            if (sent == null) {
                counter.abandon();
            }
        }
    }

    @Override
    public void pause(Duration time) {
        queues.pause(time);
    }

    @Override
    public Readiness.Stall stall() {
        return resources.pipeline().context.readiness.stall();
    }

    @Override
    public boolean isCancelled() {
        return queues.isCancelled();
    }
}
