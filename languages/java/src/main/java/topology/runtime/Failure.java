// Why an attempt at a record failed. `kind` is the value of the header `topology-kind`. Only a failure that the record
// has caused may skip or dead-letter it.

package topology.runtime;

import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.common.KafkaException;
import org.jspecify.annotations.Nullable;
import topology.runtime.codec.DecodeException;
import topology.runtime.codec.EncodeException;

record Failure(
        String kind,
        String message,
        boolean isRetryable,
        boolean isRecordsFault,
        @Nullable Throwable cause) {
    /** Neither a failure nor a success: the consumer ignores the record, because its type is not declared. */
    static final Failure UNKNOWN_TYPE = new Failure("poison", "its type is not declared", false, true, null);

    private static final int MAX_CAUSES = 10;

    static Failure poison(DecodeException error) {
        return new Failure("poison", error.getMessage(), false, true, null);
    }

    static Failure overdue(Duration deadline) {
        return new Failure(
                "failed", "the handler exceeded its deadline of " + deadline.toMillis() + "ms", true, true, null);
    }

    /** The failure of a handler or of its output. */
    static Failure of(Throwable error) {
        String message = describe(error);
        if (error instanceof SendException send) {
            return new Failure(
                    send.isRefused() ? "refused" : "failed", message, !send.isRefused(), send.isRefused(), null);
        }
        if (error instanceof RejectException || error instanceof EncodeException) {
            return new Failure("rejected", message, false, true, error);
        }
        if (error instanceof Error) {
            // A lack of memory or a missing class would fail any record.
            boolean isOwn = error instanceof AssertionError || error instanceof StackOverflowError;
            return new Failure("panicked", message, isOwn, isOwn, error);
        }
        return new Failure("failed", message, true, !(error instanceof RegistryException), error);
    }

    /** An error with its causes, each after a colon. Classes that add no information are not named. */
    static String describe(Throwable error) {
        return Stream.iterate(error, Objects::nonNull, Throwable::getCause)
                .limit(MAX_CAUSES)
                .map(cause -> {
                    boolean isPlain = cause instanceof KafkaException
                            || cause instanceof RejectException
                            || cause.getClass() == IOException.class;
                    return isPlain && cause.getMessage() != null ? cause.getMessage() : cause.toString();
                })
                .collect(Collectors.joining(": "));
    }
}
