// The error of a record that was not written.

package topology.runtime;

import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.InvalidTimestampException;
import org.apache.kafka.common.errors.RecordBatchTooLargeException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.jspecify.annotations.Nullable;

/** Kafka rejected a record, or did not acknowledge it. */
public final class SendException extends KafkaException {
    private static final long serialVersionUID = 1L;

    private final boolean isRefused;

    SendException(String message, boolean isRefused, @Nullable Throwable cause) {
        super(message, cause);
        this.isRefused = isRefused;
    }

    static SendException of(String topic, String reason) {
        return new SendException("cannot write to topic `" + topic + "`: " + reason, false, null);
    }

    static SendException of(String topic, Throwable cause) {
        if (cause instanceof SendException known) {
            return known;
        }
        boolean isRefused = cause instanceof RecordTooLargeException
                || cause instanceof RecordBatchTooLargeException
                || cause instanceof InvalidRecordException
                || cause instanceof InvalidTimestampException;
        String what = isRefused ? "topic `%s` did not accept the record" : "cannot write to topic `%s`";
        return new SendException(what.formatted(topic), isRefused, cause);
    }

    /** Whether the record itself is the cause: its size, its timestamp or its key. Sending it again cannot succeed. */
    public boolean isRefused() {
        return isRefused;
    }
}
