// Runs a consumer's handlers with the codecs, retries and error policy of the service, on the calling thread.

package topology.runtime;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.jspecify.annotations.Nullable;

/**
 * A consumer without a cluster, for tests. A backoff takes no time.
 *
 * <pre>{@code
 * Harness harness = FraudService.harness(new Main());
 * assertEquals(Outcome.DONE, harness.send(Topics.PAYMENTS, "p-1", payment));
 * assertEquals(verdict, harness.written(Topics.VERDICTS).get(0).value());
 * }</pre>
 */
public final class Harness {
    /**
     * A record in the dead-letter queue.
     *
     * @param original the record that failed
     * @param kind the header {@code topology-kind}, such as {@code failed}, {@code rejected} or {@code poison}
     */
    public record DeadLetter(ConsumerRecord<byte[], byte[]> original, int attempts, String kind, String error) {}

    private record Postponed(Duration due, ConsumerRecord<byte[], byte[]> record) {}

    private final Written written = new Written();
    private final Pipeline pipeline;
    private final List<Postponed> postponed = new ArrayList<>();
    private Duration now = Duration.ZERO;

    private final RecordProcessor.Host host = new RecordProcessor.Host() {
        @Override
        public void write(List<Outgoing> records) {
            records.forEach(record -> written.append(record.toRecord()));
        }

        @Override
        public boolean isCancelled() {
            return false;
        }

        @Override
        public void pause(Duration time) {}

        @Override
        public Readiness.Stall stall() {
            return pipeline.context.readiness.stall();
        }
    };

    Harness(ConsumerService service) {
        Context context = new Context(service.topology, service.name, "0");
        pipeline = new Pipeline(service, context, Connection.Namespace.NONE, written.registry);
        pipeline.lookUp();
    }

    /**
     * Passes a record to the service. A batch handler receives it as a list of one message.
     *
     * @throws ServiceException if the service would stop at this record
     */
    public <K, V> Outcome send(Topic<K, V> topic, @Nullable K key, @Nullable V value) {
        return send(topic, key, value, unused -> {});
    }

    /** Passes a record with headers, a timestamp or a partition. */
    public <K, V> Outcome send(Topic<K, V> topic, @Nullable K key, @Nullable V value, Consumer<Outgoing> options) {
        Outputs source = new Outputs(List.of(input(topic)), Connection.Namespace.NONE, written.registry, new Metrics());
        Outgoing record = source.encode(topic, key, value);
        options.accept(record);
        return process(written.stamp(record.toRecord()));
    }

    /** Passes a record that is already encoded, such as a poison record. */
    public Outcome sendBytes(Topic<?, ?> topic, byte @Nullable [] key, byte @Nullable [] value) {
        return process(written.stamp(new ProducerRecord<>(input(topic).name(), key, value)));
    }

    /** Advances the clock of the retry topics, and returns the outcomes of the records that become due. */
    public List<Outcome> advance(Duration time) {
        Duration end = now.plus(time);
        List<Outcome> outcomes = new ArrayList<>();
        while (!postponed.isEmpty() && postponed.get(0).due().compareTo(end) <= 0) {
            Postponed first = postponed.remove(0);
            now = first.due();
            outcomes.add(process(first.record()));
        }
        now = end;
        return outcomes;
    }

    /** The records that the handlers have written to a topic since the last call. */
    public <K, V> List<Message<K, V>> written(Topic<K, V> topic) {
        return written.take(topic);
    }

    /** The records that were dead-lettered since the last call. */
    public List<DeadLetter> deadLetters() {
        String topic = pipeline.service.deadLetters;
        return topic == null
                ? List.of()
                : written.take(topic).stream()
                        .map(FailureHeaders::restore)
                        .map(it -> new DeadLetter(
                                it.original(),
                                it.tries(),
                                it.values().get(FailureHeaders.KIND),
                                it.values().get(FailureHeaders.ERROR)))
                        .toList();
    }

    private <K, V> Topic<K, V> input(Topic<K, V> topic) {
        if (!pipeline.inputs.containsKey(topic.name())) {
            throw new IllegalArgumentException("the service does not read topic `" + topic + "`");
        }
        return topic;
    }

    private Outcome process(ConsumerRecord<byte[], byte[]> record) {
        try (RecordProcessor processor = new RecordProcessor(pipeline, pipeline.inputs.get(record.topic()), host)) {
            Outcome outcome = processor.process(record, System.nanoTime());
            pipeline.service.retryTopics.forEach((topic, delay) ->
                    written.take(topic).forEach(it -> postponed.add(new Postponed(now.plus(delay), it))));
            postponed.sort(Comparator.comparing(Postponed::due));
            return outcome;
        }
    }
}
