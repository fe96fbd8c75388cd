// The error with which a handler refuses a record permanently.

package topology.runtime;

/** The record can never succeed, so it is not retried, and {@code on_error.then} applies at once. */
public class RejectException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    /** Rejects the record for a reason. */
    public RejectException(String message) {
        super(message);
    }

    /** Rejects the record for a reason that has a cause. */
    public RejectException(String message, Throwable cause) {
        super(message, cause);
    }
}
