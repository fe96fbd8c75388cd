// Tests the failures that the conformance suite does not cause, with Kafka's mock clients.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.MockConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.MockProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import topology.runtime.codec.Utf8;

class GroupMemberTest {
    private static final TopicPartition PARTITION = new TopicPartition("in", 0);

    private final List<Long> commits = new CopyOnWriteArrayList<>();
    private final List<String> log = new CopyOnWriteArrayList<>();
    private final MockConsumer<byte[], byte[]> consumer = new MockConsumer<>("none") {
        /** Serves the log from the current position, as a broker does. */
        @Override
        public ConsumerRecords<byte[], byte[]> poll(Duration timeout) {
            super.poll(timeout);
            Threads.await(() -> false, Duration.ofMillis(1));
            if (!assignment().contains(PARTITION)
                    || paused().contains(PARTITION)
                    || position(PARTITION) >= log.size()) {
                return ConsumerRecords.empty();
            }
            int offset = (int) position(PARTITION);
            seek(PARTITION, offset + 1);
            byte[] value = Utf8.encode(log.get(offset));
            ConsumerRecord<byte[], byte[]> record = new ConsumerRecord<>(
                    "in",
                    0,
                    offset,
                    0,
                    TimestampType.CREATE_TIME,
                    1,
                    value.length,
                    Arrays.copyOf(value, 1),
                    value,
                    Outgoing.headersOf(List.of()),
                    Optional.empty());
            return new ConsumerRecords<>(Map.of(PARTITION, List.of(record)), Map.of());
        }

        @Override
        public synchronized void commitAsync(
                Map<TopicPartition, OffsetAndMetadata> offsets,
                org.apache.kafka.clients.consumer.OffsetCommitCallback done) {
            commits.add(offsets.get(PARTITION).offset());
            super.commitAsync(offsets, done);
        }
    };
    private final MockProducer<byte[], byte[]> producer =
            new MockProducer<>(false, null, new ByteArraySerializer(), new ByteArraySerializer());
    private final Context context = new Context("shop", "billing", "0");
    private final CountDownLatch release = new CountDownLatch(1);
    private final List<String> handled = new CopyOnWriteArrayList<>();
    private long logStart;
    private Thread member = new Thread();

    private void start(ConsumerService service, String... values) {
        log.addAll(List.of(values));
        Connection connection =
                Connection.of(Map.of("TOPOLOGY_BOOTSTRAP_SERVERS", "unused:1", "TOPOLOGY_STUCK_AFTER", "1ms"));
        Pipeline pipeline = new Pipeline(service, context, Connection.Namespace.NONE, connection.registry);
        consumer.updateBeginningOffsets(Map.of(PARTITION, logStart));
        consumer.schedulePollTask(() -> consumer.rebalance(List.of(PARTITION)));
        member = Threads.start(
                "member", new GroupMember(pipeline, consumer, producer, new ClusterWatch.View(), connection)::run);
    }

    /** Copies values, and waits in those that end with `!`. */
    private ConsumerService copying(OnError.Then then) {
        return HarnessTest.service(then, (message, output) -> {
            handled.add(message.value());
            if (message.value().endsWith("!")) {
                release.await();
            }
            output.send(HarnessTest.OUT, message.key(), message.value());
        });
    }

    /** Writes each batch as one record. */
    private ConsumerService batching(int size, Duration wait) {
        OnError onError = new OnError(0, Duration.ZERO, Duration.ZERO, OnError.Then.STOP);
        return new ConsumerService("shop", "billing", "group", onError)
                .handleBatches(HarnessTest.IN, size, (messages, output) -> {
                    String keys = messages.stream().map(Message::key).collect(Collectors.joining());
                    handled.add(keys);
                    output.send(HarnessTest.OUT, "k", keys);
                })
                .batchWait(wait)
                .produces(HarnessTest.OUT);
    }

    static void await(BooleanSupplier condition) {
        assertTrue(Threads.await(condition, Duration.ofSeconds(30)));
    }

    private void acknowledgeUntil(BooleanSupplier condition) {
        await(() -> !producer.completeNext() && condition.getAsBoolean());
    }

    private long consumed() {
        return context.metrics.consumed("in").consumed.sum();
    }

    @AfterEach
    void stop() {
        release.countDown();
        context.stop();
        acknowledgeUntil(() -> !member.isAlive());
    }

    @Test
    void aBatchSpansPollsAndIsCommittedWithItsOutput() {
        start(batching(3, Duration.ofHours(1)), "a", "b", "c", "d");
        await(() -> producer.history().size() == 1 && consumer.position(PARTITION) == 4);
        assertEquals(0, consumed());
        acknowledgeUntil(() -> commits.contains(3L));
        assertEquals(List.of("abc"), handled);
        stop();
        assertEquals(List.of("abc", "d"), handled);
        assertEquals(List.of(3L, 4L), commits);
    }

