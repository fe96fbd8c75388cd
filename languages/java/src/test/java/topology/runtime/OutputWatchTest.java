// Tests which unacknowledged records make a service unready, and which fail it, with a simulated clock.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.producer.MockProducer;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.utils.Utils;
import org.junit.jupiter.api.Test;
import topology.runtime.codec.Utf8;

class OutputWatchTest {
    private static final Node LEADER = new Node(1, "broker", 1);

    private final Context context = new Context("shop", "web", "0");
    private final Outputs outputs = new Outputs(List.of(), Connection.Namespace.NONE, null, context.metrics);
    private final Outstanding out = outputs.add("out", 1000).outstanding();
    private final ClusterWatch.View cluster = new ClusterWatch.View();
    private Node clientsLeader = LEADER;
    private OutputWatch watch = watch(0, 1);
    private long now;

    private OutputWatch watch(int lingerMillis, int inFlight) {
        MockProducer<byte[], byte[]> producer = new MockProducer<>() {
            @Override
            public List<PartitionInfo> partitionsFor(String topic) {
                return List.of(new PartitionInfo(topic, 0, clientsLeader, null, null));
            }
        };
        context.markStarted();
        cluster.isCurrent = true;
        setLeader(LEADER);
        Map<String, Object> properties = Map.of("linger.ms", lingerMillis, ClientProperties.IN_FLIGHT, inFlight);
        OutputWatch started = new OutputWatch(context, outputs, cluster, () -> producer, properties);
        started.update(now);
        return started;
    }

    private void setLeader(Node leader) {
        List<TopicPartitionInfo> partitions = IntStream.range(0, 6)
                .mapToObj(number -> new TopicPartitionInfo(number, leader, List.of(), List.of()))
                .toList();
        cluster.partitions.put("out", partitions);
    }

    private Outstanding.Counter send(Integer partition, String key) {
        Outstanding.Counter counter = out.counterOf(partition, key == null ? null : Utf8.encode(key));
        counter.begin();
        return counter;
    }

    /** Advances the clock, runs something each second, and returns the reasons. */
    private String pass(int seconds, Runnable each) {
        for (int second = 0; second < seconds; second++) {
            each.run();
            now += TimeUnit.SECONDS.toNanos(1);
            watch.update(now);
        }
        return String.join("; ", context.reasons());
    }

    private String pass(int seconds) {
        return pass(seconds, () -> {});
    }

    @Test
    void keysHaveTheHashOfTheClient() {
        for (int length = 0; length < 20; length++) {
            byte[] key = new byte[length];
            new Random(length).nextBytes(key);
            assertEquals(Utils.toPositive(Utils.murmur2(key)), Outstanding.hash(key));
        }
    }

    @Test
    void oneRecordIsNoticedWhileOtherPartitionsProgress() {
        Outstanding.Counter stuck = send(null, "foobar");
        assertEquals("", pass(15, () -> send(1, null).end(null)));
        assertTrue(pass(1).startsWith("records for out[0] have not been acknowledged for 15 s: the leader refuses"));
        setLeader(null);
        assertTrue(pass(600).endsWith("the partition has no leader"));
        stuck.end(null);
        assertEquals("", pass(1));
    }

    @Test
    void laterRecordsWithoutAKeyDoNotHideAnEarlierOne() {
        send(null, null);
        assertTrue(pass(600, () -> send(null, null).end(null)).startsWith("records for out have not been"));
    }

    @Test
    void slowAcknowledgementsAreProgressAndTimeoutsAreNot() {
        var backlog = Stream.generate(() -> send(0, null)).limit(100).toList().iterator();
        assertEquals("", pass(40, () -> backlog.next().end(null)));
        assertTrue(pass(40, () -> backlog.next().end(new TimeoutException())).startsWith("records for out[0]"));
    }

    @Test
    void theLingerIsAddedToTheLimit() {
        watch = watch(30_000, 1);
        send(0, null);
        assertEquals("", pass(45));
        assertTrue(pass(1).contains("for 45 s"));
    }

    @Test
    void aClientThatIgnoresTheLeaderFailsTheServiceButAnOutageDoesNot() {
        clientsLeader = null;
        cluster.isCurrent = false;
        send(0, null);
        assertTrue(pass(600).contains("the leader cannot be reached"));
        cluster.isCurrent = true;
        pass(45);
        assertNull(context.error());
        assertTrue(pass(1).matches("(?s)failed: records for out\\[0].*ignores the current leader.*"));
    }

    @Test
    void anOvertakenRecordFailsTheService() {
        watch = watch(0, 5);
        send(0, null);
        pass(600);
        assertNull(context.error());
        assertTrue(pass(1, () -> send(0, null).end(null)).matches("(?s)failed: .*later records have overtaken.*"));
    }
}
