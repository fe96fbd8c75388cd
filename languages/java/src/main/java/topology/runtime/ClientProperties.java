// The properties of Kafka's clients. `TOPOLOGY_KAFKA_*` variables override them, unless a guarantee depends on them.

package topology.runtime;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.RangeAssignor;
import org.apache.kafka.clients.consumer.RoundRobinAssignor;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.jspecify.annotations.Nullable;

final class ClientProperties {
    static final String IN_FLIGHT = "max.in.flight.requests.per.connection";
    static final String FETCH_WAIT = "fetch.max.wait.ms";
    static final String DEFAULT_ASSIGNOR = "cooperative-sticky";

    private static final String REQUEST_SIZE = "max.request.size";
    private static final String PREFIX = "TOPOLOGY_KAFKA_";
    private static final String SERVERS = "TOPOLOGY_BOOTSTRAP_SERVERS";
    private static final String ASSIGNOR = "partition.assignment.strategy";
    private static final List<String> CLASSIC_ONLY = List.of("session.timeout.ms", "heartbeat.interval.ms", ASSIGNOR);
    private static final int MIN_BATCH_BYTES = 16 << 10;
    private static final int MAX_BATCH_BYTES = 128 << 10;
    /** G1 would give a larger array a region of its own. */
    private static final int MAX_SERIAL_BATCH_BYTES = 500 << 10;

    private static final int SERIAL_REQUEST_BYTES = 5 << 20;
    private static final long BUFFER_BYTES = 32 << 20;

    /** A property that accepts only the values of a pattern. */
    private record Fixed(String names, String values, String reason) {}

    private static final List<Fixed> FIXED = List.of(
            new Fixed("bootstrap.servers", "", "set " + SERVERS),
            new Fixed("group.id", "", "the manifest sets the consumer group"),
            new Fixed("auto.offset.reset", "", "the manifest sets where a new group starts (`start`)"),
            new Fixed("enable.auto.commit", "false", "offsets are committed only after their records are processed"),
            new Fixed("enable.idempotence", "true", "without it a retry could write a record twice or out of order"),
            new Fixed("acks", "all|-1", "records could be lost when a broker fails"),
            new Fixed("partitioner.class|partitioner.ignore.keys", "false", "keys would land in other partitions"),
            new Fixed("transactional.id", "", "Java services do not use transactions"),
            new Fixed("isolation.level", "read_committed", "records of aborted transactions would be processed"),
            new Fixed("allow.auto.create.topics", "false", "topics are created by `topology apply`"),
            new Fixed(ASSIGNOR, "", "the manifest sets the strategy (`assignor`)"),
            new Fixed("(key|value).(de)?serializer", "", "the manifest sets the formats of a topic"));

    private final Map<String, Object> common = new HashMap<>();
    private final Map<String, String> overrides = new HashMap<>();
    private final @Nullable Duration rejoinWithin;

    ClientProperties(Variables variables) {
        String servers = variables.take(SERVERS, "");
        if (servers.isEmpty()) {
            variables.problem(SERVERS, "not set; expected the bootstrap brokers as host:port,...");
        } else if (!Stream.of(servers.split(","))
                .allMatch(server -> server.strip().matches("\\S+:\\d{1,5}"))) {
            variables.problem(SERVERS, "expected host:port,..., found `" + servers + "`");
        }
        variables.unread(PREFIX).forEach(variable -> override(variables, variable));
        common.put("bootstrap.servers", servers);
        // New partitions are discovered after this time; the default is 5 minutes.
        common.put("metadata.max.age.ms", "5000");
        // The operating system sizes the TCP windows. The default of 64 KiB allows 1.6 MB/s at a round trip of 40 ms.
        common.put("receive.buffer.bytes", "-1");
        common.put("send.buffer.bytes", "-1");
        common.putAll(Security.properties(variables, overrides));
        String rejoin = variables.take("TOPOLOGY_REJOIN_WITHIN");
        rejoinWithin = rejoin == null ? null : Variables.duration(rejoin);
        long millis = rejoinWithin == null ? 0 : rejoinWithin.toMillis();
        if (rejoin != null && (millis < 6000 || millis > 1_800_000)) {
            variables.problem("TOPOLOGY_REJOIN_WITHIN", "expected a duration from 6s to 30m, found `" + rejoin + "`");
        }
        if (usesConsumerProtocol() && (rejoin != null || CLASSIC_ONLY.stream().anyMatch(overrides::containsKey))) {
            variables.problem(
                    PREFIX + "GROUP_PROTOCOL",
                    "with `consumer`, the group's configuration on the cluster sets "
                            + "the timeouts; unset TOPOLOGY_REJOIN_WITHIN, the session timeout and the heartbeat");
        }
    }

    private void override(Variables variables, String variable) {
        String name =
                variable.substring(PREFIX.length()).toLowerCase(Locale.ROOT).replace('_', '.');
        String value = variables.take(variable, "");
        if (name.equals("fetch.wait.max.ms")) {
            // This is librdkafka's name, so that one variable reduces the requests of all services.
            overrides.putIfAbsent(FETCH_WAIT, value);
            return;
        }
        overrides.put(name, value);
        if (Stream.of(ConsumerConfig.configNames(), ProducerConfig.configNames())
                .noneMatch(all -> all.contains(name))) {
            variables.problem(
                    variable, "`" + name + "` is not a property of Kafka's Java clients; unset it for this service");
        }
        FIXED.stream()
                .filter(fixed -> name.matches(fixed.names()) && !value.matches(fixed.values()))
                .forEach(fixed -> variables.problem(variable, "`" + name + "` cannot be changed: " + fixed.reason()));
    }

    boolean usesConsumerProtocol() {
        return "consumer".equalsIgnoreCase(overrides.get("group.protocol"));
    }

