// Fails if the Kafka client no longer has the fields that `FetchWait` sets.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.junit.jupiter.api.Test;

class FetchWaitTest {
    /** The wait at the start, after a pause, a second later and a minute later. */
    private static List<Integer> waits(String variable, String value) throws Exception {
        // The server never answers.
        try (var server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            String servers = "localhost:" + server.getLocalPort();
            Connection connection = Connection.of(Map.of("TOPOLOGY_BOOTSTRAP_SERVERS", servers, variable, value));
            var bytes = new ByteArrayDeserializer();
            try (var consumer = new KafkaConsumer<>(connection.consumerProperties("g"), bytes, bytes)) {
                FetchWait wait = new FetchWait(consumer, connection.clients);
                // The client's background thread creates the fields, before a service has any partition.
                Threads.await(() -> isReadable(wait), Duration.ofSeconds(30));
                int idle = wait.millis();
                wait.shorten(0);
                int paused = wait.millis();
                wait.update(Duration.ofSeconds(1).toNanos());
                int recent = wait.millis();
                wait.update(Duration.ofMinutes(1).toNanos());
                return List.of(idle, paused, recent, wait.millis());
            }
        }
    }

    private static boolean isReadable(FetchWait wait) {
        try {
            return wait.millis() > 0;
        } catch (ReflectiveOperationException | NullPointerException e) {
            return false;
        }
    }

    @Test
    void theWaitIsShortOnlyAfterAPause() throws Exception {
        for (String protocol : List.of("classic", "consumer")) {
            assertEquals(List.of(500, 50, 50, 500), waits("TOPOLOGY_KAFKA_GROUP_PROTOCOL", protocol), protocol);
        }
    }

    @Test
    void aVariableWithTheNameOfEitherClientFixesTheWait() throws Exception {
        for (String variable : List.of("TOPOLOGY_KAFKA_FETCH_MAX_WAIT_MS", "TOPOLOGY_KAFKA_FETCH_WAIT_MAX_MS")) {
            assertEquals(List.of(700, 700, 700, 700), waits(variable, "700"), variable);
        }
    }
}
