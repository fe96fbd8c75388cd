// Avro's logical type `duration`, which no class of `java.time` can hold.

package topology.runtime.codec;

/** A number of months, days and milliseconds, each an unsigned 32-bit integer. */
public record AvroDuration(long months, long days, long millis) {
    /** Checks the range of each part. */
    public AvroDuration {
        if ((months | days | millis) >>> Integer.SIZE != 0) {
            throw new IllegalArgumentException("each part of a duration must be from 0 to 4294967295");
        }
    }
}
