// The result of one record.

package topology.runtime;

/** What a consumer did with a record. */
public enum Outcome {
    /** The handler returned, or the consumer ignores the type of the record. */
    DONE,
    /** The record failed, and {@code then: skip} applied. */
    SKIPPED,
    /** The record failed, and was written to a retry topic. */
    RETRY_SCHEDULED,
    /** The record failed, and was written to the dead-letter queue. */
    DEAD_LETTERED
}
