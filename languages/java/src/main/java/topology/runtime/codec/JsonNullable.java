// The three states of a JSON property that is both optional and nullable.

package topology.runtime.codec;

import org.jspecify.annotations.Nullable;

/**
 * A property that is absent, null, or has a value.
 *
 * @param isPresent whether the object has the property
 * @param value the value; null if the property is null or absent
 */
public record JsonNullable<T>(boolean isPresent, @Nullable T value) {
    /** Checks that an absent property has no value. */
    public JsonNullable {
        if (!isPresent && value != null) {
            throw new IllegalArgumentException("an absent property has no value");
        }
    }

    /** A property that the object does not have. */
    public static <T> JsonNullable<T> absent() {
        return new JsonNullable<>(false, null);
    }

    /** A property that the object has, and that may be null. */
    public static <T> JsonNullable<T> of(@Nullable T value) {
        return new JsonNullable<>(true, value);
    }
}
