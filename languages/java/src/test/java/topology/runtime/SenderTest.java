// Tests which caller of a producer gets which error.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.MockProducer;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import topology.runtime.codec.EncodeException;

@Timeout(60)
class SenderTest {
    private static final Topic<String, byte[]> OUT = new Topic<>("out", Format.STRING, Format.BYTES, 2000);
    private static final byte[] VALUE = {1};

    private final Context context = new Context("shop", "web", "0");
    private final MockProducer<byte[], byte[]> producer =
            new MockProducer<>(false, null, new ByteArraySerializer(), new ByteArraySerializer());

    private Sender unconnected(Sender.Callers callers, Duration timeout) {
        Outputs outputs = new Outputs(List.of(OUT), Connection.Namespace.NONE, new Written().registry, context.metrics);
        return new Sender(outputs, context, callers, timeout);
    }

    private Sender connected(Sender.Callers callers) {
        Sender sender = unconnected(callers, Duration.ZERO);
        sender.open(new ProducerService.KafkaTransport(producer));
        return sender;
    }

    private void refuseNext() {
        GroupMemberTest.await(() -> producer.errorNext(new RecordTooLargeException("too large")));
    }

    private static Throwable errorOf(CompletableFuture<?> future) {
        return assertThrows(ExecutionException.class, future::get).getCause();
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
    }

    @Test
    void sendsBeforeTheConnectionKeepTheirValuesAndTheirOrder() {
        Sender sender = unconnected(Sender.Callers.APPLICATION, Duration.ofMinutes(1));
        byte[] value = {0};
        for (; value[0] < 100; value[0]++) {
            sender.sendAsync(OUT, "k", value, null);
        }
        sender.open(new ProducerService.KafkaTransport(producer));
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
        sender.open(new ProducerService.KafkaTransport(producer));
        assertEquals(
                "cannot write to topic `out`: it has no partition 9",
                errorOf(sender.sendAsync(OUT, "k", VALUE, it -> it.partition(9))).getMessage());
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
