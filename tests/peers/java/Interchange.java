// The other side of a system that is half in Java: `servers, write` writes the topic `rates`, whose rows our processor puts beside
// its records, and `servers, join, state folder` puts these rows beside the records that our processor writes to `counts`.
//
// Both find each other only if all have chosen partitions by the same rule. The results are in `joined`.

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
    public static void main(String[] words) throws Exception {
        if (words[1].equals("write")) {
            write(words[0]);
        } else {
            join(words[0], words[2]);
        }
    }

    /** A rate for each of 40 customers, from before all orders. */
    private static void write(String servers) {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers);
        try (KafkaProducer<String, Long> producer = new KafkaProducer<>(settings, new StringSerializer(), new LongSerializer())) {
            for (long number = 0; number < 40; number++) {
                producer.send(new ProducerRecord<>("rates", null, 1L, "customer-" + number, number));
            }
        }
    }

    /** Takes from each count the rate of its customer. */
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
            // Whatever is written means nothing; the end of it means stop.
        }
        streams.close(Duration.ofSeconds(20));
    }
}
