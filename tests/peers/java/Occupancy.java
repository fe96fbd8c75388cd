// A Kafka Streams application with each kind of internal topic. Arguments: `SERVERS STATE_DIR`.
//
// It joins `bookings` to `rooms` by a foreign key, and writes the number of bookings of each wing to `wings`.

import java.util.Properties;

import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.KTable;

public class Occupancy {
    public static void main(String[] arguments) {
        Properties settings = new Properties();
        settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, arguments[0]);
        settings.put(StreamsConfig.APPLICATION_ID_CONFIG, "occupancy");
        settings.put(StreamsConfig.STATE_DIR_CONFIG, arguments[1]);
        settings.put(StreamsConfig.COMMIT_INTERVAL_MS_CONFIG, 100);
        settings.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        settings.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);

        StreamsBuilder builder = new StreamsBuilder();
        KTable<String, String> bookings = builder.table("bookings");
        KTable<String, String> rooms = builder.table("rooms");
        bookings.join(rooms, room -> room, (String room, String wing) -> wing)
            .groupBy((booking, wing) -> KeyValue.pair(wing, booking))
            .count()
            .toStream()
            .mapValues(count -> count.toString())
            .to("wings");
        new KafkaStreams(builder.build(), settings).start();
    }
}
