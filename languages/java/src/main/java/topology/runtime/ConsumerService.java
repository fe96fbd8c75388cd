// The declaration of a consumer, and the three ways to run it.

package topology.runtime;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.jspecify.annotations.Nullable;

/** A consumer of the manifest with its handlers. Generated code declares it. */
public final class ConsumerService {
    /** Handles one record. */
    public interface Handler<K, V> {
        /** Handles the message; an exception fails the attempt. */
        void handle(Message<K, V> message, OutputBuffer output) throws Exception;
    }

    /** Handles consecutive records of one partition. */
    public interface BatchHandler<K, V> {
        /** Handles the messages; after an exception, they are passed again one at a time. */
        void handle(List<Message<K, V>> messages, OutputBuffer output) throws Exception;
    }

    /** A topic with one of the two kinds of handler. */
    record Subscription<K, V>(
            Topic<K, V> topic,
            @Nullable Handler<K, V> one,
            @Nullable BatchHandler<K, V> many) {}

    final String topology;
    final String name;
    final String group;
    final OnError onError;
    final List<Subscription<?, ?>> subscriptions = new ArrayList<>();
    final List<Topic<?, ?>> outputs = new ArrayList<>();
    final Map<String, Duration> retryTopics = new LinkedHashMap<>();

    @Nullable
    String deadLetters;

    @Nullable
    Topic<?, ?> declaredDeadLetters;

    @Nullable
    Duration deadline;

    String assignor = ClientProperties.DEFAULT_ASSIGNOR;
    /** Whether output inherits the header with a name. */
    Predicate<String> inherits = name -> true;

    /** The topics whose undeclared types are ignored, each with its type header; null if schema ids name the types. */
    final Map<Topic<?, ?>, @Nullable String> typeFilters = new HashMap<>();

    boolean isBroadcast;
    boolean startsAtLatest;
    int batch = 1;
    Duration batchWait = Duration.ZERO;
    /** 0 for one record of each partition. */
    int concurrency;

    /** Declares a consumer without topics. The names have no environment prefix. */
    public ConsumerService(String topology, String name, String group, OnError onError) {
        this.topology = topology;
        this.name = name;
        this.group = group;
        this.onError = onError;
    }

    /** Reads a topic one record at a time. */
    public <K, V> ConsumerService handle(Topic<K, V> topic, Handler<K, V> handler) {
        subscriptions.add(new Subscription<>(topic, handler, null));
        return this;
    }

    /** Reads a topic in batches of at most this size. */
    public <K, V> ConsumerService handleBatches(Topic<K, V> topic, int size, BatchHandler<K, V> handler) {
        subscriptions.add(new Subscription<>(topic, null, handler));
        batch = size;
        return this;
    }

    /** Sets how long a batch that is not full waits for more records, from the arrival of its first. */
    public ConsumerService batchWait(Duration time) {
        batchWait = time;
        return this;
    }

    /** Declares a topic that the handlers write. */
    public ConsumerService produces(Topic<?, ?> topic) {
        outputs.add(topic);
        return this;
    }

    /** Adds a retry topic, in the order of the delays. One without a delay has only replayed dead letters. */
    public ConsumerService retryTopic(String topic, Duration delay) {
        retryTopics.put(topic, delay);
        return this;
    }

    /** Sets the dead-letter topic. */
    public ConsumerService deadLetters(String topic) {
        deadLetters = topic;
        return this;
    }

    /** Sets a declared topic as the dead-letter topic, with its partitioner and its codec. */
    public ConsumerService deadLetters(Topic<?, ?> topic) {
        declaredDeadLetters = topic;
        return deadLetters(topic.name());
    }

    /** Sets the time after which a handler is interrupted, and its attempt fails. */
    public ConsumerService deadline(Duration time) {
        deadline = time;
        return this;
    }

    /** Sets how many records are handled at once. Those of one key stay in order. */
    public ConsumerService concurrency(int records) {
        concurrency = records;
        return this;
    }

    /** Sets the partition assignment strategy: {@code cooperative-sticky}, {@code range} or {@code roundrobin}. */
    public ConsumerService assignor(String strategy) {
        assignor = strategy;
        return this;
    }

