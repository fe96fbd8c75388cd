// Asks the cluster for the service's topics and end offsets every two seconds. Kafka's clients hide an outage and a
// deleted topic from their callers, and continue at their old offset in a recreated topic.

package topology.runtime;

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.security.auth.login.LoginException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ConsumerGroupDescription;
import org.apache.kafka.clients.admin.DescribeClusterOptions;
import org.apache.kafka.clients.admin.DescribeConsumerGroupsOptions;
import org.apache.kafka.clients.admin.DescribeTopicsOptions;
import org.apache.kafka.clients.admin.ListOffsetsOptions;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.AuthenticationException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;

final class ClusterWatch implements AutoCloseable {
    private static final Duration INTERVAL = Duration.ofSeconds(2);
    private static final int TIMEOUT_MILLIS = 5000;

    /** What the engine needs to know about the cluster. */
    static final class View {
        /** The current id of each topic. Clusters before Kafka 2.8 have none. */
        final Map<String, Uuid> topicIds = new ConcurrentHashMap<>();

        /** The partitions of each topic, with their leaders. */
        final Map<String, List<TopicPartitionInfo>> partitions = new ConcurrentHashMap<>();

        /** Whether the last request for the topics has succeeded. */
        volatile boolean isCurrent;
        /** Describes a consumer group. */
        Function<String, CompletableFuture<ConsumerGroupDescription>> groups = unused -> new CompletableFuture<>();

        volatile String clusterId = "";
        /** The partitions whose ends are wanted. */
        volatile Set<TopicPartition> assigned = Set.of();

        volatile Map<TopicPartition, Long> ends = Map.of();

        Stream<TopicPartitionInfo> partitionsOf(Collection<String> topics) {
            return topics.stream().flatMap(topic -> partitions.get(topic).stream());
        }
    }

    final View view = new View();
    private final Context context;
    private final Collection<String> topics;
    private final Admin admin;
    private final Readiness.Stall stall;
    /** An id that returns is stale metadata, and not another recreation. */
    private final Set<Uuid> seen = new HashSet<>(Set.of(Uuid.ZERO_UUID));

    ClusterWatch(Connection connection, Context context, Collection<String> topics) {
        this.context = context;
        this.topics = topics;
        stall = context.readiness.stall();
        Map<String, Object> properties = connection.clients.admin(Map.of("client.id", context.clientId()));
        admin = connect(context, () -> Admin.create(properties));
        view.groups = this::describeGroup;
    }

    private CompletableFuture<ConsumerGroupDescription> describeGroup(String group) {
        DescribeConsumerGroupsOptions options = new DescribeConsumerGroupsOptions().timeoutMs(TIMEOUT_MILLIS);
        var described = admin.describeConsumerGroups(List.of(group), options).describedGroups();
        return described.get(group).toCompletionStage().toCompletableFuture();
    }

    /** Creates a client, and waits while its identity provider is down or its brokers' names do not resolve. */
    static <C> C connect(Context context, Supplier<C> create) {
        Backoff backoff = Backoff.startup();
        try (Readiness.Stall stall = context.readiness.stall()) {
            while (true) {
                try {
                    return create.get();
                } catch (KafkaException e) {
                    String reason = Failure.describe(e);
                    boolean isLogin = Stream.<Throwable>iterate(e, Objects::nonNull, Throwable::getCause)
                            .anyMatch(LoginException.class::isInstance);
                    if (!isLogin && !reason.contains("No resolvable bootstrap")) {
                        throw new ServiceException("cannot create the Kafka client: " + reason);
                    }
                    stall.report("waiting to connect to the cluster: " + reason);
                    context.waiter().pause(backoff.next());
                }
            }
        }
    }

    /** Waits until all topics exist, and then watches them until the service stops. */
    void start() {
        stall.expect("connecting to the brokers");
        for (Backoff backoff = Backoff.startup(); !refresh(); ) {
            context.waiter().pause(backoff.next());
        }
        Threads.start("cluster", () -> {
            while (context.sleep(INTERVAL)) {
                refresh();
            }
        });
    }

    private boolean refresh() {
        String topic = "";
        try {
            if (view.clusterId.isEmpty()) {
                DescribeClusterOptions options = new DescribeClusterOptions().timeoutMs(TIMEOUT_MILLIS);
                view.clusterId = String.valueOf(
                        admin.describeCluster(options).clusterId().get());
            }
            DescribeTopicsOptions options = new DescribeTopicsOptions().timeoutMs(TIMEOUT_MILLIS);
            for (var described :
                    admin.describeTopics(topics, options).topicNameValues().entrySet()) {
                topic = described.getKey();
                view.partitions.put(topic, described.getValue().get().partitions());
                Uuid id = described.getValue().get().topicId();
                if (id != null && seen.add(id)) {
                    view.topicIds.put(topic, id);
                }
            }
            view.isCurrent = true;
            stall.close();
            refreshEnds();
            return true;
        } catch (ExecutionException e) {
            view.isCurrent = false;
            if (!context.isStopping()) {
                String reason = explain(topic, e.getCause());
                context.readiness.lastError = reason;
                stall.report(reason);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }

    private void refreshEnds() throws InterruptedException {
        Map<TopicPartition, OffsetSpec> wanted = new HashMap<>();
        view.assigned.forEach(partition -> wanted.put(partition, OffsetSpec.latest()));
        if (wanted.isEmpty()) {
            return;
        }
        var listed = admin.listOffsets(
                wanted, new ListOffsetsOptions(IsolationLevel.READ_COMMITTED).timeoutMs(TIMEOUT_MILLIS));
        Map<TopicPartition, Long> ends = new HashMap<>(view.ends);
        for (TopicPartition partition : wanted.keySet()) {
            try {
                ends.put(partition, listed.partitionResult(partition).get().offset());
            } catch (ExecutionException e) {
                stall.expect("cannot read " + partition.topic() + "[" + partition.partition() + "]: "
                        + Failure.describe(e.getCause()));
            }
        }
        view.ends = ends;
    }

    private static String explain(String topic, Throwable cause) {
        if (cause instanceof UnknownTopicOrPartitionException) {
            return "topic `" + topic + "` does not exist on the cluster; `topology apply` creates it";
        }
        if (cause instanceof org.apache.kafka.common.errors.TimeoutException) {
            return "no broker can be reached; check TOPOLOGY_BOOTSTRAP_SERVERS and TOPOLOGY_SECURITY_PROTOCOL";
        }
        String what =
                cause instanceof AuthenticationException ? "the login failed" : "topic `" + topic + "` cannot be used";
        return what + ": " + Failure.describe(cause);
    }

    @Override
    public void close() {
        admin.close(Duration.ZERO);
    }
}
