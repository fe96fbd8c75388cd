// Tests retries, retry topics and dead letters, which the harness shares with a service on a cluster.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.apache.kafka.common.header.Header;
import org.junit.jupiter.api.Test;

class HarnessTest {
    static final Topic<String, String> IN = new Topic<>("in", Format.STRING, Format.STRING, 2000);
    static final Topic<String, String> OUT = new Topic<>("out", Format.STRING, Format.STRING, 2000);

    static ConsumerService service(OnError.Then then, ConsumerService.Handler<String, String> handler) {
        OnError onError = new OnError(2, Duration.ofMillis(1), Duration.ofMillis(1), then);
        ConsumerService service = new ConsumerService("shop", "billing", "group", onError)
                .handle(IN, handler)
                .produces(OUT);
        return then == OnError.Then.DEAD_LETTER
                ? service.deadLetters("dead").retryTopic("retry", Duration.ZERO)
                : service;
    }

    @Test
    void anOutputDoesNotInheritTheHeadersOfACommand() {
        Harness harness = service(OnError.Then.STOP, (message, output) -> output.send(OUT, "k", "v"))
                .harness();
        harness.send(IN, "k", "v", record -> record.header("topology-command", "1"));
        assertEquals(List.of(), harness.written(OUT).get(0).headers());
    }

    @Test
    void writesOnlyTheOutputOfTheSuccessfulAttempt() {
        Harness harness = service(OnError.Then.STOP, (message, output) -> {
                    output.send(OUT, message.key(), "attempt " + message.attempt())
                            .header("own", "2");
                    if (message.attempt() < 3) {
                        throw new IOException("busy");
                    }
                })
                .harness();
        assertEquals(
                Outcome.DONE,
                harness.send(IN, "k", "v", record -> record.header("trace", "1").timestamp(7)));
        List<Message<String, String>> written = harness.written(OUT);
        assertEquals(List.of("attempt 3"), written.stream().map(Message::value).toList());
        assertEquals(
                List.of("trace", "own"),
                written.get(0).headers().stream().map(Header::key).toList());
        assertEquals(7, written.get(0).timestamp());
    }

    @Test
    void aRecordPassesThroughTheRetryTopicsWithItsOrigin() {
        Harness harness = service(OnError.Then.DEAD_LETTER, (message, output) -> {
                    throw new IOException(
                            "busy at " + message.offset() + message.headers().size());
                })
                .retryTopic("retry-1m", Duration.ofMinutes(1))
                .retryTopic("retry-2m", Duration.ofMinutes(2))
                .harness();
        assertEquals(Outcome.RETRY_SCHEDULED, harness.send(IN, "k", "v"));
        assertEquals(List.of(), harness.advance(Duration.ofSeconds(59)));
        assertEquals(List.of(Outcome.RETRY_SCHEDULED, Outcome.DEAD_LETTERED), harness.advance(Duration.ofMinutes(3)));
        Harness.DeadLetter letter = harness.deadLetters().get(0);
        assertEquals(
                List.of("in", 9, "failed", "busy at 00"),
                List.of(letter.original().topic(), letter.attempts(), letter.kind(), letter.error()));
    }

    @Test
    void permanentFailuresAreNotRetried() {
        Harness harness = service(OnError.Then.DEAD_LETTER, (message, output) -> {
                    if (message.value().equals("large")) {
                        output.send(OUT, "k", "x".repeat(2_000_000));
                    } else {
                        throw new RejectException("no");
                    }
                })
                .retryTopic("retry-1m", Duration.ofMinutes(1))
                .harness();
        harness.sendBytes(IN, new byte[] {-1}, new byte[0]);
        harness.sendBytes(IN, new byte[0], null);
        Stream.of("large", "v", "x".repeat(2_000_000)).forEach(value -> harness.send(IN, "k", value));
        assertEquals(
                List.of("poison 1", "poison 1", "refused 1", "rejected 1", "oversized 1"),
                harness.deadLetters().stream()
                        .map(letter -> letter.kind() + " " + letter.attempts())
                        .toList());
    }

    @Test
    void aFailureOfTheMachineStopsRegardlessOfThePolicy() {
        Harness harness = service(OnError.Then.SKIP, (message, output) -> {
                    throw message.value().equals("own") ? new AssertionError() : new OutOfMemoryError();
                })
                .harness();
        assertEquals(Outcome.SKIPPED, harness.send(IN, "k", "own"));
        String message = assertThrows(ServiceException.class, () -> harness.send(IN, "k", "v"))
                .getMessage();
        assertTrue(message.contains("with key `k`") && message.contains("offsets skip billing in:0:1"), message);
    }

    @Test
    void theDeadlineInterruptsTheHandler() {
        Harness harness = service(OnError.Then.DEAD_LETTER, (message, output) -> new CountDownLatch(1).await())
                .deadline(Duration.ofMillis(5))
                .harness();
        harness.send(IN, "k", "v");
        assertEquals(
                "the handler exceeded its deadline of 5ms",
                harness.deadLetters().get(0).error());
        assertFalse(Thread.interrupted());
    }

    @Test
    void aProducerInMemoryIsAPlainValue() {
        ProducerService.Connected producer = new ProducerService("shop", "web", List.of(OUT)).inMemory();
        Sender sender = producer.sender();
        assertTrue(producer.service().isReady());
        sender.send(OUT, "k", "v", null);
        sender.sendAsync(OUT, "k", "w", null).join();
        producer.service().close();
        assertEquals(
                List.of("v", "w"),
                sender.written(OUT).stream().map(Message::value).toList());
        assertThrows(SendException.class, () -> sender.send(OUT, "k", "late", null));
    }

    @Test
    void aProducerRunsUntilItIsAskedToStop() {
        Written written = new ProducerService("shop", "web", List.of(OUT))
                .runInMemory(Duration.ZERO, (sender, context) -> {
                    assertFalse(context.sleep(Duration.ofDays(1)));
                    sender.queue(OUT, "k", "v", null);
                    assertEquals(1, sender.send(OUT, "k", "w", null).offset());
                });
        assertEquals(
                List.of("v", "w"),
                written.take(OUT).stream().map(Message::value).toList());
    }
}