    /** Limits the headers that output inherits from its input to the W3C trace context and these. */
    public ConsumerService inheritHeaders(String... names) {
        Set<String> inherited = new HashSet<>(List.of("traceparent", "tracestate", "baggage"));
        inherited.addAll(List.of(names));
        inherits = inherited::contains;
        return this;
    }

    /** Ignores the values of a topic whose schema has the format of one of the topic's, but another name. */
    public ConsumerService ignoreUnknownSchemas(Topic<?, ?> topic) {
        typeFilters.put(topic, null);
        return this;
    }

    /** Ignores the records of a topic in which this header has a value that the topic does not declare. */
    public ConsumerService ignoreUnknownHeader(Topic<?, ?> topic, String header) {
        typeFilters.put(topic, header);
        return this;
    }

    /** Gives this instance the records of all partitions. It joins no group, and commits nothing. */
    public ConsumerService broadcast() {
        isBroadcast = true;
        return this;
    }

    /** Makes a new group start at the end of its topics. */
    public ConsumerService startAtLatest() {
        startsAtLatest = true;
        return this;
    }

    /** Runs the service as this process, and exits when it stops. */
    public void run() {
        ServiceProcess.run(topology, name, RunningService.Role.CONSUMER, (connection, context) -> {
            Versions.requireConsumer(KafkaConsumer.class.getClassLoader());
            serve(connection, context);
        });
    }

    /** Starts the service inside an application. It has an HTTP port only if {@code TOPOLOGY_HTTP_LISTEN} is set. */
    public RunningService start(Connection connection) {
        Versions.requireConsumer(KafkaConsumer.class.getClassLoader());
        return new RunningService(new Context(topology, name, connection), RunningService.Role.CONSUMER)
                .start(connection, this::serve);
    }

    /** Runs the service without a cluster. */
    public Harness harness() {
        return new Harness(this);
    }

    private void serve(Connection connection, Context context) {
        Pipeline pipeline = new Pipeline(this, context, connection.namespace, connection.registry);
        pipeline.lookUp();
        Set<String> topics = new HashSet<>(pipeline.inputs.keySet());
        topics.addAll(pipeline.outputs.names());
        try (ClusterWatch watch = new ClusterWatch(connection, context, topics)) {
            watch.start();
            Map<String, Object> ofOutput = pipeline.outputs.producerProperties();
            ofOutput.put("client.id", context.clientId());
            // The output waits out an outage of any length.
            ofOutput.put("delivery.timeout.ms", Integer.MAX_VALUE);
            ofOutput.put("max.block.ms", Integer.MAX_VALUE);
            Map<String, Object> writing = connection.clients.serviceProducer(
                    pipeline.outputs.limits(),
                    watch.view.partitionsOf(pipeline.outputs.names()).count(),
                    ofOutput);
            Map<String, Object> own = Backpressure.properties(watch.view.partitionsOf(pipeline.inputs.keySet()));
            own.put("client.id", context.clientId());
            // The member sets every position itself, so that it notices records that were deleted before they were
            // read.
            own.put("auto.offset.reset", "none");
            Map<String, Object> reading = connection.clients.consumer(
                    connection.namespace.prefix() + group, connection.instance, assignor, own);
            if (isBroadcast) {
                reading.keySet().removeAll(Set.of("group.id", "group.instance.id", "group.remote.assignor"));
            }
            Producer<byte[], byte[]> producer = pipeline.outputs.names().isEmpty()
                    ? null
                    : ClusterWatch.connect(
                            context,
                            () -> new KafkaProducer<>(writing, new ByteArraySerializer(), new ByteArraySerializer()));
            try {
                if (producer != null) {
                    new OutputWatch(context, pipeline.outputs, watch.view, () -> producer, writing).start();
                }
                KafkaConsumer<byte[], byte[]> consumer = ClusterWatch.connect(
                        context,
                        () -> new KafkaConsumer<>(reading, new ByteArrayDeserializer(), new ByteArrayDeserializer()));
                new GroupMember(pipeline, consumer, producer, watch.view, connection).run();
            } finally {
                if (producer != null) {
                    producer.close(Duration.ZERO);
                }
            }
        }
    }
}