    @Test
    void anIncompleteBatchIsPassedOnAfterItsWait() {
        long start = System.nanoTime();
        start(batching(3, Duration.ofMillis(200)), "a");
        await(() -> handled.contains("a"));
        assertTrue(System.nanoTime() - start >= Duration.ofMillis(200).toNanos());
    }

    @Test
    void largeRecordsFillABatchUpToTheMemoryOfTheService() {
        start(
                batching(100, Duration.ofHours(1)),
                Collections.nCopies(8, "x".repeat(4 << 20)).toArray(new String[0]));
        await(() -> !handled.isEmpty());
        assertEquals(List.of("x".repeat(8)), handled);
    }

    @Test
    void commitsTheStartOfAPartitionWhoseRecordsHaveExpired() {
        logStart = 40;
        start(copying(OnError.Then.STOP));
        await(() -> context.reasons().isEmpty());
        stop();
        assertEquals(List.of(40L), commits);
    }

    @Test
    void anErrorOfTheJvmFailsTheServiceAndSkipsNothing() {
        ConsumerService.Handler<String, String> handler = (message, output) -> {
            throw new NoClassDefFoundError("Driver");
        };
        start(HarnessTest.service(OnError.Then.SKIP, handler), "a");
        await(() -> !member.isAlive());
        assertTrue(context.reasons().get(0).matches("(?s)failed: record at in.*NoClassDefFoundError: Driver.*"));
        assertEquals(List.of(), commits);
    }

    @Test
    void anIdlePartitionIsReadyAgainOnceNoBatchFails() {
        Connection connection = Connection.of(Map.of("TOPOLOGY_BOOTSTRAP_SERVERS", "unused:1"));
        ConsumerService service = copying(OnError.Then.STOP);
        Pipeline pipeline = new Pipeline(service, context, Connection.Namespace.NONE, connection.registry);
        PollLoop loop = new PollLoop(context, Runnable::run);
        PartitionTask.Resources resources = new PartitionTask.Resources(pipeline, producer, loop, Runnable::run, null);
        Map<TopicPartition, PartitionTask> tasks =
                Map.of(PARTITION, new PartitionTask(resources, PARTITION, null, 0, 0));
        UnreadableBatches batches = new UnreadableBatches(context);
        long start = System.nanoTime();
        batches.addAny(tasks.values(), new NoClassDefFoundError("zstd"));
        batches.retain(tasks, start + Duration.ofSeconds(10).toNanos());
        assertTrue(context.reasons().toString().contains("cannot be decompressed"));
        batches.retain(tasks, System.nanoTime() + Duration.ofSeconds(12).toNanos());
        assertFalse(context.reasons().toString().contains("cannot be decompressed"));
    }

    @Test
    void tracesARefusedOutputToItsRecord() {
        start(copying(OnError.Then.DEAD_LETTER), "a");
        await(() -> producer.errorNext(new RecordTooLargeException("too large")));
        await(() -> producer.errorNext(new RecordTooLargeException("too large")));
        await(() -> producer.history().size() == 3);
        assertEquals(0, consumed());
        ProducerRecord<byte[], byte[]> letter = producer.history().get(2);
        assertArrayEquals(
                Utf8.encode("refused"),
                letter.headers().lastHeader("topology-kind").value());
        acknowledgeUntil(() -> consumed() == 1);
    }

    @Test
    void anUnwrittenOutputStopsTheServiceAndIsNeverDeadLettered() {
        start(copying(OnError.Then.DEAD_LETTER), "a");
        await(() -> !producer.errorNext(new AuthorizationException("denied")) && !member.isAlive());
        assertTrue(context.error().getMessage().contains("cannot write to topic `out`: denied"));
        assertTrue(producer.history().stream().allMatch(record -> record.topic().equals("out")));
        assertTrue(commits.stream().allMatch(offset -> offset == 0));
    }

    @Test
    void anOutputForAMissingPartitionStopsTheService() {
        ConsumerService.Handler<String, String> handler =
                (message, output) -> output.send(HarnessTest.OUT, "k", "v").partition(9);
        start(HarnessTest.service(OnError.Then.SKIP, handler), "a");
        await(() -> !member.isAlive());
        assertTrue(context.error().getMessage().contains("it has no partition 9"));
        assertEquals(List.of(), commits);
    }

    @Test
    void aBacklogPausesThePartitionAndALostPartitionCommitsNothing() {
        start(
                copying(OnError.Then.SKIP),
                Collections.nCopies(100, "x".repeat(200_000) + "!").toArray(new String[0]));
        await(() -> !handled.isEmpty() && consumer.paused().contains(PARTITION));
        assertTrue(consumer.position(PARTITION) < 20);
        consumer.schedulePollTask(() -> consumer.losePartitions(List.of(PARTITION)));
        await(() -> consumer.assignment().isEmpty());
        stop();
        assertEquals(List.of(), commits);
        assertEquals(0, context.metrics.consumed("in").skipped.sum());
    }
}
