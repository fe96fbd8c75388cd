// Runs Kafka Streams topologies in the TopologyTestDriver. Each input line is a JSON request, and each output line its
// response.
//
// A request is {"topology": name, its settings..., "records": [[topic, key, value, time]...]}. The response is the
// output of the topic `out` as [[key, value, time]...], or a string with the reason why the topology cannot run.
//
// Keys and values are strings or null, and timestamps and durations are milliseconds. The key of a window is
// `key@start..end`, with an exclusive end.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Properties;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.TestInputTopic;
import org.apache.kafka.streams.TopologyTestDriver;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.EmitStrategy;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.Joined;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.Reducer;
import org.apache.kafka.streams.kstream.SessionWindows;
import org.apache.kafka.streams.kstream.SlidingWindows;
import org.apache.kafka.streams.kstream.StreamJoined;
import org.apache.kafka.streams.kstream.Suppressed;
import org.apache.kafka.streams.kstream.TimeWindowedKStream;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.kstream.ValueJoiner;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.state.VersionedBytesStoreSupplier;
import org.apache.kafka.streams.state.WindowStore;

public class StreamsOracle {
    private static final ObjectMapper MAPPER = new ObjectMapper();
    private static final Serde<String> TEXT = Serdes.String();
    /** Longer than any window of a request, so that no result depends on when a store deletes its segments. */
    private static final Duration RETENTION = Duration.ofDays(1);

