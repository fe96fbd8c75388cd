// A consumer's declaration, resolved for one cluster. All threads of the service share it.

package topology.runtime;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.jspecify.annotations.Nullable;

final class Pipeline {
    /** The room for the failure headers in retry and dead-letter topics. */
    private static final int HEADER_BYTES = 64 << 10;

    /** A source topic with its codecs and its handler. */
    record Route<K, V>(
            TopicBinding<K, V> binding,
            ConsumerService.Subscription<K, V> subscription,
            @Nullable TypeFilter filter) {
        boolean ignores(ConsumerRecord<byte[], byte[]> record, Waiter waiter, long arrived) {
            return filter != null && filter.ignores(record, waiter, arrived);
        }
    }

    /**
     * A topic that the service reads. A retry topic has no route, and its records wait for the delay. {@code next} is
     * the retry topic for its records that fail.
     */
    record Input(
            String name,
            @Nullable Route<?, ?> route,
            Duration delay,
            Outgoing.@Nullable Destination next,
            Metrics.Consumed metrics) {}

    final ConsumerService service;
    final Context context;
    final Outputs outputs;
    final Map<String, Input> inputs = new LinkedHashMap<>();
    final Outgoing.@Nullable Destination deadLetters;
    final int maxRecordBytes;
    final CircuitBreaker breaker;
    /** Limits the calls of handlers to {@code concurrency}. */
    final @Nullable Semaphore permits;
    /** The processors that have work, so that stuck handlers can be found. */
    final Set<RecordProcessor> active = ConcurrentHashMap.newKeySet();

    Pipeline(ConsumerService service, Context context, Connection.Namespace namespace, Registry registry) {
        this.service = service;
        this.context = context;
        outputs = new Outputs(service.outputs, namespace, registry, context.metrics);
        int limit = HEADER_BYTES
                + service.subscriptions.stream()
                        .map(it -> it.topic().maxMessageBytes)
                        .reduce(Topic.DEFAULT_MAX_MESSAGE_BYTES, Math::max);
        if (service.declaredDeadLetters != null) {
            deadLetters = outputs.add(service.declaredDeadLetters, limit);
        } else {
            deadLetters = service.deadLetters == null ? null : outputs.add(namespace.topic(service.deadLetters), limit);
        }
        Outgoing.Destination next = null;
        List<String> retryTopics = new ArrayList<>(service.retryTopics.keySet());
        Collections.reverse(retryTopics);
        for (String declared : retryTopics) {
            Duration delay = service.retryTopics.get(declared);
            addInput(namespace.topic(declared), null, delay, next);
            Outgoing.Destination destination = outputs.add(namespace.topic(declared), limit);
            next = delay.isZero() ? next : destination;
        }
        for (ConsumerService.Subscription<?, ?> subscription : service.subscriptions) {
            Route<?, ?> route = route(subscription, namespace, registry);
            addInput(route.binding().name(), route, Duration.ZERO, next);
        }
        maxRecordBytes = outputs.limits().stream().reduce(0, Math::max);
        breaker = new CircuitBreaker(service.onError.maxBackoff());
        permits = service.concurrency > 0 ? new Semaphore(service.concurrency, true) : null;
    }

    private void addInput(
            String name, @Nullable Route<?, ?> route, Duration delay, Outgoing.@Nullable Destination next) {
        inputs.put(name, new Input(name, route, delay, next, context.metrics.consumed(name)));
    }

    private <K, V> Route<K, V> route(
            ConsumerService.Subscription<K, V> subscription, Connection.Namespace namespace, Registry registry) {
        TopicBinding<K, V> binding = new TopicBinding<>(subscription.topic(), namespace, registry);
        TypeFilter filter = service.typeFilters.containsKey(binding.topic)
                ? new TypeFilter(binding, service.typeFilters.get(binding.topic))
                : null;
        return new Route<>(binding, subscription, filter);
    }

    /** Looks up all schema ids, and waits while the registry is down. */
    void lookUp() {
        outputs.lookUp(context.waiter());
        inputs.values().stream()
                .map(Input::route)
                .filter(Objects::nonNull)
                .forEach(route -> route.binding().lookUp(context.waiter(), false));
    }
}
