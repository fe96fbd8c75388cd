// Makes a service unready while its group has left a partition without an owner, and asks for a new assignment.
//
// The group's leader assigns the partitions that it knows of, and it may be another kind of client. No member can tell
// from its own assignment that one is missing, so the group is described. That never blocks the polling thread.

package topology.runtime;

import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.ConsumerGroupDescription;
import org.apache.kafka.common.TopicPartition;
import org.jspecify.annotations.Nullable;

final class OwnerWatch {
    private static final long FIRST_CHECK_NANOS = TimeUnit.SECONDS.toNanos(5);
    /** In a cooperative rebalance, the group is stable while a member takes up to 10 s to give up a partition. */
    private static final long CONFIRM_NANOS = TimeUnit.SECONDS.toNanos(15);

    private static final long INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final ClusterWatch.View cluster;
    private final String group;
    private final Collection<String> topics;
    private final Readiness.Stall stall;

    private long checkAt = System.nanoTime() + INTERVAL_NANOS;
    private @Nullable CompletableFuture<ConsumerGroupDescription> description;
    /** The partitions that had no owner in the previous check of this assignment. */
    private Set<TopicPartition> suspected = Set.of();
    /** It exists while the service is unready. */
    private @Nullable Backoff rejoins;

    private long rejoinAt;

    OwnerWatch(ClusterWatch.View cluster, String group, Collection<String> topics, Readiness.Stall stall) {
        this.cluster = cluster;
        this.group = group;
        this.topics = topics;
        this.stall = stall;
    }

    /** Discards the checks of the previous assignment. */
    void rebalanced(long now) {
        description = null;
        suspected = Set.of();
        checkAt = rejoins == null ? now + FIRST_CHECK_NANOS : now;
    }

    /** Continues the checks, and returns whether this member, which owns some partitions, is to rejoin its group. */
    boolean update(Set<TopicPartition> own, long now) {
        if (description == null && now - checkAt >= 0) {
            checkAt = now + INTERVAL_NANOS;
            if (partitionsExcept(own).isEmpty()) {
                return judge(Set.of(), now);
            }
            description = cluster.groups.apply(group).exceptionally(unused -> null);
        }
        if (description == null || !description.isDone()) {
            return false;
        }
        ConsumerGroupDescription described = description.join();
        description = null;
        if (described == null || !isStable(described)) {
            suspected = Set.of();
            checkAt = now + CONFIRM_NANOS;
            return false;
        }
        Set<TopicPartition> owned = new HashSet<>();
        described.members().forEach(member -> owned.addAll(member.assignment().topicPartitions()));
        return judge(partitionsExcept(owned), now);
    }

    /** The replacement of this method needs kafka-clients 4.0. */
    @SuppressWarnings({"deprecation", "removal"})
    private static boolean isStable(ConsumerGroupDescription group) {
        return group.state().toString().equals("Stable");
    }

    private Set<TopicPartition> partitionsExcept(Set<TopicPartition> owned) {
        return cluster.partitions.entrySet().stream()
                .filter(topic -> cluster.isCurrent && topics.contains(topic.getKey()))
                .flatMap(topic ->
                        topic.getValue().stream().map(it -> new TopicPartition(topic.getKey(), it.partition())))
                .filter(partition -> !owned.contains(partition))
                .collect(Collectors.toSet());
    }

    private boolean judge(Set<TopicPartition> unowned, long now) {
        TopicPartition confirmed = unowned.stream()
                .filter(suspected::contains)
                .min(Comparator.comparing(TopicPartition::topic).thenComparing(TopicPartition::partition))
                .orElse(null);
        suspected = unowned;
        if (unowned.isEmpty()) {
            stall.close();
            rejoins = null;
            return false;
        }
        checkAt = now + CONFIRM_NANOS;
        if (confirmed == null) {
            return false;
        }
        stall.report(confirmed.topic() + "[" + confirmed.partition() + "] has no owner in group `" + group
                + "`, so its records are not processed; the service asks for a new assignment");
        if (rejoins == null) {
            rejoins = new Backoff(Duration.ofNanos(CONFIRM_NANOS), Duration.ofMinutes(5));
        } else if (now - rejoinAt < 0) {
            return false;
        }
        rejoinAt = now + rejoins.next().toNanos();
        return true;
    }
}
