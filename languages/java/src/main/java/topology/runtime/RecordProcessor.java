// Takes records through decoding, the handler, retries and `on_error`, on one thread. A cluster and the test harness
// differ only in their `Host`.

package topology.runtime;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import topology.runtime.codec.DecodeException;

final class RecordProcessor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RecordProcessor.class);
    private static final int MAX_KEY_LENGTH = 120;

    /** The surroundings of a processor. */
    interface Host extends Waiter {
        /** Writes the output of the current record. It may throw {@link SendException} or {@link Halted}. */
        void write(List<Outgoing> records);

        /** Whether the handler was interrupted because its partition is gone, so that its result means nothing. */
        boolean isCancelled();
    }

    private final Pipeline pipeline;
    private final Pipeline.Input input;
    private final Host host;
    private final OnError onError;
    private final HandlerClock clock;
    /** The buffer of all calls, if the service has no topic that a handler could write. */
    private final @Nullable OutputBuffer noOutput;
    /** The message in the handler, or the first of a batch. */
    final AtomicReference<@Nullable Message<?, ?>> current = new AtomicReference<>();
    /** Set while the circuit breaker holds back records of this processor. */
    private Readiness.@Nullable Stall outage;

    RecordProcessor(Pipeline pipeline, Pipeline.Input input, Host host) {
        this.pipeline = pipeline;
        this.input = input;
        this.host = host;
        onError = pipeline.service.onError;
        clock = new HandlerClock(input.metrics());
        noOutput = pipeline.service.outputs.isEmpty() ? new OutputBuffer(pipeline, null) : null;
        pipeline.active.add(this);
    }

    /**
     * Completes a record. {@code arrived} is the nano time of its fetch.
     *
     * @throws ServiceException if the service must stop at this record
     */
    Outcome process(ConsumerRecord<byte[], byte[]> record, long arrived) {
        Failure failure = attempt(record, 1, arrived);
        // This must not close the circuit breaker, because no handler has succeeded.
        if (failure == Failure.UNKNOWN_TYPE) {
            input.metrics().ignored.increment();
            return Outcome.DONE;
        }
        return failure == null ? succeeded() : retry(record, failure, arrived);
    }

    /** Makes one attempt at several records, and returns whether they are complete. */
    <K, V> boolean processBatch(
            Pipeline.Route<K, V> route, List<ConsumerRecord<byte[], byte[]>> records, long arrived) {
        List<Message<K, V>> messages = new ArrayList<>(records.size());
        Failure failure;
        try {
            for (ConsumerRecord<byte[], byte[]> record : records) {
                if (!route.ignores(record, host, arrived)) {
                    messages.add(route.binding().decode(record, record, 1, host, arrived));
                }
            }
            if (messages.isEmpty()) {
                input.metrics().ignored.add(records.size());
                return true;
            }
            failure = call(route, messages.get(0), Collections.unmodifiableList(messages));
        } catch (DecodeException e) {
            failure = Failure.poison(e);
        }
        if (failure == null) {
            input.metrics().ignored.add(records.size() - messages.size());
            succeeded();
        } else {
            LOG.info(
                    "a batch of {} records failed; retrying them one at a time: {}", records.size(), failure.message());
        }
        return failure == null;
    }

    private @Nullable Failure attempt(ConsumerRecord<byte[], byte[]> record, int number, long arrived) {
        if (input.route() != null) {
            return attempt(input.route(), record, record, number, arrived);
        }
        FailureHeaders.Restored restored = FailureHeaders.restore(record);
        if (restored == null) {
            return Failure.of(new RejectException("it lacks valid `topology-*` failure headers; only services and "
                    + "`topology dlq replay` may write to a retry topic"));
        }
        Pipeline.Input source = pipeline.inputs.get(restored.original().topic());
        if (source == null || source.route() == null) {
            return Failure.of(new RejectException(
                    "it is from topic `" + restored.original().topic() + "`, which this service does not read"));
        }
        return attempt(source.route(), restored.original(), record, number, arrived);
    }

    private <K, V> @Nullable Failure attempt(
            Pipeline.Route<K, V> route,
            ConsumerRecord<byte[], byte[]> original,
            ConsumerRecord<?, ?> source,
            int number,
            long arrived) {
        if (route.ignores(original, host, arrived)) {
            return Failure.UNKNOWN_TYPE;
        }
        Message<K, V> message;
        try {
            message = route.binding().decode(original, source, number, host, arrived);
        } catch (DecodeException e) {
            return Failure.poison(e);
        }
        return call(route, message, route.subscription().one() != null ? null : List.of(message));
    }

    /** Calls the handler with the batch, or else with the message, and writes its output. */
    private <K, V> @Nullable Failure call(
            Pipeline.Route<K, V> route, Message<K, V> message, @Nullable List<Message<K, V>> batch) {
        OutputBuffer output =
                noOutput != null ? noOutput : new OutputBuffer(pipeline, batch == null ? message : null);
        Failure failure = null;
        acquirePermit();
        Deadline deadline = pipeline.service.deadline == null ? null : new Deadline(pipeline.service.deadline);
        current.lazySet(message);
        try {
            if (batch == null) {
                route.subscription().one().handle(message, output);
            } else {
                route.subscription().many().handle(batch, output);
            }
        } catch (Throwable e) {
            failure = Failure.of(e);
        }
        current.lazySet(null);
        if (deadline != null && deadline.hasExpired()) {
            failure = Failure.overdue(pipeline.service.deadline);
        }
        if (pipeline.permits != null) {
            pipeline.permits.release();
        }
        clock.count();
        // An interrupt was meant for the handler, and would fail the next wait.
        Thread.interrupted();
        if (host.isCancelled()) {
            throw new Waiter.Halted();
        }
        if (noOutput != null) {
            return failure;
        }
        List<Outgoing> records = output.close();
        return failure != null || records.isEmpty() ? failure : write(records);
    }

    private void acquirePermit() {
        try {
            while (pipeline.permits != null && !pipeline.permits.tryAcquire(100, TimeUnit.MILLISECONDS)) {
                host.pause(Duration.ZERO);
            }
        } catch (InterruptedException e) {
            throw new Waiter.Halted();
        }
    }

    private @Nullable Failure write(List<Outgoing> records) {
        try {
            for (Outgoing record : records) {
                record.checkSize(pipeline.maxRecordBytes);
            }
            host.write(records);
            return null;
        } catch (SendException e) {
            return Failure.of(e);
        }
    }

    private Outcome retry(ConsumerRecord<byte[], byte[]> record, Failure first, long arrived) {
        Backoff backoff = new Backoff(onError.minBackoff(), onError.maxBackoff());
        // Whether the attempt was the record's trial under an open circuit breaker.
        boolean wasLast = false;
        Failure failure = first;
        for (int tries = 1; failure != null; failure = attempt(record, ++tries, arrived)) {
            input.metrics().failed.increment();
            if (!wasLast && failure.isRetryable() && tries <= onError.retries()) {
                Duration pause = backoff.next();
                input.metrics().retried.increment();
                report(
                        record,
                        "try " + tries + " failed, next in " + pause.toMillis() + "ms: " + failure.message(),
                        null);
                host.pause(pause);
            } else if (!wasLast && tripsBreaker(record, failure)) {
                wasLast = pipeline.breaker.awaitTrial(host);
            } else {
                return applyOnError(record, tries, failure);
            }
            restartClock();
        }
        return succeeded();
    }

    /** Excludes the time since the last attempt from the latency of the next. */
    void restartClock() {
        clock.restart();
    }

    /** Only a retryable failure is evidence of an outage, and all records of a retry topic have failed before. */
    private boolean tripsBreaker(ConsumerRecord<byte[], byte[]> record, Failure failure) {
        boolean isRouted = input.route() != null && (input.next() != null || pipeline.deadLetters != null);
        if (!isRouted || !failure.isRetryable() || !failure.isRecordsFault() || !pipeline.breaker.failed()) {
            return false;
        }
        report(record, "held back by the circuit breaker: " + failure.message(), null);
        outage = outage != null ? outage : host.stall();
        outage.report("all records fail: the circuit breaker is open, and the service tries one record at intervals "
                + "until one succeeds. `last_error` has the cause");
        return true;
    }

    private Outcome succeeded() {
        endOutage();
        pipeline.breaker.succeeded();
        return Outcome.DONE;
    }

    private void endOutage() {
        if (outage != null) {
            outage.close();
            outage = null;
        }
    }

    private Outcome applyOnError(ConsumerRecord<byte[], byte[]> record, int tries, Failure failure) {
        boolean isPostponed = failure.isRetryable() && input.next() != null;
        Outgoing.Destination destination = isPostponed ? input.next() : pipeline.deadLetters;
        if (!failure.isRecordsFault() || destination == null && onError.then() != OnError.Then.SKIP) {
            throw stopError(record, failure);
        }
        if (destination == null) {
            input.metrics().skipped.increment();
            report(record, "skipped: " + failure.message(), failure.cause());
            return Outcome.SKIPPED;
        }
        String what = (isPostponed ? "sent to a retry topic" : "dead-lettered") + " after attempt " + tries;
        Failure unwritten = route(new Outgoing(destination, record.key(), record.value()), record, tries, failure);
        // A value may fit its source topic only because it compresses well.
        if (unwritten != null && unwritten.isRecordsFault() && pipeline.deadLetters != null) {
            what = "dead-lettered without its value (" + unwritten.message() + ")";
            isPostponed = false;
            Failure oversized = new Failure("oversized", failure.message(), false, true, null);
            unwritten = route(new Outgoing(pipeline.deadLetters, record.key(), null), record, tries, oversized);
        }
        if (unwritten != null) {
            throw stopError(record, unwritten);
        }
        (isPostponed ? input.metrics().postponed : input.metrics().dead).increment();
        report(
                record,
                what + ": " + failure.message(),
                failure.cause() instanceof RejectException ? null : failure.cause());
        return isPostponed ? Outcome.RETRY_SCHEDULED : Outcome.DEAD_LETTERED;
    }

    private @Nullable Failure route(Outgoing out, ConsumerRecord<byte[], byte[]> record, int tries, Failure failure) {
        return write(List.of(FailureHeaders.add(out, record, tries, failure, pipeline.service.name)));
    }

    private ServiceException stopError(ConsumerRecord<byte[], byte[]> record, Failure failure) {
        String key = record.key() == null ? "" : " with key " + display(record.key());
        String policy = failure.isRecordsFault()
                ? "; to dead-letter all such records, set `on_error: { then: dead_letter }`"
                : "";
        String help = pipeline.service.isBroadcast
                ? "fix the cause and restart. A broadcast consumer has no offsets to move; to skip all such records, "
                        + "set `on_error: { then: skip }`"
                : "fix the cause and restart: the record was not committed and will be redelivered. To skip it, run "
                        + "`topology offsets skip " + pipeline.service.name + " " + record.topic() + ":"
                        + record.partition() + ":" + record.offset() + "`" + policy;
        return new ServiceException(
                "record at " + position(record) + key + ": " + failure.message() + "\n  help: " + help,
                failure.cause());
    }

    private void report(ConsumerRecord<?, ?> record, String what, @Nullable Throwable cause) {
        String text = position(record) + ": " + what;
        LOG.warn(text, cause);
        pipeline.context.readiness.lastError = text;
    }

    private static String position(ConsumerRecord<?, ?> record) {
        return record.topic() + "[" + record.partition() + "] offset " + record.offset();
    }

    /** A key as text if it is printable, and otherwise in hexadecimal. */
    private static String display(byte[] key) {
        int length = Math.min(key.length, MAX_KEY_LENGTH);
        String text = new String(key, 0, length, StandardCharsets.UTF_8);
        boolean isText = text.chars().noneMatch(unit -> Character.isISOControl(unit) || unit == '\uFFFD');
        String shown = isText ? "`" + text + "`" : "0x" + HexFormat.of().formatHex(key, 0, length);
        return length < key.length ? shown + "... (" + key.length + " bytes)" : shown;
    }

    @Override
    public void close() {
        endOutage();
        clock.flush();
        pipeline.active.remove(this);
    }
}
