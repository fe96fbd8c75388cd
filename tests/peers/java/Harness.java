// Runs scenarios with Kafka's Java clients. Each input line is `BOOTSTRAP_SERVERS TAB PREFIX TAB SCENARIO`, and the
// output is the transcript of that scenario.
//
// It runs as a source file with Kafka's jars on the class path, so it needs no build.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.*;

public class Harness {
    interface Scenario {
        void run(RecordingClient client) throws Exception;
    }

    static final Map<String, Scenario> SCENARIOS = new TreeMap<>();

    static {
        SCENARIOS.put("the life cycle of a topic", Harness::topicLifecycle);
        SCENARIOS.put("invalid topics", Harness::topicsRefused);
        SCENARIOS.put("partitions are added", Harness::partitionsAdded);
        SCENARIOS.put("topic configs are altered", Harness::configsAltered);
        SCENARIOS.put("invalid configs", Harness::configsRefused);
        SCENARIOS.put("broker configs are altered", Harness::brokerConfigs);
        SCENARIOS.put("records are deleted", Harness::recordsDeleted);
        SCENARIOS.put("offsets by time", Harness::offsetsByTime);
        SCENARIOS.put("quotas are altered", Harness::quotas);
        SCENARIOS.put("scram users are altered", Harness::scram);
        SCENARIOS.put("acls are altered", Harness::acls);
        SCENARIOS.put("a partition is reassigned", Harness::reassigned);
        SCENARIOS.put("leaders are elected", Harness::elected);
        SCENARIOS.put("the cluster is described", Harness::described);
        SCENARIOS.put("features", Harness::features);
        SCENARIOS.put("invalid broker and voter changes", Harness::nodeChangesRefused);
        SCENARIOS.put("a share consumer renews a record", Harness::renewed);
        SCENARIOS.put("a share consumer polls one record at a time", Harness::oneAtATime);
        SCENARIOS.put("invalid produce requests", Harness::producingRefused);
        SCENARIOS.put("every codec", Harness::codecs);
        SCENARIOS.put("headers nulls and timestamps", Harness::recordFields);
        SCENARIOS.put("a compacted topic requires keys", Harness::compactionRequiresKeys);
        SCENARIOS.put("log append time", Harness::logAppendTime);
        SCENARIOS.put("two consumers share a topic", client -> shares(client, "classic", RangeAssignor.class));
        SCENARIOS.put("two cooperative consumers share a topic", client -> shares(client, "classic", CooperativeStickyAssignor.class));
        SCENARIOS.put("two consumers of the new protocol share a topic", client -> shares(client, "consumer", null));
        SCENARIOS.put("a static member rejoins", Harness::staticMember);
        SCENARIOS.put("group offsets", Harness::groupOffsets);
        SCENARIOS.put("invalid group requests", Harness::groupsRefused);
        SCENARIOS.put("a transaction is committed and one is aborted", Harness::transactions);
        SCENARIOS.put("a fenced producer", Harness::fenced);
        SCENARIOS.put("offsets in a transaction", Harness::transactionalOffsets);
        SCENARIOS.put("a transaction that times out", Harness::timedOut);
        SCENARIOS.put("producers are described", Harness::producersDescribed);
    }

    // --- the client ------------------------------------------------------------------------------------------------

    static final class RecordingClient implements AutoCloseable {
        final String servers;
        final String prefix;
        final StringBuilder transcript = new StringBuilder();
        final Admin admin;
        final List<AutoCloseable> opened = new ArrayList<>();

        RecordingClient(String servers, String prefix) {
            this.servers = servers;
            this.prefix = prefix;
            this.admin = Admin.create(Map.of("bootstrap.servers", servers, "default.api.timeout.ms", 30000));
        }

        String name(String name) {
            return prefix + name;
        }

        void note(String label, Object value) {
            transcript.append(label).append(": ").append(value).append('\n');
        }

        /** Adds the result of a call to the transcript: its value, or its exception and message. */
        <T> T expect(String label, Callable<T> work) {
            try {
                T value = work.call();
                note(label, value);
                return value;
            } catch (Throwable failure) {
                Throwable cause = failure;
                while ((cause instanceof ExecutionException || cause.getClass() == KafkaException.class) && cause.getCause() != null) {
                    cause = cause.getCause();
                }
                String message = String.valueOf(cause.getMessage()).replaceAll("producerId=\\d+", "producerId=N").replaceAll("Local controller \\d+", "Local controller N");
                note(label, cause.getClass().getSimpleName() + ": " + message);
                return null;
            }
        }

        /** The class name of the exception that a call throws, or "none". */
        String failure(Runnable work) {
            try {
                work.run();
                return "none";
            } catch (KafkaException failure) {
                return failure.getClass().getSimpleName();
            }
        }

        /** Polls until an attempt returns a value, for at most 20 seconds. */
        <T> T until(String what, Callable<Optional<T>> attempt) throws Exception {
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(20);
            while (true) {
                Optional<T> value = attempt.call();
                if (value.isPresent()) {
                    return value.get();
                }
                if (System.nanoTime() > deadline) {
                    throw new IllegalStateException(what + ": not within 20 s");
                }
                Thread.sleep(20);
            }
        }

        /** Creates a topic with this replica assignment, and waits until every partition has a leader. */
        String topic(String name, Map<String, String> configs, List<List<Integer>> replicas) throws Exception {
            Map<Integer, List<Integer>> assignment = new TreeMap<>();
            for (int index = 0; index < replicas.size(); index++) {
                assignment.put(index, replicas.get(index));
            }
            admin.createTopics(List.of(new NewTopic(name(name), assignment).configs(configs))).all().get();
            until(name, () -> {
                try {
                    TopicDescription found = admin.describeTopics(List.of(name(name))).allTopicNames().get().get(name(name));
                    boolean led = found.partitions().stream().allMatch(partition -> partition.leader() != null && !partition.leader().isEmpty());
                    return led ? Optional.of(found) : Optional.empty();
                } catch (ExecutionException unknown) {
                    return Optional.empty();
                }
            });
            return name(name);
        }

        KafkaProducer<String, String> producer(Object... settings) {
            KafkaProducer<String, String> producer = new KafkaProducer<>(with(settings), new StringSerializer(), new StringSerializer());
            opened.add(() -> producer.close(Duration.ZERO));
            return producer;
        }

        KafkaConsumer<String, String> consumer(Object... settings) {
            KafkaConsumer<String, String> consumer = new KafkaConsumer<>(with(settings), new StringDeserializer(), new StringDeserializer());
            opened.add(() -> consumer.close(CloseOptions.timeout(Duration.ofSeconds(5))));
            return consumer;
        }

        Map<String, Object> with(Object... settings) {
            Map<String, Object> all = new HashMap<>(Map.of("bootstrap.servers", servers, "client.id", "harness"));
            for (int index = 0; index < settings.length; index += 2) {
                all.put((String) settings[index], settings[index + 1]);
            }
            return all;
        }

