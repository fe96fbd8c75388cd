// Derives the lag and the stuck handlers from the tasks, once a second.

package topology.runtime;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

final class Progress {
    private final Pipeline pipeline;
    private final ClusterWatch.View cluster;
    private final @Nullable Duration stuckAfter;
    /** When each message that is in a handler was first seen there. Handlers read no clock for this. */
    private Map<Message<?, ?>, Long> since = Map.of();

    Progress(Pipeline pipeline, ClusterWatch.View cluster, @Nullable Duration stuckAfter) {
        this.pipeline = pipeline;
        this.cluster = cluster;
        this.stuckAfter = stuckAfter;
    }

    void update(Collection<PartitionTask> tasks) {
        cluster.assigned = tasks.stream().map(task -> task.partition).collect(Collectors.toSet());
        Map<TopicPartition, Metrics.Lag> lags = new HashMap<>();
        for (PartitionTask task : tasks) {
            Long end = cluster.ends.get(task.partition);
            if (end != null) {
                lags.put(task.partition, new Metrics.Lag(Math.max(end, task.end()) - task.next, task.age()));
            }
        }
        pipeline.context.metrics.lags = lags;
        if (stuckAfter != null) {
            findStuck(stuckAfter);
        }
    }

    private void findStuck(Duration limit) {
        Readiness readiness = pipeline.context.readiness;
        long now = System.nanoTime();
        Map<Message<?, ?>, Long> running = new IdentityHashMap<>();
        List<Readiness.Stuck> stuck = new ArrayList<>();
        for (RecordProcessor processor : pipeline.active) {
            Message<?, ?> message = processor.current.get();
            if (message == null) {
                continue;
            }
            running.put(message, since.getOrDefault(message, now));
            Duration time = Duration.ofNanos(now - running.get(message));
            if (time.compareTo(limit) >= 0) {
                ConsumerRecord<?, ?> source = message.source;
                stuck.add(new Readiness.Stuck(source.topic(), source.partition(), source.offset(), time.toSeconds()));
            }
        }
        if (stuck.size() > readiness.stuck.size()) {
            LoggerFactory.getLogger(Progress.class)
                    .warn(
                            "a stuck handler blocks its partition; set the consumer's `deadline` to interrupt it: {}",
                            stuck);
        }
        since = running;
        readiness.stuck = stuck;
    }
}