    public static void main(String[] arguments) throws Exception {
        var folder = Files.createTempDirectory("streams-oracle");
        var settings = new Properties();
        settings.put(StreamsConfig.APPLICATION_ID_CONFIG, "oracle");
        settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, "nowhere:0");
        settings.put(StreamsConfig.STATE_DIR_CONFIG, folder.toString());
        settings.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 0);
        settings.put(
            StreamsConfig.DSL_STORE_SUPPLIERS_CLASS_CONFIG, BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers.class);
        settings.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_WINDOWED_AGGREGATION, 0L);
        settings.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_OUTER_JOIN_SPURIOUS_RESULTS_FIX, 0L);
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var output = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            Object response;
            try {
                response = run(MAPPER.readTree(line), settings);
            } catch (Exception error) {
                response = error.toString();
            }
            output.println(MAPPER.writeValueAsString(response));
            output.flush();
        }
        Files.deleteIfExists(folder);
    }

    private static ArrayNode run(JsonNode request, Properties settings) {
        var builder = new StreamsBuilder();
        KStream<String, String> written = new Case(builder, request).topology();
        written.to("out", Produced.with(TEXT, TEXT));
        ArrayNode response = MAPPER.createArrayNode();
        try (var driver = new TopologyTestDriver(builder.build(), settings, Instant.EPOCH)) {
            var topics = new HashMap<String, TestInputTopic<String, String>>();
            for (JsonNode record : request.get("records")) {
                var topic = topics.computeIfAbsent(
                    record.get(0).asText(), name -> driver.createInputTopic(name, TEXT.serializer(), TEXT.serializer()));
                topic.pipeInput(text(record.get(1)), text(record.get(2)), record.get(3).asLong());
            }
            var out = driver.createOutputTopic("out", TEXT.deserializer(), TEXT.deserializer());
            for (var record : out.readRecordsToList()) {
                response.addArray().add(record.key()).add(record.value()).add(record.timestamp());
            }
        }
        return response;
    }

    private static String text(JsonNode node) {
        return node.isNull() ? null : node.asText();
    }

    /** One topology with its settings. */
    private record Case(StreamsBuilder builder, JsonNode request) {
        KStream<String, String> topology() {
            String name = request.get("topology").asText();
            return switch (name) {
                case "windows" -> windows();
                case "sliding" -> sliding();
                case "sessions" -> sessions();
                case "stream-stream" -> streams();
                case "stream-table" -> streamTable();
                case "as-of" -> asOf();
                case "table-table" -> tables();
                case "foreign-key" -> foreignKey();
                case "group" -> group();
                case "cogroup" -> cogroup();
                case "to-table" -> stream("left").toTable(Materialized.with(TEXT, TEXT))
                    .filter((key, value) -> value.compareTo("5") < 0).toStream();
                case "filter" -> table("left").filter((key, value) -> value.compareTo("5") < 0).toStream();
                case "suppress" -> table("left").suppress(Suppressed.untilTimeLimit(
                    time("wait"), Suppressed.BufferConfig.unbounded())).toStream();
                default -> throw new IllegalArgumentException(name);
            };
        }

        private Duration time(String name) {
            return Duration.ofMillis(request.get(name).asLong());
        }

        private boolean is(String name, String value) {
            return request.get(name).asText().equals(value);
        }

        private KStream<String, String> stream(String topic) {
            return builder.stream(topic, Consumed.with(TEXT, TEXT));
        }

        private KTable<String, String> table(String topic) {
            return builder.table(topic, Consumed.with(TEXT, TEXT), Materialized.with(TEXT, TEXT));
        }

        private EmitStrategy emit() {
            return is("emit", "final") ? EmitStrategy.onWindowClose() : EmitStrategy.onWindowUpdate();
        }

        private KStream<String, String> windows() {
            var windows = TimeWindows.ofSizeAndGrace(time("size"), time("grace")).advanceBy(time("every"));
            var grouped = stream("left").groupByKey(Grouped.with(TEXT, TEXT)).windowedBy(windows).emitStrategy(emit());
            return aggregated(grouped, 0);
        }

        private KStream<String, String> sliding() {
            var windows = SlidingWindows.ofTimeDifferenceAndGrace(time("difference"), time("grace"));
            var grouped = stream("left").groupByKey(Grouped.with(TEXT, TEXT)).windowedBy(windows).emitStrategy(emit());
            return aggregated(grouped, 1);
        }

        private KStream<String, String> aggregated(TimeWindowedKStream<String, String> grouped, int endAdjustment) {
            KTable<Windowed<String>, String> table = switch (request.get("what").asText()) {
                case "count" -> grouped.count(
                    Materialized.<String, Long, WindowStore<Bytes, byte[]>>with(
                        TEXT, Serdes.Long()).withRetention(RETENTION)).mapValues(String::valueOf);
                case "sum" -> reduced(grouped, (sum, one) -> String.valueOf(Long.parseLong(sum) + Long.parseLong(one)));
                case "min" -> reduced(grouped, (best, one) -> one.compareTo(best) < 0 ? one : best);
                case "max" -> reduced(grouped, (best, one) -> one.compareTo(best) > 0 ? one : best);
                default -> grouped.aggregate(() -> "", (key, value, all) -> all + value,
                    Materialized.<String, String, WindowStore<Bytes, byte[]>>with(
                        TEXT, TEXT).withRetention(RETENTION));
            };
            return withWindowKeys(table, endAdjustment);
        }

        private KTable<Windowed<String>, String> reduced(
                TimeWindowedKStream<String, String> grouped, Reducer<String> reducer) {
            return grouped.reduce(reducer,
                Materialized.<String, String, WindowStore<Bytes, byte[]>>with(
                    TEXT, TEXT).withRetention(RETENTION));
        }

        /** Formats the window keys. `endAdjustment` is 1 for the windows whose end is inclusive in Kafka Streams. */
        private static KStream<String, String> withWindowKeys(KTable<Windowed<String>, String> table, int endAdjustment) {
            return table.toStream((key, value) ->
                key.key() + "@" + key.window().start() + ".." + (key.window().end() + endAdjustment));
        }

        private KStream<String, String> sessions() {
            var windows = SessionWindows.ofInactivityGapAndGrace(time("gap"), time("grace"));
            // A closed session can still be merged while it is retained, but its final result is emitted only if it is.
            var retention = is("emit", "final") ? RETENTION : time("gap").plus(time("grace")).plusMillis(1);
            return withWindowKeys(stream("left").groupByKey(Grouped.with(TEXT, TEXT)).windowedBy(windows).emitStrategy(emit())
                .aggregate(() -> "", (key, value, all) -> all + value, (key, one, other) -> one + other,
                    Materialized.<String, String, SessionStore<Bytes, byte[]>>with(TEXT, TEXT).withRetention(retention)), 1);
        }

        private static String joined(String left, String right) {
            return left + "+" + right;
        }

        private KStream<String, String> streams() {
            ValueJoiner<String, String, String> joiner = Case::joined;
            var windows = JoinWindows.ofTimeDifferenceAndGrace(Duration.ZERO, time("grace"))
                .before(time("before")).after(time("after"));
            var with = StreamJoined.with(TEXT, TEXT, TEXT);
            KStream<String, String> left = stream("left"), right = stream("right");
            return switch (request.get("kind").asText()) {
                case "inner" -> left.join(right, joiner, windows, with);
                case "left" -> left.leftJoin(right, joiner, windows, with);
                default -> left.outerJoin(right, joiner, windows, with);
            };
        }

        private KStream<String, String> joined(KTable<String, String> table) {
            ValueJoiner<String, String, String> joiner = Case::joined;
            var with = Joined.with(TEXT, TEXT, TEXT);
            return is("kind", "inner") ? stream("left").join(table, joiner, with) : stream("left").leftJoin(table, joiner, with);
        }

        private KStream<String, String> streamTable() {
            return joined(table("right"));
        }

        private KStream<String, String> asOf() {
            VersionedBytesStoreSupplier store = Stores.persistentVersionedKeyValueStore("versions", time("history"));
            return joined(builder.table("right", Consumed.with(TEXT, TEXT),
                Materialized.<String, String>as(store).withKeySerde(TEXT).withValueSerde(TEXT)));
        }

        private KStream<String, String> tables() {
            ValueJoiner<String, String, String> joiner = Case::joined;
            KTable<String, String> left = table("left"), right = table("right");
            return (switch (request.get("kind").asText()) {
                case "inner" -> left.join(right, joiner);
                case "left" -> left.leftJoin(right, joiner);
                default -> left.outerJoin(right, joiner);
            }).toStream();
        }

        /** The foreign key of a left row is its first character; `-` means that it has none. */
        private KStream<String, String> foreignKey() {
            ValueJoiner<String, String, String> joiner = Case::joined;
            Function<String, String> key = value -> value.startsWith("-") ? null : value.substring(0, 1);
            KTable<String, String> left = table("left"), right = table("right");
            var with = Materialized.<String, String, KeyValueStore<Bytes, byte[]>>with(TEXT, TEXT);
            return (is("kind", "inner") ? left.join(right, key, joiner, with) : left.leftJoin(right, key, joiner, with))
                .toStream();
        }

        /** Groups rows by the first character of their value, and adds the rest to a sorted list or retracts it. */
        private KStream<String, String> group() {
            return table("left")
                .groupBy((key, value) -> KeyValue.pair(value.substring(0, 1), value.substring(1)), Grouped.with(TEXT, TEXT))
                .aggregate(() -> "", (key, value, all) -> sorted(all + value), (key, value, all) -> without(all, value),
                    Materialized.with(TEXT, TEXT))
                .toStream();
        }

        /** Aggregates to the values of the left stream in order, a slash, and the values of the right stream. */
        private KStream<String, String> cogroup() {
            return stream("left").groupByKey(Grouped.with(TEXT, TEXT))
                .<String>cogroup((key, value, all) -> all.replace("/", value + "/"))
                .cogroup(stream("right").groupByKey(Grouped.with(TEXT, TEXT)), (key, value, all) -> all + value)
                .aggregate(() -> "/", Materialized.with(TEXT, TEXT))
                .toStream();
        }

        private static String sorted(String letters) {
            char[] sorted = letters.toCharArray();
            Arrays.sort(sorted);
            return new String(sorted);
        }

        private static String without(String letters, String removed) {
            List<String> left = new ArrayList<>(letters.chars().mapToObj(Character::toString).toList());
            removed.chars().mapToObj(Character::toString).forEach(left::remove);
            return left.stream().collect(Collectors.joining());
        }
    }
}
