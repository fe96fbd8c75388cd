// Commits the offsets that the tasks of a group member have reached.

package topology.runtime;

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

final class Commits {
    private static final Logger LOG = LoggerFactory.getLogger(Commits.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(2);
    /** Some brokers expire the offset of an idle partition although its group is active. */
    private static final long RENEW_INTERVAL_NANOS = TimeUnit.HOURS.toNanos(1);

    private final Consumer<byte[], byte[]> consumer;
    private final Positions positions;
    private final Context context;
    private long renewedAt = System.nanoTime();

    Commits(Consumer<byte[], byte[]> consumer, Positions positions, Context context) {
        this.consumer = consumer;
        this.positions = positions;
        this.context = context;
    }

    void commitAsync(Collection<PartitionTask> tasks, long now) {
        if (now - renewedAt >= RENEW_INTERVAL_NANOS) {
            renewedAt = now;
            tasks.forEach(task -> task.committed = -1);
        }
        Map<PartitionTask, Long> sent = new HashMap<>();
        tasks.stream().filter(task -> task.next != task.committed).forEach(task -> sent.put(task, task.next));
        if (!sent.isEmpty()) {
            consumer.commitAsync(offsets(sent.keySet()), (unused, error) -> {
                if (error == null) {
                    sent.forEach((task, offset) -> task.committed = offset);
                } else {
                    failed(error);
                }
            });
        }
    }

    void commitSync(Collection<PartitionTask> tasks) {
        List<PartitionTask> advanced =
                tasks.stream().filter(task -> task.next != task.committed).toList();
        try {
            if (!advanced.isEmpty()) {
                consumer.commitSync(offsets(advanced), TIMEOUT);
            }
        } catch (KafkaException e) {
            failed(e);
        }
    }

    private Map<TopicPartition, OffsetAndMetadata> offsets(Collection<PartitionTask> of) {
        return of.stream()
                .collect(Collectors.toMap(
                        task -> task.partition, task -> positions.toCommit(task.partition, task.next, task.topicId)));
    }

    private void failed(Exception error) {
        context.metrics.commitsFailed.increment();
        // The next commit after a rebalance succeeds.
        if (!(error instanceof RebalanceInProgressException)) {
            String what = "cannot commit offsets, so their records may be processed again: " + Failure.describe(error);
            LOG.warn(what);
            context.readiness.lastError = what;
        }
    }
}
