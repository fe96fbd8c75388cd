// An application on Spring Kafka with its defaults and its JSON serializers. Its role is `produce`, `relay` or `consume`.

package acme;

import java.util.Map;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.listener.MessageListener;
import org.springframework.kafka.support.serializer.JsonDeserializer;
import org.springframework.kafka.support.serializer.JsonSerializer;

public final class SpringApplication {
    private static final String SERVERS = System.getenv("TOPOLOGY_BOOTSTRAP_SERVERS");

    public record Order(long id, String note) {}

    public record Invoice(long id, String note) {}

    public static void main(String[] arguments) throws InterruptedException {
        KafkaTemplate<String, Object> template = new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(
                Map.of("bootstrap.servers", SERVERS), new StringSerializer(), new JsonSerializer<>()));
        switch (arguments[0]) {
            case "produce" -> {
                for (long id = 1; ; id++) {
                    template.send("orders", "key-" + id % 40, new Order(id, "n".repeat(500))).join();
                    System.out.println("sent " + id);
                    Thread.sleep(20);
                }
            }
            case "relay" -> listen("orders", "billing", new JsonDeserializer<>(Order.class), record -> {
                Order order = record.value();
                template.send("invoices", record.key(), new Invoice(order.id(), order.note())).join();
            });
            // Only the header `__TypeId__` tells this deserializer the class.
            default -> listen("invoices", "ledger", new JsonDeserializer<>().trustedPackages("acme"), record -> {
                long id = ((Invoice) record.value()).id();
                System.out.println("read " + id + " " + record.key() + " " + record.partition());
            });
        }
    }

    private static <V> void listen(String topic, String group, JsonDeserializer<V> values, MessageListener<String, V> listener) {
        Map<String, Object> settings =
                Map.of("bootstrap.servers", SERVERS, "group.id", group, "auto.offset.reset", "earliest");
        ContainerProperties properties = new ContainerProperties(topic);
        properties.setMessageListener(listener);
        KafkaMessageListenerContainer<String, V> container = new KafkaMessageListenerContainer<>(
                new DefaultKafkaConsumerFactory<>(settings, new StringDeserializer(), values), properties);
        container.start();
        Runtime.getRuntime().addShutdownHook(new Thread(container::stop));
    }
}
