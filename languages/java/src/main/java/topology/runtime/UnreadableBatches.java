// Makes a service unready while a partition has a batch that cannot be decompressed, and fetches it again at intervals.
//
// The client keeps such a batch and fails every poll, which would stop the other partitions too. A new client would
// fail in the same way, and nothing may be skipped, so the partition waits.

package topology.runtime;

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Pattern;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;

final class UnreadableBatches {
    private static final Pattern CODECS = Pattern.compile("(?i)zstd|snappy|lz4|jpountz");
    private static final String INSTALL =
            "put the codec's JAR on the class path, and let it load its native code from `java.io.tmpdir`";
    /** A batch is gone if its next fetch has not failed for this long. An idle partition shows that in no other way. */
    private static final long GONE_AFTER_NANOS = Duration.ofSeconds(10).toNanos();

    private static final class Batch {
        final long offset;
        final Readiness.Stall stall;
        final Backoff backoff = new Backoff(Duration.ofSeconds(1), Duration.ofSeconds(10));
        long retryAt;

        Batch(long offset, Readiness.Stall stall) {
            this.offset = offset;
            this.stall = stall;
        }
    }

    private final Context context;
    private final Map<PartitionTask, Batch> batches = new HashMap<>();

    UnreadableBatches(Context context) {
        this.context = context;
    }

    /** The task whose batch has failed a poll. The client names it only in the message. */
    static Optional<PartitionTask> blame(KafkaException error, Collection<PartitionTask> tasks) {
        String message = String.valueOf(error.getMessage());
        return tasks.stream()
                .filter(task -> message.contains("when fetching the next record from " + task.partition + ". "))
                .findAny();
    }

    static boolean isMissingCodec(LinkageError error) {
        return CODECS.matcher(Failure.describe(error)).find();
    }

    /** Notes that the next batch of a task has failed. */
    void add(PartitionTask task, Throwable cause) {
        TopicPartition partition = task.partition;
        String skip = "if it is corrupt, stop the service and skip it with `topology offsets reset " + context.service()
                + " --topic " + partition.topic() + " --partition " + partition.partition()
                + " --to OFFSET`, where OFFSET follows the batch";
        String what = partition.topic() + "[" + partition.partition() + "] has a batch at offset " + task.end();
        boolean lacksCodec = cause instanceof Error || cause.getCause() instanceof Error;
        delay(
                task,
                what + " that cannot be decompressed: " + Failure.describe(cause) + "; "
                        + (lacksCodec ? INSTALL : skip));
    }

    /** Notes that any of the tasks may have a batch whose codec is not on the class path. The client does not say. */
    void addAny(Collection<PartitionTask> tasks, LinkageError cause) {
        tasks.forEach(task -> delay(task, "a batch cannot be decompressed: " + cause + "; " + INSTALL));
    }

    private void delay(PartitionTask task, String reason) {
        Batch batch = batches.get(task);
        if (batch == null) {
            batch = new Batch(task.end(), context.readiness.stall());
            batches.put(task, batch);
            batch.stall.report(reason);
        }
        // At different times, the readable partitions among them get a poll that does not fail.
        long delay = batch.backoff.next().toNanos();
        batch.retryAt = System.nanoTime() + ThreadLocalRandom.current().nextLong(delay / 2, delay);
    }

    /** Whether the task waits before it fetches its batch again. */
    boolean delays(PartitionTask task, long now) {
        Batch batch = batches.isEmpty() ? null : batches.get(task);
        return batch != null && now - batch.retryAt < 0;
    }

    /** Forgets the batches that have been read or are gone, or whose task has ended. */
    void retain(Map<TopicPartition, PartitionTask> tasks, long now) {
        batches.entrySet().removeIf(entry -> {
            PartitionTask task = entry.getKey();
            Batch batch = entry.getValue();
            boolean isGone = now - batch.retryAt > GONE_AFTER_NANOS;
            boolean isOver = isGone || tasks.get(task.partition) != task || task.end() > batch.offset;
            if (isOver) {
                batch.stall.close();
            }
            return isOver;
        });
    }
}
