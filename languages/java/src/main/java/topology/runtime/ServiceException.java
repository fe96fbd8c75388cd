// The error that ends a service with exit code 1.

package topology.runtime;

import org.apache.kafka.common.KafkaException;
import org.jspecify.annotations.Nullable;

/** A service cannot start or continue. The message has the cause and the remedy. */
public final class ServiceException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    ServiceException(String message) {
        super(message);
    }

    ServiceException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }

    /** The stack trace of one of Kafka's errors adds nothing to its message. */
    static ServiceException of(Throwable cause) {
        return cause instanceof ServiceException known
                ? known
                : new ServiceException(Failure.describe(cause), cause instanceof KafkaException ? null : cause);
    }
}
