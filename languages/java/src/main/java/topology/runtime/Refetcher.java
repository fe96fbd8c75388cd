// Makes the client free what it has fetched behind dropped records, and fetch those records again later.
//
// The client has no call for this. It frees a fetch only in a poll that finds the partition unpaused and at another
// position. That poll must be short, or the records would arrive again.

package topology.runtime;

import java.time.Duration;
import java.util.Collection;
import java.util.Optional;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.errors.TimeoutException;
import topology.runtime.PartitionTask.Prefetch;

final class Refetcher {
    /** How long a poll waits for the client's background thread. */
    private static final Duration BACKGROUND_WAIT = Duration.ofMillis(5);

    private final Consumer<byte[], byte[]> consumer;
    /** While any position is unvalidated, that protocol's client needs its background thread to free a fetch. */
    private final boolean usesConsumerProtocol;

    Refetcher(Consumer<byte[], byte[]> consumer, ClientProperties properties) {
        this.consumer = consumer;
        usesConsumerProtocol = properties.usesConsumerProtocol();
    }

    /** Outdates the fetched records that follow the dropped ones. */
    void outdate(PartitionTask task) {
        if (usesConsumerProtocol) {
            // A leader epoch would leave the position unvalidated.
            consumer.seek(task.partition, task.end());
        } else {
            seekToDropped(task);
        }
        task.prefetch = Prefetch.STALE;
    }

    /** Outdates a fetch whose next batch cannot be read. Only a position other than its own does that. */
    void outdateUnreadable(PartitionTask task) {
        consumer.seek(task.partition, task.end() + 1);
        task.prefetch = Prefetch.UNREADABLE;
    }

    /** Keeps the client from fetching for a task, whose partition is paused, until it seeks to the dropped records. */
    void discard(PartitionTask task) {
        if (task.prefetch == Prefetch.VALID || task.prefetch == Prefetch.UNREADABLE) {
            task.droppedEpoch = Optional.empty();
        }
        task.prefetch = Prefetch.DISCARDED;
        // The poll may have sent another fetch. The client drops the response if the position differs.
        consumer.seek(task.partition, Math.max(task.end() - 1, 0));
    }

    /** The shortest timeout with which the next poll frees outdated records. */
    Duration pollTimeout(Collection<PartitionTask> tasks) {
        if (usesConsumerProtocol) {
            try {
                tasks.forEach(task -> consumer.position(task.partition, Duration.ZERO));
            } catch (TimeoutException e) {
                return BACKGROUND_WAIT;
            }
        }
        return Duration.ZERO;
    }

    /** The leader epoch lets the client notice if the log was truncated meanwhile. */
    void seekToDropped(PartitionTask task) {
        consumer.seek(task.partition, new OffsetAndMetadata(task.end(), task.droppedEpoch, ""));
    }
}
