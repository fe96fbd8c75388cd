// Tests which caller of a producer gets which error.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.MockProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import topology.runtime.codec.EncodeException;

@Timeout(60)
class SenderTest {
    private static final Topic<String, byte[]> OUT = new Topic<>("out", Format.STRING, Format.BYTES, 2000);
    private static final byte[] VALUE = {1};

    private final Context context = new Context("shop", "web", "0");
    private final Semaphore flushesBegun = new Semaphore(0);
    /** A flush waits until this is open. */
    private CountDownLatch flushEnd = new CountDownLatch(0);

    private final MockProducer<byte[], byte[]> producer =
            new MockProducer<>(false, null, new ByteArraySerializer(), new ByteArraySerializer()) {
                @Override
                public void flush() {
                    flushesBegun.release();
                    if (!Threads.await(flushEnd, Duration.ofMinutes(1))) {
                        throw new InterruptException("interrupted");
                    }
                    super.flush();
                }
            };

    private Sender unconnected(Sender.Callers callers, Duration timeout) {
        Outputs outputs = new Outputs(List.of(OUT), Connection.Namespace.NONE, new Written().registry, context.metrics);
        return new Sender(outputs, context, callers, timeout);
    }

    private static KafkaTransport transport(Supplier<Producer<byte[], byte[]>> create) {
        ClusterWatch.View cluster = new ClusterWatch.View();
        cluster.isCurrent = true;
        return new KafkaTransport(create, cluster, OUT.maxMessageBytes);
    }

    private Sender connected(Sender.Callers callers) {
        Sender sender = unconnected(callers, Duration.ZERO);
        sender.open(transport(() -> producer));
        return sender;
    }

    private void refuseNext() {
        GroupMemberTest.await(() -> producer.errorNext(new RecordTooLargeException("too large")));
    }

    /** Runs some sends and a flush on a new thread, and returns once that flush waits. */
    private CompletableFuture<Void> flushing(Sender sender, Runnable sends) {
        Executor thread = work -> Threads.start("caller", work);
        CompletableFuture<Void> result = CompletableFuture.runAsync(
                () -> {
                    sends.run();
                    sender.flush();
                },
                thread);
        flushesBegun.acquireUninterruptibly();
        return result;
    }

    private static Throwable errorOf(CompletableFuture<?> future) {
        return assertThrows(ExecutionException.class, future::get).getCause();
    }

    @Test
    void aFlushWaitsForThePartsOfASplitBatch() {
        MockProducer<byte[], byte[]> splitting =
                new MockProducer<>(false, null, new ByteArraySerializer(), new ByteArraySerializer()) {
                    @Override
                    public void flush() {
                        // The first flush ends at the split, and a part then fails.
                        flushesBegun.release();
                        if (flushesBegun.availablePermits() > 1) {
                            errorNext(new RecordTooLargeException("too large"));
                        }
                    }
                };
        Sender sender = unconnected(Sender.Callers.APPLICATION, Duration.ZERO);
        sender.open(transport(() -> splitting));
        sender.queue(OUT, "split", VALUE, null);
        assertThrows(SendException.class, sender::flush);
        flushesBegun.drainPermits();
        sender.flush();
        assertEquals(1, flushesBegun.availablePermits());
    }

    @Test
    void aLostRecordFailsNoSendOfAnApplicationButTheFlushOfItsCaller() {
        Sender sender = connected(Sender.Callers.APPLICATION);
        sender.queue(OUT, "lost", VALUE, null);
        refuseNext();
        assertTrue(context.readiness.lastError.contains("too large"));
        sender.queue(OUT, "valid", VALUE, null);
        assertEquals(2, producer.history().size());
        Throwable other = errorOf(CompletableFuture.runAsync(sender::flush, work -> Threads.start("other", work)));
        assertEquals("1 queued record was not written", other.getMessage());
        assertThrows(SendException.class, sender::flush);
        sender.flush();
    }

    @Test
    void aLostRecordFailsTheNextSendOfAFunction() {
        Sender sender = connected(Sender.Callers.FUNCTION);
        sender.queue(OUT, "lost", VALUE, null);
        refuseNext();
        assertThrows(SendException.class, () -> sender.queue(OUT, "next", VALUE, null));
        sender.drain();
        assertThrows(SendException.class, sender::flush);
        sender.flush();
    }

    @Test
    void aLossDuringTheFlushOfItsCallerFailsNoOther() {
        Sender sender = connected(Sender.Callers.APPLICATION);
        flushEnd = new CountDownLatch(1);
        CompletableFuture<Void> queued = flushing(sender, () -> sender.queue(OUT, "lost", VALUE, null));
        CompletableFuture<Void> future = flushing(sender, () -> sender.sendAsync(OUT, "lost", VALUE, null));
        CompletableFuture<Void> valid = flushing(sender, () -> sender.queue(OUT, "valid", VALUE, null));
        refuseNext();
        refuseNext();
        flushEnd.countDown();
        assertEquals("1 queued record was not written", errorOf(queued).getMessage());
        assertEquals("1 queued record was not written", errorOf(future).getMessage());
        valid.join();
    }

