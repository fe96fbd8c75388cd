// Producers that batch. The arguments are the bootstrap servers, and the `linger.ms` of each producer.
//
// An input line is a record: `PRODUCER TOPIC PARTITION TIMESTAMP KEY VALUE`, with the index of its producer and the value in hexadecimal.
// After an empty line, the program prints an empty line once all records are acknowledged. It exits if a record fails.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;

import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class LingeringProducers {
    public static void main(String[] arguments) throws Exception {
        List<KafkaProducer<String, byte[]>> producers = new ArrayList<>();
        for (String linger : List.of(arguments).subList(1, arguments.length)) {
            Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "linger.ms", linger);
            producers.add(new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer()));
        }
        List<Future<?>> pending = new ArrayList<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            if (line.isEmpty()) {
                // `flush` would send the batches early.
                for (Future<?> acknowledgement : pending) {
                    acknowledgement.get();
                }
                pending.clear();
                System.out.println();
                continue;
            }
            String[] fields = line.split(" ");
            byte[] value = HexFormat.of().parseHex(fields[5]);
            var record = new ProducerRecord<>(fields[1], Integer.valueOf(fields[2]), Long.valueOf(fields[3]), fields[4], value);
            pending.add(producers.get(Integer.parseInt(fields[0])).send(record));
        }
    }
}
