// The Java programs of the benchmark. The arguments are `generated|hand-written` and `produce|consume|process`.
package bench.javaproduce;

import bench.JavaConsumeService;
import bench.JavaProcessService;
import bench.JavaProduceService;
import bench.events.bench.Order;
import bench.events.bench.Region;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.BinaryEncoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import topology.runtime.Connection;

public final class Main {
    private static final int WARM_UP = Integer.parseInt(System.getenv("WARM_UP"));
    private static final int RECORDS = Integer.parseInt(System.getenv("RECORDS"));
    private static final boolean CLIENT_DEFAULTS = Boolean.parseBoolean(System.getenv("CLIENT_DEFAULTS"));
    private static final String SERVERS = System.getenv("TOPOLOGY_BOOTSTRAP_SERVERS");
    private static final Instant NOW = Instant.ofEpochMilli(System.currentTimeMillis());
    private static final AtomicInteger HANDLED = new AtomicInteger();
    /** Records are added to the total in steps, so that the threads of a service do not contend for it. */
    private static final int STEP = Math.max(1, RECORDS / 10_000);
    /** The distance between the counts of two partitions, which keeps them in different cache lines. */
    private static final int PADDING = 32;

    private static final int[] UNCOUNTED = new int[8 * PADDING];
    /** Keeps the compiler from removing the deserialization. */
    static Object last;

    public static void main(String[] args) throws Exception {
        switch (String.join(" ", args)) {
            case "generated produce" -> JavaProduceService.run((producer, context) -> {
                for (int count : new int[] {WARM_UP, RECORDS}) {
                    for (int number = 0; number < count; number++) {
                        String key = "order-" + number;
                        producer.queueOrders(key, new Order(key, "c7", Region.EU, number % 9, 12.5, null, NOW));
                    }
                    producer.flush();
                    System.out.println("mark");
                }
                context.sleep(Duration.ofMinutes(10));
            });
            case "generated consume" -> JavaConsumeService.run(message -> count(message.partition(), message.value()));
            case "generated process" -> JavaProcessService.run((message, output) -> {
                Order order = message.value();
                Order total = order.toBuilder().amount(order.amount() * order.quantity()).build();
                output.sendTotals(message.key(), total);
                count(message.partition(), total);
            });
            case "hand-written produce" -> new HandWritten().produce();
            default -> new HandWritten().consume(args[1]);
        }
    }

    private static void count(int partition, Object order) {
        int slot = (partition + 1) * PADDING;
        if (++UNCOUNTED[slot] < STEP) {
            return;
        }
        UNCOUNTED[slot] = 0;
        int steps = HANDLED.incrementAndGet();
        if (steps == WARM_UP / STEP || steps == (WARM_UP + RECORDS) / STEP) {
            last = order;
            System.out.println("mark");
        }
    }

    /** A client with its default settings or those of a generated service, and nothing else of the runtime. */
    private static final class HandWritten {
        private final Connection connection = Connection.fromEnvironment();
        private final ByteArrayOutputStream buffer = new ByteArrayOutputStream();
        private final BinaryEncoder encoder = EncoderFactory.get().binaryEncoder(buffer, null);
        private final Schema schema;
        private final GenericDatumWriter<GenericRecord> writer;
        private final byte[] prefix;
        private volatile boolean isStopping;

        HandWritten() throws IOException {
            Logger.getLogger("").setLevel(Level.WARNING);
            String url = System.getenv("TOPOLOGY_SCHEMA_REGISTRY_URL") + "/subjects/orders-value/versions/latest";
            try (InputStream response = URI.create(url).toURL().openStream()) {
                JsonNode latest = new ObjectMapper().readTree(response);
                schema = new Schema.Parser().parse(latest.get("schema").asText());
                prefix = ByteBuffer.allocate(5).putInt(1, latest.get("id").asInt()).array();
            }
            writer = new GenericDatumWriter<>(schema);
        }

        void produce() throws IOException, InterruptedException {
            Object region = new GenericData.EnumSymbol(schema.getField("region").schema(), "EU");
            try (KafkaProducer<String, byte[]> producer = producer()) {
                for (int count : new int[] {WARM_UP, RECORDS}) {
                    for (int number = 0; number < count; number++) {
                        String key = "order-" + number;
                        GenericRecord order = new GenericData.Record(schema);
                        order.put(0, key);
                        order.put(1, "c7");
                        order.put(2, region);
                        order.put(3, number % 9);
                        order.put(4, 12.5);
                        order.put(6, NOW.toEpochMilli());
                        send(producer, "orders", key, order);
                    }
                    producer.flush();
                    System.out.println("mark");
                }
                Thread.sleep(600_000);
            }
        }

        void consume(String workload) throws IOException {
            stopOnSignal();
            boolean produces = workload.equals("process");
            String group = "bench-java-" + workload;
            Map<String, Object> required = Map.of(
                    "bootstrap.servers", SERVERS,
                    "group.id", group,
                    "enable.auto.commit", "false",
                    "auto.offset.reset", "earliest",
                    "isolation.level", "read_committed");
            Map<String, Object> properties = CLIENT_DEFAULTS ? required : connection.consumerProperties(group);
            GenericDatumReader<GenericRecord> reader = new GenericDatumReader<>(schema);
            BinaryDecoder decoder = null;
            try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new ByteArrayDeserializer());
                    KafkaProducer<String, byte[]> producer = producer()) {
                consumer.subscribe(List.of("orders"));
                long nextCommit = System.nanoTime();
                while (!isStopping) {
                    for (ConsumerRecord<String, byte[]> record : consumer.poll(Duration.ofMillis(100))) {
                        byte[] value = record.value();
                        if (!Arrays.equals(value, 0, 5, prefix, 0, 5)) {
                            throw new IOException("unknown schema id");
                        }
                        decoder = DecoderFactory.get().binaryDecoder(value, 5, value.length - 5, decoder);
                        GenericRecord order = reader.read(null, decoder);
                        if (produces) {
                            order.put(4, (Double) order.get(4) * (Integer) order.get(3));
                            send(producer, "totals", record.key(), order);
                        }
                        count(record.partition(), order);
                    }
                    if (System.nanoTime() > nextCommit) {
                        producer.flush();
                        consumer.commitAsync();
                        nextCommit = System.nanoTime() + 1_000_000_000;
                    }
                }
            }
        }

        private KafkaProducer<String, byte[]> producer() {
            Map<String, Object> properties =
                    CLIENT_DEFAULTS ? Map.of("bootstrap.servers", SERVERS) : connection.producerProperties();
            return new KafkaProducer<>(properties, new StringSerializer(), new ByteArraySerializer());
        }

        private void send(KafkaProducer<String, byte[]> producer, String topic, String key, GenericRecord order)
                throws IOException {
            buffer.reset();
            buffer.write(prefix);
            writer.write(order, encoder);
            encoder.flush();
            producer.send(new ProducerRecord<>(topic, key, buffer.toByteArray()), HandWritten::check);
        }

        private static void check(RecordMetadata metadata, Exception error) {
            if (error != null) {
                error.printStackTrace();
                Runtime.getRuntime().halt(1);
            }
        }

        /** Lets the consumer leave its group before the process exits. */
        private void stopOnSignal() {
            Thread main = Thread.currentThread();
            Runtime.getRuntime().addShutdownHook(new Thread(() -> {
                isStopping = true;
                try {
                    main.join();
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            }));
        }
    }
}
