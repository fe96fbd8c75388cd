// Makes a service unready while the records for a partition are not acknowledged, and names the cause.
//
// It fails the service only with evidence that a new client would succeed. Missing replicas, quotas and outages are
// waited out. It cannot replace the client itself, because only the client has the records.

package topology.runtime;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartitionInfo;
import org.slf4j.LoggerFactory;

final class OutputWatch {
    private static final Duration INTERVAL = Duration.ofMillis(500);
    private static final long UNREADY_NANOS = TimeUnit.SECONDS.toNanos(15);
    private static final long FAIL_NANOS = TimeUnit.SECONDS.toNanos(60);
    /** A working client learns of a new leader in a fraction of this time. */
    private static final long WRONG_LEADER_NANOS = FAIL_NANOS - UNREADY_NANOS;

    private final Context context;
    private final Outputs outputs;
    private final ClusterWatch.View cluster;
    private final Supplier<Producer<?, ?>> producer;
    private final long lingerNanos;
    private final boolean isPipelined;
    /** The reason of each topic that has a stalled partition. */
    private final Map<String, Readiness.Stall> stalls = new HashMap<>();
    /** Since when the client has had another leader for a stalled partition than the cluster. */
    private Map<Outstanding.Partition, Long> wrongLeaders = Map.of();

    OutputWatch(
            Context context,
            Outputs outputs,
            ClusterWatch.View cluster,
            Supplier<Producer<?, ?>> producer,
            Map<String, Object> properties) {
        this.context = context;
        this.outputs = outputs;
        this.cluster = cluster;
        this.producer = producer;
        lingerNanos = TimeUnit.MILLISECONDS.toNanos(number(properties, "linger.ms"));
        isPipelined = number(properties, ClientProperties.IN_FLIGHT) > 1;
    }

    private static long number(Map<String, Object> properties, String name) {
        return Long.parseLong(properties.get(name).toString().strip());
    }

    /** Watches until the service stops. Call it before the first record is sent. */
    void start() {
        update(System.nanoTime());
        Threads.start("output", () -> {
            while (context.sleep(INTERVAL)) {
                update(System.nanoTime());
            }
        });
    }

    void update(long now) {
        Map<Outstanding.Partition, Long> wrong = new HashMap<>();
        for (Outgoing.Destination destination : outputs.destinations()) {
            String topic = destination.name();
            int count = cluster.partitions.get(topic).size();
            List<Outstanding.Partition> stalled =
                    destination.outstanding().update(count, now, UNREADY_NANOS + lingerNanos);
            report(topic, stalled);
            for (Outstanding.Partition partition : stalled) {
                if (hasWrongLeader(topic, partition.number)) {
                    wrong.put(partition, wrongLeaders.getOrDefault(partition, now));
                }
                if (now - wrong.getOrDefault(partition, now) >= WRONG_LEADER_NANOS) {
                    fail(topic, partition, "the Kafka client ignores the current leader of the partition");
                } else if (isPipelined && partition.isOvertaken && now - partition.progressAt >= FAIL_NANOS) {
                    fail(
                            topic,
                            partition,
                            "later records have overtaken them, which " + ClientProperties.IN_FLIGHT + "=1 prevents");
                }
            }
        }
        wrongLeaders = wrong;
    }

    private void report(String topic, List<Outstanding.Partition> stalled) {
        if (stalled.isEmpty()) {
            Optional.ofNullable(stalls.remove(topic)).ifPresent(Readiness.Stall::close);
            return;
        }
        int partition = stalled.get(0).number;
        long seconds = TimeUnit.NANOSECONDS.toSeconds(UNREADY_NANOS + lingerNanos);
        String reason = subject(topic, partition) + " for " + seconds + " s: " + cause(topic, partition)
                + (stalled.size() > 1 ? " (" + stalled.size() + " partitions of the topic are affected)" : "");
        if (stalls.containsKey(topic)) {
            stalls.get(topic).expect(reason);
        } else {
            stalls.computeIfAbsent(topic, unused -> context.readiness.stall()).report(reason);
        }
    }

    private void fail(String topic, Outstanding.Partition partition, String cause) {
        if (!context.isStopping()) {
            context.fail(new ServiceException(subject(topic, partition.number) + " for a minute: " + cause
                    + "\n  help: restart the service; a new client can write to the partition"));
        }
    }

    private static String subject(String topic, int partition) {
        String name = partition == Outstanding.UNKNOWN_PARTITION ? topic : topic + "[" + partition + "]";
        return "records for " + name + " have not been acknowledged";
    }

    private String cause(String topic, int partition) {
        if (isThrottled()) {
            return "the client is throttled by a quota";
        }
        if (!cluster.isCurrent) {
            return "the leader cannot be reached, or the topic cannot be used";
        }
        if (partition != Outstanding.UNKNOWN_PARTITION
                && leader(topic, partition).isEmpty()) {
            return "the partition has no leader";
        }
        return "the leader refuses them or does not answer, as when too few replicas are in sync";
    }

    private boolean isThrottled() {
        return producer.get().metrics().entrySet().stream()
                .filter(metric -> metric.getKey().name().equals("produce-throttle-time-max"))
                .anyMatch(metric -> metric.getValue().metricValue() instanceof Double millis && millis > 0);
    }

    /** The client ignores metadata whose leader epoch is lower than one that it has seen. */
    private boolean hasWrongLeader(String topic, int partition) {
        if (!cluster.isCurrent) {
            // The client would block while it has no metadata for the topic.
            return false;
        }
        try {
            return producer.get().partitionsFor(topic).stream()
                            .filter(own -> partition == own.partition() || partition == Outstanding.UNKNOWN_PARTITION)
                            .anyMatch(own -> leader(topic, own.partition())
                                    .filter(real ->
                                            own.leader() == null || own.leader().id() != real.id())
                                    .isPresent())
                    && !isThrottled();
        } catch (KafkaException e) {
            LoggerFactory.getLogger(OutputWatch.class).debug("the client has no metadata for `{}`", topic, e);
            return false;
        }
    }

    private Optional<Node> leader(String topic, int partition) {
        return cluster.partitions.get(topic).stream()
                .filter(it -> it.partition() == partition
                        && it.leader() != null
                        && !it.leader().isEmpty())
                .map(TopicPartitionInfo::leader)
                .findAny();
    }
}