        /** All records of a topic, in the order of offsets, as text. */
        List<String> records(String topic, String isolation, int expected) throws Exception {
            try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(with("isolation.level", isolation, "enable.auto.commit", false),
                    new StringDeserializer(), new StringDeserializer())) {
                List<TopicPartition> partitions = consumer.partitionsFor(topic).stream().map(info -> new TopicPartition(topic, info.partition())).toList();
                consumer.assign(partitions);
                consumer.seekToBeginning(partitions);
                List<String> found = new ArrayList<>();
                until(expected + " records in " + topic, () -> {
                    for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(200))) {
                        found.add(record.partition() + "@" + record.offset() + " " + record.key() + "=" + record.value());
                    }
                    return found.size() >= expected ? Optional.of(true) : Optional.empty();
                });
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(300))) {
                    found.add("unexpected " + record.partition() + "@" + record.offset() + " " + record.key() + "=" + record.value());
                }
                Collections.sort(found);
                return found;
            }
        }

        @Override
        public void close() throws Exception {
            Collections.reverse(opened);
            for (AutoCloseable one : opened) {
                one.close();
            }
            admin.close(Duration.ofSeconds(5));
        }
    }

    public static void main(String[] arguments) throws Exception {
        PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        if (arguments.length > 0 && arguments[0].equals("list")) {
            SCENARIOS.keySet().forEach(out::println);
            return;
        }
        String line;
        while ((line = in.readLine()) != null) {
            String[] fields = line.split("\t");
            StringBuilder transcript = new StringBuilder();
            try (RecordingClient client = new RecordingClient(fields[0], fields[1])) {
                try {
                    SCENARIOS.get(fields[2]).run(client);
                } finally {
                    transcript.append(client.transcript);
                }
            } catch (Throwable failure) {
                transcript.append("!! ").append(failure).append('\n');
            }
            out.print(transcript);
            out.println("=== end");
            out.flush();
        }
    }

    // --- topics ----------------------------------------------------------------------------------------------------

    static String summarize(TopicDescription topic) {
        return topic.name() + " internal=" + topic.isInternal() + " " + topic.partitions().stream().map(partition -> partition.partition() + ": leader "
                + partition.leader().id() + " of " + ids(partition.replicas()) + " in sync " + ids(partition.isr())).collect(Collectors.joining("; "))
                + " operations " + (topic.authorizedOperations() == null ? "none" : new TreeSet<>(topic.authorizedOperations()));
    }

    static List<Integer> ids(Collection<Node> nodes) {
        return nodes.stream().map(Node::id).toList();
    }

    static void topicLifecycle(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of("retention.ms", "1000"), List.of(List.of(1, 2), List.of(2, 3)));
        client.note("described", summarize(client.admin.describeTopics(List.of(topic), new DescribeTopicsOptions().includeAuthorizedOperations(true)).allTopicNames().get().get(topic)));
        client.note("listed", client.admin.listTopics().names().get().contains(topic));
        Uuid id = client.admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).topicId();
        client.note("by id", client.admin.describeTopics(TopicCollection.ofTopicIds(List.of(id))).allTopicIds().get().get(id).name());
        client.expect("deleted by id", () -> client.admin.deleteTopics(TopicCollection.ofTopicIds(List.of(id))).all().get());
        client.until("gone", () -> client.admin.listTopics().names().get().contains(topic) ? Optional.empty() : Optional.of(true));
        client.expect("deleted again", () -> client.admin.deleteTopics(List.of(topic)).all().get());
        client.expect("described again", () -> client.admin.describeTopics(List.of(topic)).allTopicNames().get());
    }

    static void topicsRefused(RecordingClient client) {
        client.expect("no partitions", () -> client.admin.createTopics(List.of(new NewTopic(client.name("a"), 0, (short) 1))).all().get());
        client.expect("too many replicas", () -> client.admin.createTopics(List.of(new NewTopic(client.name("a"), 1, (short) 4))).all().get());
        client.expect("a bad name", () -> client.admin.createTopics(List.of(new NewTopic("a b", 1, (short) 1))).all().get());
        client.expect("only validated", () -> client.admin.createTopics(List.of(new NewTopic(client.name("a"), Optional.empty(), Optional.empty())), new CreateTopicsOptions().validateOnly(true)).numPartitions(client.name("a")).get());
        client.expect("defaults", () -> client.admin.createTopics(List.of(new NewTopic(client.name("b"), Optional.empty(), Optional.empty()))).replicationFactor(client.name("b")).get());
    }

    static void partitionsAdded(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1, 2)));
        client.expect("to the same", () -> client.admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(1))).all().get());
        client.expect("to fewer", () -> client.admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(0))).all().get());
        client.expect("to two with one replica", () -> client.admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(2, List.of(List.of(1))))).all().get());
        client.expect("to two with two lists", () -> client.admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(2, List.of(List.of(1, 2), List.of(1, 2))))).all().get());
        client.expect("to two on a broker that is not", () -> client.admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(2, List.of(List.of(1, 9))))).all().get());
        client.expect("of no topic", () -> client.admin.createPartitions(Map.of(client.name("none"), NewPartitions.increaseTo(2))).all().get());
        client.expect("only validated", () -> client.admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(3)), new CreatePartitionsOptions().validateOnly(true)).all().get());
        client.expect("to two", () -> client.admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(2, List.of(List.of(3, 1))))).all().get());
        client.until("two partitions", () -> client.admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions().size() == 2 ? Optional.of(true) : Optional.empty());
        client.note("described", summarize(client.admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic)));
    }

    // --- configs ---------------------------------------------------------------------------------------------------

    static String config(RecordingClient client, ConfigResource resource, String name) throws Exception {
        ConfigEntry entry = client.admin.describeConfigs(List.of(resource), new DescribeConfigsOptions().includeSynonyms(true)).all().get().get(resource).get(name);
        return entry == null ? "none" : entry.value() + " from " + entry.source() + " " + entry.type() + " sensitive=" + entry.isSensitive() + " readOnly=" + entry.isReadOnly()
                + " synonyms " + entry.synonyms().stream().map(synonym -> synonym.name() + "=" + synonym.value() + " from " + synonym.source()).toList();
    }

    static AlterConfigOp op(String name, String value, AlterConfigOp.OpType type) {
        return new AlterConfigOp(new ConfigEntry(name, value), type);
    }

    static void configsAltered(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of("retention.ms", "1000"), List.of(List.of(1, 2)));
        ConfigResource resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        for (String name : List.of("retention.ms", "min.insync.replicas", "cleanup.policy", "segment.bytes", "leader.replication.throttled.replicas")) {
            client.note(name, config(client, resource, name));
        }
        client.admin.incrementalAlterConfigs(Map.of(resource, List.of(op("retention.ms", "2000", AlterConfigOp.OpType.SET), op("cleanup.policy", "compact", AlterConfigOp.OpType.APPEND)))).all().get();
        client.until("the change", () -> config(client, resource, "retention.ms").startsWith("2000") ? Optional.of(true) : Optional.empty());
        client.note("appended", config(client, resource, "cleanup.policy"));
        client.admin.incrementalAlterConfigs(Map.of(resource, List.of(op("retention.ms", null, AlterConfigOp.OpType.DELETE), op("cleanup.policy", "delete", AlterConfigOp.OpType.SUBTRACT)))).all().get();
        client.until("the change", () -> config(client, resource, "retention.ms").startsWith("6048") ? Optional.of(true) : Optional.empty());
        client.note("subtracted", config(client, resource, "cleanup.policy"));
        client.note("deleted", config(client, resource, "retention.ms"));
    }

    static void configsRefused(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1, 2)));
        ConfigResource resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        List<AlterConfigOp> wrong = List.of(op("no.such.config", "1", AlterConfigOp.OpType.SET), op("retention.ms", "x", AlterConfigOp.OpType.SET),
                op("retention.ms", "1", AlterConfigOp.OpType.APPEND), op("retention.ms", "1", AlterConfigOp.OpType.SUBTRACT), op("cleanup.policy", "burn", AlterConfigOp.OpType.APPEND),
                op("min.insync.replicas", "0", AlterConfigOp.OpType.SET), op("compression.type", "rar", AlterConfigOp.OpType.SET), op("max.message.bytes", "-1", AlterConfigOp.OpType.SET));
        for (AlterConfigOp one : wrong) {
            client.expect(one.opType() + " " + one.configEntry().name(), () -> client.admin.incrementalAlterConfigs(Map.of(resource, List.of(one))).all().get());
        }
        client.expect("twice", () -> client.admin.incrementalAlterConfigs(Map.of(resource, List.of(op("retention.ms", "1", AlterConfigOp.OpType.SET), op("retention.ms", "2", AlterConfigOp.OpType.SET)))).all().get());
        ConfigResource none = new ConfigResource(ConfigResource.Type.TOPIC, client.name("none"));
        client.expect("no topic", () -> client.admin.incrementalAlterConfigs(Map.of(none, List.of(op("retention.ms", "1", AlterConfigOp.OpType.SET)))).all().get());
        client.expect("no topic described", () -> client.admin.describeConfigs(List.of(none)).all().get());
        client.expect("no broker", () -> client.admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.BROKER, "x"), List.of(op("log.cleaner.threads", "2", AlterConfigOp.OpType.SET)))).all().get());
        client.expect("read only", () -> client.admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.BROKER, "1"), List.of(op("broker.rack", "x", AlterConfigOp.OpType.SET)))).all().get());
    }

    static void brokerConfigs(RecordingClient client) throws Exception {
        ConfigResource all = new ConfigResource(ConfigResource.Type.BROKER, "");
        ConfigResource one = new ConfigResource(ConfigResource.Type.BROKER, "1");
        String key = "log.cleaner.backoff.ms";
        client.note("before", config(client, one, key));
        client.admin.incrementalAlterConfigs(Map.of(all, List.of(op(key, "14000", AlterConfigOp.OpType.SET)))).all().get();
        client.until("the change", () -> config(client, one, key).startsWith("14000") ? Optional.of(true) : Optional.empty());
        client.note("cluster-wide", config(client, one, key));
        client.admin.incrementalAlterConfigs(Map.of(one, List.of(op(key, "13000", AlterConfigOp.OpType.SET)))).all().get();
        client.until("the change", () -> config(client, one, key).startsWith("13000") ? Optional.of(true) : Optional.empty());
        client.note("of one broker", config(client, one, key));
        client.note("of the default", config(client, all, key));
        client.admin.incrementalAlterConfigs(Map.of(all, List.of(op(key, null, AlterConfigOp.OpType.DELETE)), one, List.of(op(key, null, AlterConfigOp.OpType.DELETE)))).all().get();
        client.until("the change", () -> config(client, one, key).startsWith("15000") ? Optional.of(true) : Optional.empty());
        client.note("after", config(client, one, key));
    }

    // --- data ------------------------------------------------------------------------------------------------------

    static RecordMetadata send(KafkaProducer<String, String> producer, String topic, String key, String value) throws Exception {
        return producer.send(new ProducerRecord<>(topic, key, value)).get();
    }

    static void recordsDeleted(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1, 2)));
        KafkaProducer<String, String> producer = client.producer();
        for (int index = 0; index < 5; index++) {
            send(producer, topic, "k", "v" + index);
        }
        TopicPartition partition = new TopicPartition(topic, 0);
        client.expect("before 3", () -> client.admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(3))).lowWatermarks().get(partition).get().lowWatermark());
        client.note("left", client.records(topic, "read_uncommitted", 2));
        client.expect("before 2", () -> client.admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(2))).lowWatermarks().get(partition).get().lowWatermark());
        client.expect("before 9", () -> client.admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(9))).all().get());
        client.expect("all", () -> client.admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(-1))).lowWatermarks().get(partition).get().lowWatermark());
    }

    static void offsetsByTime(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1, 2)));
        KafkaProducer<String, String> producer = client.producer();
        for (long time : List.of(100L, 300L, 200L, 400L)) {
            producer.send(new ProducerRecord<>(topic, 0, time, "k", "v")).get();
        }
        TopicPartition partition = new TopicPartition(topic, 0);
        for (OffsetSpec spec : List.of(OffsetSpec.earliest(), OffsetSpec.latest(), OffsetSpec.maxTimestamp(), OffsetSpec.forTimestamp(0), OffsetSpec.forTimestamp(150), OffsetSpec.forTimestamp(250), OffsetSpec.forTimestamp(400), OffsetSpec.forTimestamp(401), OffsetSpec.earliestLocal(), OffsetSpec.latestTiered())) {
            client.expect(spec.getClass().getSimpleName(), () -> {
                ListOffsetsResult.ListOffsetsResultInfo info = client.admin.listOffsets(Map.of(partition, spec)).partitionResult(partition).get();
                return info.offset() + " at " + info.timestamp() + " epoch " + info.leaderEpoch();
            });
        }
        KafkaConsumer<String, String> consumer = client.consumer();
        client.note("for times", consumer.offsetsForTimes(Map.of(partition, 250L)));
        client.note("beginning", consumer.beginningOffsets(List.of(partition)));
        client.note("end", consumer.endOffsets(List.of(partition)));
    }

    static void producingRefused(RecordingClient client) throws Exception {
        String small = client.topic("small", Map.of("max.message.bytes", "200"), List.of(List.of(1, 2)));
        String strict = client.topic("strict", Map.of("message.timestamp.before.max.ms", "1000", "message.timestamp.after.max.ms", "1000"), List.of(List.of(1, 2)));
        String safe = client.topic("safe", Map.of("min.insync.replicas", "3"), List.of(List.of(1, 2)));
        KafkaProducer<String, String> producer = client.producer("delivery.timeout.ms", 3000, "request.timeout.ms", 2000, "linger.ms", 0);
        client.expect("too large", () -> send(producer, small, "k", "x".repeat(500)).offset());
        client.expect("too old", () -> producer.send(new ProducerRecord<>(strict, 0, 5L, "k", "v")).get().offset());
        client.expect("too new", () -> producer.send(new ProducerRecord<>(strict, 0, System.currentTimeMillis() + 3_600_000, "k", "v")).get().offset());
        client.expect("now", () -> producer.send(new ProducerRecord<>(strict, 0, System.currentTimeMillis(), "k", "v")).get().offset());
        KafkaProducer<String, String> shortTimeout = client.producer("delivery.timeout.ms", 1500, "request.timeout.ms", 1000, "linger.ms", 0, "retries", 1, "enable.idempotence", false);
        client.expect("not enough replicas", () -> send(shortTimeout, safe, "k", "v").offset());
        KafkaProducer<String, String> leaderAck = client.producer("acks", "1", "enable.idempotence", false);
        client.expect("acks 1", () -> send(leaderAck, safe, "k", "v").offset());
        KafkaProducer<String, String> noAck = client.producer("acks", "0", "enable.idempotence", false);
        client.expect("acks 0", () -> send(noAck, safe, "k", "v").offset());
    }

    static void codecs(RecordingClient client) throws Exception {
        for (String topicCodec : List.of("producer", "uncompressed", "gzip", "snappy", "lz4", "zstd")) {
            String topic = client.topic("orders-" + topicCodec, Map.of("compression.type", topicCodec), List.of(List.of(1, 2)));
            for (String codec : List.of("none", "gzip", "snappy", "lz4", "zstd")) {
                KafkaProducer<String, String> producer = client.producer("compression.type", codec, "linger.ms", 50);
                for (int index = 0; index < 3; index++) {
                    producer.send(new ProducerRecord<>(topic, codec, "v" + index + "x".repeat(100)));
                }
                producer.flush();
            }
            client.note(topicCodec, client.records(topic, "read_uncommitted", 15).stream().map(record -> record.substring(0, 12)).toList());
        }
    }

    static void recordFields(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1, 2)));
        KafkaProducer<String, String> producer = client.producer();
        ProducerRecord<String, String> record = new ProducerRecord<>(topic, 0, 12345L, (String) null, (String) null);
        record.headers().add("one", new byte[] {1, 2}).add("one", null).add("", new byte[0]);
        producer.send(record).get();
        producer.send(new ProducerRecord<>(topic, 0, 12346L, "", "")).get();
        KafkaConsumer<String, String> consumer = client.consumer();
        TopicPartition partition = new TopicPartition(topic, 0);
        consumer.assign(List.of(partition));
        consumer.seekToBeginning(List.of(partition));
        List<String> found = new ArrayList<>();
        client.until("two records", () -> {
            for (ConsumerRecord<String, String> one : consumer.poll(Duration.ofMillis(200))) {
                found.add(one.offset() + " " + one.timestampType() + " " + one.timestamp() + " " + one.key() + " " + one.value() + " " + one.serializedKeySize() + " " + one.serializedValueSize() + " epoch " + one.leaderEpoch() + " " + one.headers());
            }
            return found.size() >= 2 ? Optional.of(true) : Optional.empty();
        });
        client.note("records", found);
    }

    static void compactionRequiresKeys(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of("cleanup.policy", "compact"), List.of(List.of(1, 2)));
        KafkaProducer<String, String> producer = client.producer();
        client.expect("without a key", () -> send(producer, topic, null, "v").offset());
        client.expect("with a key", () -> send(producer, topic, "k", "v").offset());
    }

    static void logAppendTime(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of("message.timestamp.type", "LogAppendTime"), List.of(List.of(1, 2)));
        KafkaProducer<String, String> producer = client.producer();
        RecordMetadata metadata = producer.send(new ProducerRecord<>(topic, 0, 5L, "k", "v")).get();
        client.note("told", metadata.timestamp() > 1_600_000_000_000L);
        KafkaConsumer<String, String> consumer = client.consumer();
        consumer.assign(List.of(new TopicPartition(topic, 0)));
        consumer.seekToBeginning(consumer.assignment());
        ConsumerRecord<String, String> record = client.until("a record", () -> Optional.ofNullable(consumer.poll(Duration.ofMillis(200)).iterator()).filter(records -> records.hasNext()).map(records -> records.next()));
        client.note("read", record.timestampType() + " " + (record.timestamp() == metadata.timestamp()));
    }

    // --- groups ----------------------------------------------------------------------------------------------------

    static void shares(RecordingClient client, String protocol, Class<?> assignor) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1), List.of(2), List.of(3), List.of(1)));
        Object[] settings = {"group.id", client.name("group"), "group.protocol", protocol, "auto.offset.reset", "earliest"};
        List<Object> all = new ArrayList<>(List.of(settings));
        if (assignor != null) {
            all.addAll(List.of("partition.assignment.strategy", assignor.getName(), "session.timeout.ms", 10000, "heartbeat.interval.ms", 500));
        }
        KafkaProducer<String, String> producer = client.producer();
        for (int index = 0; index < 8; index++) {
            producer.send(new ProducerRecord<>(topic, index % 4, "k", "v" + index)).get();
        }
        KafkaConsumer<String, String> one = client.consumer(all.toArray());
        one.subscribe(List.of(topic));
        Set<String> seen = new TreeSet<>();
        client.until("all records", () -> {
            one.poll(Duration.ofMillis(100)).forEach(record -> seen.add(record.partition() + "@" + record.offset()));
            return seen.size() == 8 ? Optional.of(true) : Optional.empty();
        });
        client.note("seen", seen);
        one.commitSync();
        KafkaConsumer<String, String> two = client.consumer(all.toArray());
        two.subscribe(List.of(topic));
        client.until("two and two", () -> {
            one.poll(Duration.ofMillis(50));
            two.poll(Duration.ofMillis(50));
            return one.assignment().size() == 2 && two.assignment().size() == 2 ? Optional.of(true) : Optional.empty();
        });
        Set<TopicPartition> together = new java.util.HashSet<>(one.assignment());
        together.addAll(two.assignment());
        client.note("together", together.size());
        ConsumerGroupDescription group = client.admin.describeConsumerGroups(List.of(client.name("group"))).all().get().get(client.name("group"));
        client.note("group", group.groupState() + " " + group.type() + " " + group.partitionAssignor() + " members " + group.members().size() + " simple=" + group.isSimpleConsumerGroup());
        one.close();
        client.until("four", () -> {
            two.poll(Duration.ofMillis(50));
            return two.assignment().size() == 4 ? Optional.of(true) : Optional.empty();
        });
        client.note("committed", new TreeMap<>(two.committed(two.assignment()).entrySet().stream().collect(Collectors.toMap(entry -> entry.getKey().partition(), entry -> entry.getValue().offset()))));
    }

    /** Produces three records, and returns a share consumer that starts at the earliest offset. */
    static KafkaShareConsumer<String, String> shareConsumer(RecordingClient client, String topic, Object... settings) throws Exception {
        ConfigResource group = new ConfigResource(ConfigResource.Type.GROUP, client.name("group"));
        client.admin.incrementalAlterConfigs(Map.of(group, List.of(op("share.auto.offset.reset", "earliest", AlterConfigOp.OpType.SET)))).all().get();
        KafkaProducer<String, String> producer = client.producer();
        for (int index = 0; index < 3; index++) {
            producer.send(new ProducerRecord<>(topic, "k", "v" + index));
        }
        producer.flush();
        List<Object> all = new ArrayList<>(List.of("group.id", client.name("group"), "share.acknowledgement.mode", "explicit"));
        all.addAll(List.of(settings));
        KafkaShareConsumer<String, String> consumer = new KafkaShareConsumer<>(client.with(all.toArray()), new StringDeserializer(), new StringDeserializer());
        client.opened.add(() -> consumer.close(Duration.ofSeconds(5)));
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    static List<ConsumerRecord<String, String>> next(RecordingClient client, KafkaShareConsumer<String, String> consumer) throws Exception {
        List<ConsumerRecord<String, String>> found = new ArrayList<>();
        client.until("records", () -> {
            consumer.poll(Duration.ofMillis(200)).forEach(found::add);
            return found.isEmpty() ? Optional.empty() : Optional.of(true);
        });
        return found;
    }

    /** The share group's lag. Its start offset is not used, because Apache Kafka reports a new one only after its next write. */
    static Object lag(RecordingClient client, String topic) throws Exception {
        Map<String, ListShareGroupOffsetsSpec> every = Map.of(client.name("group"), new ListShareGroupOffsetsSpec());
        SharePartitionOffsetInfo found = client.admin.listShareGroupOffsets(every).partitionsToOffsetInfo(client.name("group")).get().get(new TopicPartition(topic, 0));
        return found == null ? "none" : found.lag();
    }

    static void renewed(RecordingClient client) throws Exception {
        String topic = client.topic("jobs", Map.of(), List.of(List.of(1)));
        KafkaShareConsumer<String, String> consumer = shareConsumer(client, topic);
        List<ConsumerRecord<String, String>> records = next(client, consumer);
        client.note("records", records.size());
        client.note("held for", consumer.acquisitionLockTimeoutMs());
        consumer.acknowledge(records.get(0), AcknowledgeType.RENEW);
        consumer.acknowledge(records.get(1), AcknowledgeType.ACCEPT);
        consumer.acknowledge(records.get(2), AcknowledgeType.ACCEPT);
        client.note("renewed", consumer.commitSync().values());
        client.note("held for", consumer.acquisitionLockTimeoutMs());
        client.note("left of three", lag(client, topic));
        List<ConsumerRecord<String, String>> again = next(client, consumer);
        client.note("given again by the client", again.size() + " " + again.get(0).value() + " " + again.get(0).deliveryCount());
        consumer.acknowledge(again.get(0), AcknowledgeType.ACCEPT);
        client.note("accepted", consumer.commitSync().values());
        client.note("left", lag(client, topic));
    }

    static void oneAtATime(RecordingClient client) throws Exception {
        String topic = client.topic("jobs", Map.of(), List.of(List.of(1)));
        KafkaShareConsumer<String, String> consumer = shareConsumer(client, topic, "share.acquire.mode", "record_limit", "max.poll.records", 1);
        for (int index = 0; index < 3; index++) {
            List<ConsumerRecord<String, String>> records = next(client, consumer);
            client.note("records", records.stream().map(record -> record.offset() + " " + record.value()).toList());
            records.forEach(record -> consumer.acknowledge(record, AcknowledgeType.ACCEPT));
            client.note("accepted", consumer.commitSync().values());
        }
    }

    static void staticMember(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1), List.of(2)));
        Object[] settings = {"group.id", client.name("group"), "group.instance.id", "one", "session.timeout.ms", 10000, "auto.offset.reset", "earliest"};
        KafkaConsumer<String, String> first = new KafkaConsumer<>(client.with(settings), new StringDeserializer(), new StringDeserializer());
        first.subscribe(List.of(topic));
        client.until("both", () -> {
            first.poll(Duration.ofMillis(50));
            return first.assignment().size() == 2 ? Optional.of(true) : Optional.empty();
        });
        int generation = first.groupMetadata().generationId();
        KafkaConsumer<String, String> second = client.consumer(settings);
        second.subscribe(List.of(topic));
        client.until("both again", () -> {
            second.poll(Duration.ofMillis(50));
            return second.assignment().size() == 2 ? Optional.of(true) : Optional.empty();
        });
        client.note("generation moved by", second.groupMetadata().generationId() - generation);
        client.expect("the first one", () -> {
            for (int attempt = 0; attempt < 100; attempt++) {
                first.poll(Duration.ofMillis(50));
            }
            return "is let live";
        });
        first.close(CloseOptions.timeout(Duration.ofSeconds(1)));
        client.expect("removed by the admin", () -> client.admin.removeMembersFromConsumerGroup(client.name("group"), new RemoveMembersFromConsumerGroupOptions(List.of(new MemberToRemove("one")))).all().get());
        client.expect("one that is not there", () -> client.admin.removeMembersFromConsumerGroup(client.name("group"), new RemoveMembersFromConsumerGroupOptions(List.of(new MemberToRemove("two")))).all().get());
    }

    static void groupOffsets(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1), List.of(2)));
        String group = client.name("group");
        TopicPartition zero = new TopicPartition(topic, 0);
        TopicPartition one = new TopicPartition(topic, 1);
        client.expect("altered", () -> client.admin.alterConsumerGroupOffsets(group, Map.of(zero, new OffsetAndMetadata(5, Optional.of(0), "note"), one, new OffsetAndMetadata(7))).all().get());
        client.expect("listed", () -> new TreeMap<>(Map.of("0", client.admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().get(zero), "1", client.admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().get(one))));
        client.expect("too much metadata", () -> client.admin.alterConsumerGroupOffsets(group, Map.of(zero, new OffsetAndMetadata(5, "x".repeat(5000)))).all().get());
        client.expect("of no topic", () -> client.admin.alterConsumerGroupOffsets(group, Map.of(new TopicPartition(client.name("none"), 0), new OffsetAndMetadata(5))).all().get());
        client.expect("one deleted", () -> client.admin.deleteConsumerGroupOffsets(group, Set.of(zero)).all().get());
        client.expect("left", () -> client.admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().size());
        client.expect("described", () -> {
            ConsumerGroupDescription found = client.admin.describeConsumerGroups(List.of(group)).all().get().get(group);
            return found.groupState() + " " + found.type() + " simple=" + found.isSimpleConsumerGroup() + " coordinator " + (found.coordinator().id() > 0);
        });
        client.expect("deleted", () -> client.admin.deleteConsumerGroups(List.of(group)).all().get());
        client.expect("deleted again", () -> client.admin.deleteConsumerGroups(List.of(group)).all().get());
    }

    static void groupsRefused(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1)));
        String group = client.name("group");
        KafkaConsumer<String, String> member = client.consumer("group.id", group);
        member.subscribe(List.of(topic));
        client.until("assigned", () -> {
            member.poll(Duration.ofMillis(50));
            return member.assignment().size() == 1 ? Optional.of(true) : Optional.empty();
        });
        client.expect("deleting a group in use", () -> client.admin.deleteConsumerGroups(List.of(group)).all().get());
        client.expect("deleting offsets in use", () -> client.admin.deleteConsumerGroupOffsets(group, Set.of(new TopicPartition(topic, 0))).all().get());
        client.expect("altering offsets in use", () -> client.admin.alterConsumerGroupOffsets(group, Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(0))).all().get());
        client.expect("describing none", () -> client.admin.describeConsumerGroups(List.of(client.name("none"))).all().get());
        client.expect("offsets of none", () -> client.admin.listConsumerGroupOffsets(client.name("none")).partitionsToOffsetAndMetadata().get());
        KafkaConsumer<String, String> shortSession = client.consumer("group.id", client.name("other"), "session.timeout.ms", 100, "heartbeat.interval.ms", 50);
        shortSession.subscribe(List.of(topic));
        client.expect("a short session", () -> shortSession.poll(Duration.ofSeconds(3)).count());
    }

    // --- transactions ----------------------------------------------------------------------------------------------

    static void transactions(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1, 2), List.of(2, 3)));
        KafkaProducer<String, String> producer = client.producer("transactional.id", client.name("id"));
        producer.initTransactions();
        for (int transaction = 0; transaction < 4; transaction++) {
            producer.beginTransaction();
            for (int index = 0; index < 2; index++) {
                producer.send(new ProducerRecord<>(topic, index, "t" + transaction, "v" + index)).get();
            }
            if (transaction % 2 == 0) {
                producer.commitTransaction();
            } else {
                producer.abortTransaction();
            }
        }
        client.note("committed", client.records(topic, "read_committed", 4));
        client.note("all", client.records(topic, "read_uncommitted", 8));
        TransactionDescription described = client.until("complete", () -> Optional.of(client.admin.describeTransactions(List.of(client.name("id"))).description(client.name("id")).get()).filter(found -> found.state() == TransactionState.COMPLETE_ABORT));
        client.note("described", described.state() + " timeout " + described.transactionTimeoutMs() + " partitions " + described.topicPartitions());
        client.note("listed", client.admin.listTransactions().all().get().stream().filter(one -> one.transactionalId().equals(client.name("id"))).map(one -> one.state()).toList());
        client.expect("none described", () -> client.admin.describeTransactions(List.of(client.name("none"))).all().get());
    }

    static void fenced(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1, 2)));
        KafkaProducer<String, String> first = client.producer("transactional.id", client.name("id"), "max.block.ms", 10000);
        first.initTransactions();
        first.beginTransaction();
        send(first, topic, "first", "v");
        KafkaProducer<String, String> second = client.producer("transactional.id", client.name("id"), "max.block.ms", 10000);
        second.initTransactions();
        second.beginTransaction();
        send(second, topic, "second", "v");
        client.expect("the first sends", () -> send(first, topic, "first", "again").offset());
        // The message depends on whether the client or the coordinator detects the fencing first, so record only the class.
        client.note("the first commits", client.failure(first::commitTransaction));
        second.commitTransaction();
        client.note("committed", client.records(topic, "read_committed", 1).stream().map(record -> record.substring(record.indexOf(' '))).toList());
        client.expect("fenced by the admin", () -> client.admin.fenceProducers(List.of(client.name("id"))).all().get());
        client.expect("the second begins", () -> {
            second.beginTransaction();
            send(second, topic, "second", "again");
            second.commitTransaction();
            return "done";
        });
    }

    static void transactionalOffsets(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1, 2)));
        String group = client.name("group");
        TopicPartition partition = new TopicPartition(topic, 0);
        KafkaProducer<String, String> producer = client.producer("transactional.id", client.name("id"));
        producer.initTransactions();
        producer.beginTransaction();
        producer.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(3)), new ConsumerGroupMetadata(group));
        client.note("while open", client.admin.listConsumerGroupOffsets(group, new ListConsumerGroupOffsetsOptions().requireStable(false)).partitionsToOffsetAndMetadata().get());
        producer.commitTransaction();
        client.until("committed", () -> Optional.ofNullable(client.admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().get(partition)));
        client.note("committed", client.admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().get(partition).offset());
        producer.beginTransaction();
        producer.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(9)), new ConsumerGroupMetadata(group));
        producer.abortTransaction();
        client.note("aborted", client.admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().get(partition).offset());
        producer.beginTransaction();
        client.expect("of a member that is not", () -> {
            producer.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(11)), new ConsumerGroupMetadata(group, 7, "nobody", Optional.empty()));
            producer.commitTransaction();
            return "done";
        });
    }

    static void timedOut(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1, 2)));
        KafkaProducer<String, String> producer = client.producer("transactional.id", client.name("id"), "transaction.timeout.ms", 1000);
        producer.initTransactions();
        producer.beginTransaction();
        send(producer, topic, "k", "v");
        client.until("aborted", () -> Optional.of(client.admin.describeTransactions(List.of(client.name("id"))).description(client.name("id")).get().state()).filter(state -> state == TransactionState.COMPLETE_ABORT));
        client.expect("committed too late", () -> {
            producer.commitTransaction();
            return "done";
        });
        KafkaProducer<String, String> longTimeout = client.producer("transactional.id", client.name("greedy"), "transaction.timeout.ms", 1_000_000_000);
        client.expect("a long timeout", () -> {
            longTimeout.initTransactions();
            return "done";
        });
    }

    static void producersDescribed(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1, 2)));
        KafkaProducer<String, String> producer = client.producer("transactional.id", client.name("id"));
        producer.initTransactions();
        producer.beginTransaction();
        send(producer, topic, "k", "v");
        send(producer, topic, "k", "w");
        TopicPartition partition = new TopicPartition(topic, 0);
        client.expect("open", () -> client.admin.describeProducers(List.of(partition)).partitionResult(partition).get().activeProducers().stream()
                .map(one -> "epoch " + one.producerEpoch() + " sequence " + one.lastSequence() + " coordinator " + one.coordinatorEpoch() + " begun at " + one.currentTransactionStartOffset()).toList());
        producer.commitTransaction();
        client.until("the marker", () -> client.admin.describeProducers(List.of(partition)).partitionResult(partition).get().activeProducers().stream()
                .allMatch(one -> one.currentTransactionStartOffset().isEmpty()) ? Optional.of(true) : Optional.empty());
        client.expect("closed", () -> client.admin.describeProducers(List.of(partition)).partitionResult(partition).get().activeProducers().stream()
                .map(one -> "sequence " + one.lastSequence() + " begun at " + one.currentTransactionStartOffset()).toList());
    }

    // --- security and quotas ---------------------------------------------------------------------------------------

    static void quotas(RecordingClient client) throws Exception {
        ClientQuotaEntity user = new ClientQuotaEntity(Map.of("user", client.name("user")));
        ClientQuotaEntity both = new ClientQuotaEntity(Map.of("user", client.name("user"), "client-id", client.name("client")));
        client.expect("set", () -> client.admin.alterClientQuotas(List.of(new ClientQuotaAlteration(user, List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 1000.0), new ClientQuotaAlteration.Op("consumer_byte_rate", 2000.0))), new ClientQuotaAlteration(both, List.of(new ClientQuotaAlteration.Op("request_percentage", 50.0))))).all().get());
        ClientQuotaFilter exact = ClientQuotaFilter.containsOnly(List.of(ClientQuotaFilterComponent.ofEntity("user", client.name("user"))));
        ClientQuotaFilter wide = ClientQuotaFilter.contains(List.of(ClientQuotaFilterComponent.ofEntity("user", client.name("user"))));
        client.until("seen", () -> client.admin.describeClientQuotas(wide).entities().get().size() == 2 ? Optional.of(true) : Optional.empty());
        client.note("exact", client.admin.describeClientQuotas(exact).entities().get().values().stream().map(TreeMap::new).toList());
        for (Map.Entry<String, Double> wrong : List.of(Map.entry("no_such_rate", 1.0), Map.entry("producer_byte_rate", -1.0), Map.entry("producer_byte_rate", 0.5), Map.entry("request_percentage", 0.0), Map.entry("connection_creation_rate", 5.0))) {
            client.expect(wrong.toString(), () -> client.admin.alterClientQuotas(List.of(new ClientQuotaAlteration(user, List.of(new ClientQuotaAlteration.Op(wrong.getKey(), wrong.getValue()))))).all().get());
        }
        client.expect("an entity that is none", () -> client.admin.alterClientQuotas(List.of(new ClientQuotaAlteration(new ClientQuotaEntity(Map.of("planet", "x")), List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 1.0))))).all().get());
        client.expect("an ip that is none", () -> client.admin.alterClientQuotas(List.of(new ClientQuotaAlteration(new ClientQuotaEntity(Map.of("ip", "not an ip")), List.of(new ClientQuotaAlteration.Op("connection_creation_rate", 1.0))))).all().get());
        client.expect("removed", () -> client.admin.alterClientQuotas(List.of(new ClientQuotaAlteration(user, List.of(new ClientQuotaAlteration.Op("producer_byte_rate", null), new ClientQuotaAlteration.Op("consumer_byte_rate", null))), new ClientQuotaAlteration(both, List.of(new ClientQuotaAlteration.Op("request_percentage", null))))).all().get());
        client.until("gone", () -> client.admin.describeClientQuotas(wide).entities().get().isEmpty() ? Optional.of(true) : Optional.empty());
    }

    static void scram(RecordingClient client) throws Exception {
        String user = client.name("user");
        UserScramCredentialUpsertion one = new UserScramCredentialUpsertion(user, new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096), "secret");
        UserScramCredentialUpsertion two = new UserScramCredentialUpsertion(user, new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 8192), "secret");
        client.expect("both at once", () -> client.admin.alterUserScramCredentials(List.of(one, two)).all().get());
        client.expect("set", () -> client.admin.alterUserScramCredentials(List.of(one)).all().get());
        client.until("seen", () -> {
            try {
                return Optional.of(client.admin.describeUserScramCredentials(List.of(user)).description(user).get());
            } catch (ExecutionException unknown) {
                return Optional.empty();
            }
        });
        client.note("described", client.admin.describeUserScramCredentials(List.of(user)).description(user).get().credentialInfos());
        client.expect("too few iterations", () -> client.admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion(user, new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 100), "secret"))).all().get());
        client.expect("too many iterations", () -> client.admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion(user, new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 100000), "secret"))).all().get());
        client.expect("no name", () -> client.admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion("", new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096), "secret"))).all().get());
        client.expect("deleted", () -> client.admin.alterUserScramCredentials(List.of(new UserScramCredentialDeletion(user, ScramMechanism.SCRAM_SHA_256))).all().get());
        client.expect("deleted again", () -> client.admin.alterUserScramCredentials(List.of(new UserScramCredentialDeletion(user, ScramMechanism.SCRAM_SHA_256))).all().get());
        client.expect("described again", () -> client.admin.describeUserScramCredentials(List.of(user)).description(user).get());
    }

    static void acls(RecordingClient client) throws Exception {
        AclBinding literal = new AclBinding(new ResourcePattern(ResourceType.TOPIC, client.name("orders"), PatternType.LITERAL), new AccessControlEntry("User:alice", "*", AclOperation.READ, AclPermissionType.ALLOW));
        AclBinding prefixed = new AclBinding(new ResourcePattern(ResourceType.TOPIC, client.name("ord"), PatternType.PREFIXED), new AccessControlEntry("User:bob", "127.0.0.1", AclOperation.WRITE, AclPermissionType.DENY));
        client.expect("created", () -> client.admin.createAcls(List.of(literal, prefixed)).all().get());
        AclBindingFilter match = new AclBindingFilter(new ResourcePatternFilter(ResourceType.TOPIC, client.name("orders"), PatternType.MATCH), AccessControlEntryFilter.ANY);
        client.until("both seen", () -> client.admin.describeAcls(match).values().get().size() == 2 ? Optional.of(true) : Optional.empty());
        client.note("match", client.admin.describeAcls(match).values().get().stream().map(AclBinding::toString).sorted().toList());
        client.note("literal", client.admin.describeAcls(new AclBindingFilter(new ResourcePatternFilter(ResourceType.TOPIC, client.name("orders"), PatternType.LITERAL), AccessControlEntryFilter.ANY)).values().get());
        for (AclBinding wrong : List.of(
                new AclBinding(new ResourcePattern(ResourceType.TOPIC, "x", PatternType.LITERAL), new AccessControlEntry("alice", "*", AclOperation.READ, AclPermissionType.ALLOW)),
                new AclBinding(new ResourcePattern(ResourceType.CLUSTER, "x", PatternType.LITERAL), new AccessControlEntry("User:alice", "*", AclOperation.ALTER, AclPermissionType.ALLOW)),
                new AclBinding(new ResourcePattern(ResourceType.TOPIC, "", PatternType.LITERAL), new AccessControlEntry("User:alice", "*", AclOperation.READ, AclPermissionType.ALLOW)),
                new AclBinding(new ResourcePattern(ResourceType.GROUP, "x", PatternType.LITERAL), new AccessControlEntry("User:alice", "*", AclOperation.WRITE, AclPermissionType.ALLOW)))) {
            client.expect(wrong.toString(), () -> client.admin.createAcls(List.of(wrong)).all().get());
        }
        client.expect("clean", () -> client.admin.deleteAcls(List.of(new AclBindingFilter(new ResourcePatternFilter(ResourceType.TOPIC, "x", PatternType.LITERAL), AccessControlEntryFilter.ANY), new AclBindingFilter(new ResourcePatternFilter(ResourceType.GROUP, "x", PatternType.LITERAL), AccessControlEntryFilter.ANY))).all().get().size());
        client.expect("deleted", () -> client.admin.deleteAcls(List.of(match)).all().get().stream().map(AclBinding::toString).sorted().toList());
        client.until("gone", () -> client.admin.describeAcls(match).values().get().isEmpty() ? Optional.of(true) : Optional.empty());
    }

    // --- control ---------------------------------------------------------------------------------------------------

    static void reassigned(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1, 2)));
        TopicPartition partition = new TopicPartition(topic, 0);
        client.expect("to a broker that is not", () -> client.admin.alterPartitionReassignments(Map.of(partition, Optional.of(new NewPartitionReassignment(List.of(1, 9))))).all().get());
        client.expect("to nobody", () -> client.admin.alterPartitionReassignments(Map.of(partition, Optional.of(new NewPartitionReassignment(List.of(1, 1))))).all().get());
        client.expect("cancelled before it began", () -> client.admin.alterPartitionReassignments(Map.of(partition, Optional.empty())).all().get());
        client.expect("of no topic", () -> client.admin.alterPartitionReassignments(Map.of(new TopicPartition(client.name("none"), 0), Optional.of(new NewPartitionReassignment(List.of(1))))).all().get());
        client.expect("to others", () -> client.admin.alterPartitionReassignments(Map.of(partition, Optional.of(new NewPartitionReassignment(List.of(3, 2))))).all().get());
        client.until("done", () -> client.admin.listPartitionReassignments(Set.of(partition)).reassignments().get().isEmpty() ? Optional.of(true) : Optional.empty());
        client.until("described", () -> Optional.of(summarize(client.admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic))).filter(text -> text.contains("of [3, 2]") && !text.contains("in sync [2]")));
        TopicPartitionInfo info = client.admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions().get(0);
        client.note("replicas", ids(info.replicas()) + " in sync " + new TreeSet<>(ids(info.isr())));
    }

    static void elected(RecordingClient client) throws Exception {
        String topic = client.topic("orders", Map.of(), List.of(List.of(1, 2)));
        TopicPartition partition = new TopicPartition(topic, 0);
        client.expect("not needed", () -> client.admin.electLeaders(ElectionType.PREFERRED, Set.of(partition)).partitions().get().get(partition));
        client.expect("unclean not needed", () -> client.admin.electLeaders(ElectionType.UNCLEAN, Set.of(partition)).partitions().get().get(partition));
        client.expect("of no topic", () -> client.admin.electLeaders(ElectionType.PREFERRED, Set.of(new TopicPartition(client.name("none"), 0))).partitions().get().values());
    }

    static void described(RecordingClient client) throws Exception {
        DescribeClusterResult cluster = client.admin.describeCluster(new DescribeClusterOptions().includeAuthorizedOperations(true));
        client.note("nodes", cluster.nodes().get().stream().map(node -> node.id() + " in " + node.rack() + " fenced=" + node.isFenced()).sorted().toList());
        client.note("operations", new TreeSet<>(cluster.authorizedOperations().get()));
        QuorumInfo quorum = client.admin.describeMetadataQuorum().quorumInfo().get();
        client.note("voters", quorum.voters().stream().map(QuorumInfo.ReplicaState::replicaId).sorted().toList() + " observers " + quorum.observers().size() + " led " + (quorum.leaderId() > 0));
        client.note("log dirs", client.admin.describeLogDirs(List.of(1, 2, 3)).allDescriptions().get().values().stream().map(Map::size).toList());
        client.note("config resources", client.admin.listConfigResources(Set.of(ConfigResource.Type.BROKER), new ListConfigResourcesOptions()).all().get().stream().map(ConfigResource::name).sorted().toList());
    }

    static void nodeChangesRefused(RecordingClient client) {
        client.expect("a broker that is not there", () -> client.admin.unregisterBroker(99).all().get());
        Set<RaftVoterEndpoint> endpoints = Set.of(new RaftVoterEndpoint("CONTROLLER", "localhost", 9999));
        client.expect("a voter more", () -> client.admin.addRaftVoter(99, new Uuid(1, 2), endpoints).all().get());
        client.expect("a voter less", () -> client.admin.removeRaftVoter(99, new Uuid(1, 2)).all().get());
    }

    static void features(RecordingClient client) throws Exception {
        FeatureMetadata features = client.admin.describeFeatures().featureMetadata().get();
        for (String name : List.of("metadata.version", "transaction.version", "group.version")) {
            client.note(name, features.finalizedFeatures().get(name) + " of " + features.supportedFeatures().get(name));
        }
        client.expect("too high", () -> client.admin.updateFeatures(Map.of("transaction.version", new FeatureUpdate((short) 99, FeatureUpdate.UpgradeType.UPGRADE)), new UpdateFeaturesOptions()).all().get());
        client.expect("unknown", () -> client.admin.updateFeatures(Map.of("no.such.feature", new FeatureUpdate((short) 1, FeatureUpdate.UpgradeType.UPGRADE)), new UpdateFeaturesOptions()).all().get());
        client.expect("down without leave", () -> client.admin.updateFeatures(Map.of("transaction.version", new FeatureUpdate((short) 1, FeatureUpdate.UpgradeType.UPGRADE)), new UpdateFeaturesOptions()).all().get());
        client.expect("only validated", () -> client.admin.updateFeatures(Map.of("transaction.version", new FeatureUpdate((short) 1, FeatureUpdate.UpgradeType.SAFE_DOWNGRADE)), new UpdateFeaturesOptions().validateOnly(true)).all().get());
    }
}
