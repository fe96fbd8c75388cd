// The error of a request to the schema registry.

package topology.runtime;

import org.apache.kafka.common.KafkaException;

/** The schema registry did not return a schema or its id. It says nothing about the record at hand. */
public final class RegistryException extends KafkaException {
    private static final long serialVersionUID = 1L;

    /** Why a request failed. */
    public enum Reason {
        /** The schema is not registered. */
        NOT_FOUND,
        /** The request cannot succeed without a change of the configuration. */
        REFUSED,
        /** The same request may succeed later. */
        UNAVAILABLE
    }

    private final Reason reason;

    RegistryException(Reason reason, String message) {
        super(message);
        this.reason = reason;
    }

    /** Why the request failed. */
    public Reason reason() {
        return reason;
    }
}
