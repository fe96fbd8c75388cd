// The error of a value that cannot be written.

package topology.runtime.codec;

import org.apache.kafka.common.errors.SerializationException;

/** The schema cannot represent a value. A handler that throws this exception is not retried. */
public final class EncodeException extends SerializationException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception. */
    public EncodeException(String message) {
        super(message);
    }

    /** The same error, with the name of the field that has the value. */
    public EncodeException in(String field) {
        EncodeException outer = new EncodeException("in `" + field + "`: " + getMessage());
        outer.setStackTrace(getStackTrace());
        return outer;
    }
}