    boolean isOverridden(String name) {
        return overrides.containsKey(name);
    }

    Map<String, Object> admin(Map<String, Object> own) {
        return with(own, AdminClientConfig.configNames());
    }

    /**
     * A new map with the partitioner and the codec for these topics. A producer has only one codec, so it uses none if
     * they differ.
     */
    static Map<String, Object> writing(Collection<Topic<?, ?>> topics, Connection.Namespace namespace) {
        List<String> codecs = topics.stream()
                .map(topic -> topic.writing.compression())
                .distinct()
                .toList();
        String codec = codecs.isEmpty() ? Topic.Writing.DEFAULT.compression() : codecs.get(0);
        Map<String, Object> properties = new HashMap<>();
        properties.put("compression.type", codecs.size() > 1 ? "none" : codec);
        List<String> crc32 = topics.stream()
                .filter(topic -> topic.writing.isCrc32())
                .map(topic -> namespace.topic(topic.name()))
                .toList();
        if (!crc32.isEmpty()) {
            properties.put("partitioner.class", Crc32Partitioner.class);
            properties.put(Crc32Partitioner.TOPICS, crc32);
        }
        return properties;
    }

    /** The properties of a producer for topics with these {@code max.message.bytes} and this many partitions. */
    Map<String, Object> producer(Collection<Integer> limits, long partitions, Map<String, Object> own) {
        int largest = largest(limits);
        Map<String, Object> properties = new HashMap<>();
        properties.put("enable.idempotence", "true");
        properties.put("acks", "all");
        properties.put("linger.ms", "5");
        properties.put("batch.size", Integer.toString(batchBytes(limits, partitions, MAX_BATCH_BYTES)));
        properties.put(REQUEST_SIZE, Integer.toString(largest));
        properties.put("buffer.memory", Long.toString(Math.max(BUFFER_BYTES, 2L * largest)));
        properties.putAll(own);
        return with(properties, ProducerConfig.configNames());
    }

    /**
     * The same for the producer of a service, which has one request in flight. A broker accepts any sequence number
     * from a producer that it does not know, so a second batch could overtake a refused first one, which would then be
     * refused for ever (KAFKA-14359). Larger batches and requests make up for the throughput to distant brokers.
     */
    Map<String, Object> serviceProducer(Collection<Integer> limits, long partitions, Map<String, Object> own) {
        Map<String, Object> properties = new HashMap<>(own);
        properties.put(IN_FLIGHT, "1");
        if (overrides.getOrDefault(IN_FLIGHT, "1").equals("1")) {
            // The size of a compressed batch is only estimated, so a large one leaves a margin below the limit.
            int large = limits.stream().map(limit -> limit / 2).reduce(MAX_SERIAL_BATCH_BYTES, Math::min);
            properties.put("batch.size", batchBytes(limits, partitions, Math.max(large, MAX_BATCH_BYTES)));
            properties.put(REQUEST_SIZE, Math.max(largest(limits), SERIAL_REQUEST_BYTES));
        }
        return producer(limits, partitions, properties);
    }

    /** The size of the largest record that the producer of a service may send, unless the client checks that. */
    int maxRecordBytes(Collection<Integer> limits) {
        return isOverridden(REQUEST_SIZE) ? Integer.MAX_VALUE : largest(limits);
    }

    private static int largest(Collection<Integer> limits) {
        return limits.stream().max(Integer::compare).orElse(Topic.DEFAULT_MAX_MESSAGE_BYTES);
    }

    private static int batchBytes(Collection<Integer> limits, long partitions, int max) {
        // A batch takes its full size from the buffer, and each partition needs one that fills and one in flight.
        long share = BUFFER_BYTES / 2 / Math.max(partitions, 1);
        // A broker rejects a whole batch that exceeds its topic's limit.
        return limits.stream().reduce((int) Math.min(Math.max(share, MIN_BATCH_BYTES), max), Math::min);
    }

    Map<String, Object> consumer(String group, String instance, String assignor, Map<String, Object> own) {
        Map<String, Object> properties = new HashMap<>();
        properties.put("group.id", group);
        properties.put("isolation.level", "read_committed");
        properties.put("enable.auto.commit", "false");
        properties.put("auto.offset.reset", "earliest");
        properties.put("allow.auto.create.topics", "false");
        if (!usesConsumerProtocol()) {
            properties.put(ASSIGNOR, assignorClass(assignor).getName());
            properties.put("session.timeout.ms", "10000");
        }
        if (rejoinWithin != null) {
            properties.put("group.instance.id", hostName() + "-" + instance);
            properties.put("session.timeout.ms", Long.toString(rejoinWithin.toMillis()));
            properties.put("max.poll.interval.ms", Long.toString(Math.max(rejoinWithin.toMillis(), 300_000)));
        }
        properties.putAll(own);
        return with(properties, ConsumerConfig.configNames());
    }

    private static Class<?> assignorClass(String assignor) {
        return switch (assignor) {
            case DEFAULT_ASSIGNOR -> CooperativeStickyAssignor.class;
            case "range" -> RangeAssignor.class;
            case "roundrobin" -> RoundRobinAssignor.class;
            default -> throw new IllegalArgumentException("there is no assignor `" + assignor + "`");
        };
    }

    private Map<String, Object> with(Map<String, Object> own, Set<String> names) {
        Map<String, Object> properties = new HashMap<>(common);
        properties.putAll(own);
        overrides.keySet().stream().filter(names::contains).forEach(name -> properties.put(name, overrides.get(name)));
        return properties;
    }

    private static String hostName() {
        try {
            return InetAddress.getLocalHost().getHostName();
        } catch (UnknownHostException e) {
            // The message begins with the name that did not resolve.
            return e.getMessage().split(":")[0];
        }
    }
}
