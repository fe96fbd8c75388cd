// The manifest's `on_error`.

package topology.runtime;

import java.time.Duration;

/**
 * What a consumer does with a record that fails.
 *
 * @param retries the number of blocking retries
 * @param minBackoff the pause before the first retry, which doubles up to {@code maxBackoff}
 * @param then what happens after the last retry and the last retry topic
 */
public record OnError(int retries, Duration minBackoff, Duration maxBackoff, Then then) {
    /** The action for a record that has failed permanently. */
    public enum Then {
        STOP,
        SKIP,
        DEAD_LETTER
    }
}
