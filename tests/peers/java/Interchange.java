// The Java half of a system whose other half is our processor.
//
// - `SERVERS write` produces the table `rates`, which our processor joins with its records.
// - `SERVERS join STATE_DIR` joins `rates` with our processor's output `counts`, and writes the results to `joined`.
//
// Both joins find their rows only if all producers use the same partitioner.

import java.time.Duration;
import java.util.Map;
import java.util.Properties;

import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.LongSerializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;

public class Interchange {
    public static void main(String[] arguments) throws Exception {
        if (arguments[1].equals("write")) {
            write(arguments[0]);
        } else {
            join(arguments[0], arguments[2]);
        }
    }

    /** Writes a rate for each of 40 customers, with a timestamp before all orders. */
    private static void write(String servers) {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers);
        try (KafkaProducer<String, Long> producer = new KafkaProducer<>(settings, new StringSerializer(), new LongSerializer())) {
            for (long number = 0; number < 40; number++) {
                producer.send(new ProducerRecord<>("rates", null, 1L, "customer-" + number, number));
            }
        }
    }

    /** Subtracts the customer's rate from each count. */
    private static void join(String servers, String folder) throws Exception {
        Properties settings = new Properties();
        settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, servers);
        settings.put(StreamsConfig.APPLICATION_ID_CONFIG, "interchange");
        settings.put(StreamsConfig.STATE_DIR_CONFIG, folder);
        settings.put(StreamsConfig.consumerPrefix("auto.offset.reset"), "earliest");
        settings.put(StreamsConfig.consumerPrefix("isolation.level"), "read_committed");
        StreamsBuilder builder = new StreamsBuilder();
        var rates = builder.table("rates", Consumed.with(Serdes.String(), Serdes.Long()));
        builder.stream("counts", Consumed.with(Serdes.String(), Serdes.Long()))
            .join(rates, (count, rate) -> count - rate)
            .to("joined", Produced.with(Serdes.String(), Serdes.Long()));
        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
        while (System.in.read() >= 0) {
            // Ignore the input, and stop when it is closed.
        }
        streams.close(Duration.ofSeconds(20));
    }
}
