// Holds the output of one attempt, so that a failed attempt writes nothing.

package topology.runtime;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The output of one call of a handler. Generated code wraps it in a class with a method for each topic. */
public final class OutputBuffer {
    private final Pipeline pipeline;
    private final @Nullable Message<?, ?> input;
    private @Nullable List<Outgoing> records;
    private boolean isClosed;

    OutputBuffer(Pipeline pipeline, @Nullable Message<?, ?> input) {
        this.pipeline = pipeline;
        this.input = input;
    }

    /** Encodes a record, which is written if the handler returns normally. */
    public <K, V> Outgoing send(Topic<K, V> topic, @Nullable K key, @Nullable V value) {
        Outgoing record = pipeline.outputs.encode(topic, key, value);
        record.inherits = pipeline.service.inherits;
        // A handler may send from several threads, such as those of a parallel stream.
        synchronized (this) {
            if (isClosed) {
                throw new IllegalStateException("the handler has returned, so its output can no longer be used");
            }
            if (records == null) {
                records = new ArrayList<>(2);
            }
            records.add(record);
        }
        return input == null ? record : record.follows(input);
    }

    synchronized List<Outgoing> close() {
        isClosed = true;
        return records == null ? List.of() : records;
    }
}
