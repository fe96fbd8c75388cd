// Shortens `fetch.max.wait.ms` while backpressure pauses and resumes partitions.
//
// The client has one fetch in flight for each broker, so a resumed partition waits for the fetch of the idle ones. A
// short wait at all times would make an idle consumer send ten times as many requests. The client has no call that
// changes the wait, so its field is set by reflection. If that fails, only the throughput under backpressure suffers.

package topology.runtime;

import java.lang.reflect.Field;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.slf4j.LoggerFactory;

final class FetchWait {
    /** The client's default. */
    static final int IDLE_MILLIS = 500;

    static final int SHORT_MILLIS = 50;
    /** How long the wait stays short after a partition was paused or resumed. */
    private static final long SHORT_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** The fields that lead to the settings of the fetches, with each group protocol. */
    private static final List<String> CLASSIC = List.of("delegate", "fetcher", "fetchConfig");

    private static final List<String> CONSUMER = List.of(
            "delegate",
            "applicationEventHandler",
            "networkThread",
            "requestManagers",
            "fetchRequestManager",
            "fetchConfig");

    private final Consumer<?, ?> consumer;
    private final List<String> path;
    private boolean isFixed;
    private boolean isShort;
    private long shortUntil;

    FetchWait(Consumer<?, ?> consumer, ClientProperties properties) {
        this.consumer = consumer;
        path = properties.usesConsumerProtocol() ? CONSUMER : CLASSIC;
        isFixed = properties.isOverridden(ClientProperties.FETCH_WAIT) || !(consumer instanceof KafkaConsumer);
    }

    /** Notes that a partition is paused or resumed. */
    void shorten(long now) {
        shortUntil = now + SHORT_NANOS;
        if (!isShort) {
            isShort = true;
            set(SHORT_MILLIS);
        }
    }

    /** Restores the long wait once the backpressure has ended. */
    void update(long now) {
        if (isShort && now - shortUntil >= 0) {
            isShort = false;
            set(IDLE_MILLIS);
        }
    }

    private void set(int millis) {
        if (isFixed) {
            return;
        }
        try {
            Object settings = settings();
            field(settings, "maxWaitMs").setInt(settings, millis);
        } catch (ReflectiveOperationException | RuntimeException e) {
            isFixed = true;
            LoggerFactory.getLogger(FetchWait.class)
                    .warn(
                            "cannot shorten the wait of fetches with this Kafka client or JVM, so a backlog may be "
                                    + "read more slowly; set TOPOLOGY_KAFKA_FETCH_MAX_WAIT_MS=50: {}",
                            e.toString());
        }
    }

    /** The wait of the client's next fetch. */
    int millis() throws ReflectiveOperationException {
        Object settings = settings();
        return field(settings, "maxWaitMs").getInt(settings);
    }

    private Object settings() throws ReflectiveOperationException {
        Object object = consumer;
        for (String name : path) {
            object = field(object, name).get(object);
        }
        return object;
    }

    private static Field field(Object object, String name) throws NoSuchFieldException {
        for (Class<?> type = object.getClass(); type != null; type = type.getSuperclass()) {
            for (Field field : type.getDeclaredFields()) {
                if (field.getName().equals(name)) {
                    field.setAccessible(true);
                    return field;
                }
            }
        }
        throw new NoSuchFieldException(object.getClass().getName() + "." + name);
    }
}
