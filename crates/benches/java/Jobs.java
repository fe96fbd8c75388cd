// The jobs of `streams/topology.yaml`, in Kafka Streams.
//
// Arguments: bootstrap servers, job, guarantee, application id, state directory, record count, output topic, input topics.
//
// Prints `running` once all state is restored, `first` once the first record is processed, `processed` after the given number of
// records, and `done` once their output is committed. It then waits for stdin, so that the driver can measure the process.
// With a record count of 0, it keeps processing until stdin has input or closes.

import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;

import org.apache.kafka.common.Metric;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.TimeWindows;

public class Jobs {
    public static void main(String[] args) throws Exception {
        Properties settings = new Properties();
        settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, args[0]);
        settings.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, args[2]);
        settings.put(StreamsConfig.APPLICATION_ID_CONFIG, args[3]);
        settings.put(StreamsConfig.STATE_DIR_CONFIG, args[4]);
        settings.put(StreamsConfig.NUM_STREAM_THREADS_CONFIG, Runtime.getRuntime().availableProcessors());
        settings.put(StreamsConfig.consumerPrefix("auto.offset.reset"), "earliest");
        // Kafka Streams does not leave its group on close, so the next run waits for this timeout.
        settings.put(StreamsConfig.consumerPrefix("session.timeout.ms"), 6000);
        long records = Long.parseLong(args[5]);
        KafkaStreams streams = new KafkaStreams(topology(args[1], args[6], Arrays.copyOfRange(args, 7, args.length)), settings);
        CountDownLatch running = new CountDownLatch(1);
        streams.setStateListener((now, before) -> {
            if (now == KafkaStreams.State.RUNNING) {
                running.countDown();
            }
        });
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
        running.await();
        System.out.println("running");
        List<Metric> counters = counters(streams);
        waitFor(counters, 1);
        System.out.println("first");
        if (records > 0) {
            waitFor(counters, records);
        } else {
            System.in.read();
        }
        System.out.println("processed");
        streams.close();
        System.out.println("done");
        System.in.read();
    }

    private static Topology topology(String job, String output, String... inputs) {
        StreamsBuilder builder = new StreamsBuilder();
        switch (job) {
            case "wordcount", "scale" -> builder.stream(inputs[0], Consumed.with(Serdes.ByteArray(), Serdes.String()))
                .flatMapValues(line -> Arrays.asList(line.split(" ")))
                .groupBy((key, word) -> word, Grouped.with(Serdes.String(), Serdes.String()))
                .count()
                .toStream()
                .to(output, Produced.with(Serdes.String(), Serdes.Long()));
            case "tumbling" -> builder.stream(inputs[0], Consumed.with(Serdes.String(), Serdes.Long()))
                .groupByKey(Grouped.with(Serdes.String(), Serdes.Long()))
                .windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMinutes(1)))
                .reduce(Long::sum)
                .toStream((window, sum) -> window.key())
                .to(output, Produced.with(Serdes.String(), Serdes.Long()));
            // The grace period must cover the backlog, or Kafka Streams drops the records that repartitioning has reordered.
            case "rekeyed" -> builder.stream(inputs[0], Consumed.with(Serdes.String(), Serdes.Long()))
                .groupBy((key, value) -> value.toString(), Grouped.with(Serdes.String(), Serdes.Long()))
                .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofMinutes(1), Duration.ofHours(1)))
                .reduce(Long::sum)
                .toStream((window, sum) -> window.key())
                .to(output, Produced.with(Serdes.String(), Serdes.Long()));
            case "join" -> {
                KStream<String, Long> orders = builder.stream(inputs[0], Consumed.with(Serdes.String(), Serdes.Long()));
                KTable<String, String> users = builder.table(inputs[1], Consumed.with(Serdes.String(), Serdes.String()));
                orders.join(users, (amount, user) -> user + "|" + amount).to(output, Produced.with(Serdes.String(), Serdes.String()));
            }
            case "filter", "relay", "relay-64" -> builder.stream(inputs[0], Consumed.with(Serdes.ByteArray(), Serdes.String()))
                .filter((key, value) -> value.charAt(10) % 2 == 0)
                .mapValues(value -> value.toUpperCase())
                .to(output, Produced.with(Serdes.ByteArray(), Serdes.String()));
            case "members" -> builder.table(inputs[0], Consumed.with(Serdes.String(), Serdes.Long()), Materialized.as("members"));
            default -> throw new IllegalArgumentException(job);
        }
        return builder.build();
    }

    /** The counters of processed records, one for each thread. */
    private static List<Metric> counters(KafkaStreams streams) {
        return streams.metrics().values().stream()
            .filter(metric -> metric.metricName().group().equals("stream-thread-metrics"))
            .filter(metric -> metric.metricName().name().equals("process-total"))
            .<Metric>map(metric -> metric)
            .toList();
    }

    private static void waitFor(List<Metric> counters, long records) throws InterruptedException {
        while (counters.stream().mapToDouble(metric -> (double) metric.metricValue()).sum() < records) {
            Thread.sleep(5);
        }
    }
}
