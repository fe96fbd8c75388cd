// The error of a poison record.

package topology.runtime.codec;

import org.apache.kafka.common.errors.SerializationException;

/** The bytes are not a value of the expected type, so every attempt to read them fails. */
public final class DecodeException extends SerializationException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception. */
    public DecodeException(String message) {
        super(message);
    }

    /** Omits the stack trace, because the branches of a JSON union are tried until one does not fail. */
    @Override
    public synchronized Throwable fillInStackTrace() {
        return this;
    }
}