    @Test
    void aLossOfAnAbsentCallerFailsEveryFlushInProgress() {
        Sender sender = connected(Sender.Callers.APPLICATION);
        flushEnd = new CountDownLatch(1);
        sender.queue(OUT, "lost", VALUE, null);
        List<CompletableFuture<Void>> flushes = List.of(flushing(sender, () -> {}), flushing(sender, () -> {}));
        refuseNext();
        flushEnd.countDown();
        flushes.forEach(
                flush -> assertEquals(SendException.class, errorOf(flush).getClass()));
        flushing(sender, () -> {}).join();
    }

    @Test
    void anInterruptedFlushLeavesItsLossesToTheNext() {
        Sender sender = connected(Sender.Callers.APPLICATION);
        flushEnd = new CountDownLatch(1);
        AtomicReference<Thread> caller = new AtomicReference<>();
        CompletableFuture<Void> interrupted = flushing(sender, () -> {
            caller.set(Thread.currentThread());
            sender.queue(OUT, "lost", VALUE, null);
        });
        refuseNext();
        caller.get().interrupt();
        assertEquals(InterruptException.class, errorOf(interrupted).getClass());
        flushEnd.countDown();
        assertThrows(SendException.class, sender::flush);
    }

    @Test
    void aClientWithExpiredRecordsIsReplacedOnceItHasNoOther() {
        var next = new MockProducer<>(true, null, new ByteArraySerializer(), new ByteArraySerializer());
        Sender sender = unconnected(Sender.Callers.APPLICATION, Duration.ZERO);
        sender.open(transport(List.of(producer, next).iterator()::next));
        sender.queue(OUT, "expired", VALUE, null);
        sender.queue(OUT, "waiting", VALUE, null);
        producer.errorNext(new TimeoutException("expired"));
        sender.queue(OUT, "behind", VALUE, null);
        assertThrows(SendException.class, sender::flush);
        sender.send(OUT, "later", VALUE, null);
        assertEquals(
                List.of(3, 1), List.of(producer.history().size(), next.history().size()));
        assertTrue(producer.closed());
    }

    @Test
    void aRecordAboveTheLimitOfItsTopicIsNotSent() {
        Sender sender = connected(Sender.Callers.APPLICATION);
        assertTrue(assertThrows(SendException.class, () -> sender.send(OUT, "k", new byte[2000], null))
                .isRefused());
        assertEquals(List.of(), producer.history());
    }

    @Test
    void sendsBeforeTheConnectionKeepTheirValuesAndTheirOrder() {
        Sender sender = unconnected(Sender.Callers.APPLICATION, Duration.ofMinutes(1));
        byte[] value = {0};
        for (; value[0] < 100; value[0]++) {
            sender.sendAsync(OUT, "k", value, null);
        }
        sender.open(transport(() -> producer));
        sender.queue(OUT, "k", value, null);
        assertEquals(
                IntStream.rangeClosed(0, 100).boxed().toList(),
                producer.history().stream().map(it -> (int) it.value()[0]).toList());
    }

    @Test
    void eachFailureHasItsOwnReason() {
        Sender sender = unconnected(Sender.Callers.APPLICATION, Duration.ZERO);
        assertThrows(EncodeException.class, () -> sender.send(OUT, null, VALUE, null));
        assertEquals(
                "cannot write to topic `out`: producer `web` is not connected: starting",
                errorOf(sender.sendAsync(OUT, "k", VALUE, null)).getMessage());
        sender.open(transport(() -> producer));
        assertEquals(
                "cannot write to topic `out`: it has no partition 9",
                errorOf(sender.sendAsync(OUT, "k", VALUE, it -> it.partition(9)))
                        .getMessage());
        context.stop();
        assertEquals(
                "cannot write to topic `out`: producer `web` is closed",
                errorOf(sender.sendAsync(OUT, "k", VALUE, null)).getMessage());
        sender.finish();
    }

    @Test
    void aCallbackMayWaitForAnotherSend() throws Exception {
        Sender sender = connected(Sender.Callers.APPLICATION);
        CompletableFuture<RecordMetadata> second = sender.sendAsync(OUT, "first", VALUE, null)
                .thenApply(first -> sender.sendAsync(OUT, "second", VALUE, null).join());
        Threads.start("io", () -> GroupMemberTest.await(() -> !producer.completeNext() && second.isDone()));
        assertEquals(1, second.get().offset());
    }

    @Test
    void theFailureOfAnAbandonedSendIsOnlyLogged() {
        Sender cancelled = connected(Sender.Callers.APPLICATION);
        cancelled.sendAsync(OUT, "k", VALUE, null).cancel(true);
        refuseNext();
        assertTrue(context.readiness.lastError.contains("too large"));
        cancelled.finish();

        context.readiness.lastError = "";
        Sender interrupted = connected(Sender.Callers.APPLICATION);
        Thread.currentThread().interrupt();
        assertThrows(InterruptException.class, () -> interrupted.send(OUT, "k", VALUE, null));
        assertTrue(Thread.interrupted());
        refuseNext();
        assertTrue(context.readiness.lastError.contains("too large"));
        interrupted.finish();
    }
}
