// The topics that a service writes, with their codecs and counters.

package topology.runtime;

import java.util.ArrayList;
import java.util.Collection;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

final class Outputs {
    private record Typed<K, V>(TopicBinding<K, V> binding, Outgoing.Destination destination) {}

    private final Map<Topic<?, ?>, Typed<?, ?>> typed = new IdentityHashMap<>();
    private final Map<String, Outgoing.Destination> destinations = new LinkedHashMap<>();
    private final List<Topic<?, ?>> declared = new ArrayList<>();
    private final Metrics metrics;
    private final Connection.Namespace namespace;

    Outputs(List<Topic<?, ?>> topics, Connection.Namespace namespace, Registry registry, Metrics metrics) {
        this.metrics = metrics;
        this.namespace = namespace;
        for (Topic<?, ?> topic : topics) {
            TopicBinding<?, ?> binding = new TopicBinding<>(topic, namespace, registry);
            typed.put(topic, new Typed<>(binding, add(topic, topic.maxMessageBytes)));
        }
    }

    Outgoing.Destination add(Topic<?, ?> topic, int maxMessageBytes) {
        declared.add(topic);
        return add(namespace.topic(topic.name()), maxMessageBytes, topic.writing.isCrc32());
    }

    Outgoing.Destination add(String name, int maxMessageBytes) {
        return add(name, maxMessageBytes, false);
    }

    private Outgoing.Destination add(String name, int maxMessageBytes, boolean isCrc32) {
        // A handler may also write the topic of its dead letters.
        Outgoing.Destination known = destinations.get(name);
        Outstanding outstanding =
                known != null ? known.outstanding() : new Outstanding(name, isCrc32, metrics.produced(name));
        Outgoing.Destination destination = new Outgoing.Destination(name, maxMessageBytes, outstanding);
        destinations.put(name, destination);
        return destination;
    }

    Set<String> names() {
        return destinations.keySet();
    }

    Collection<Outgoing.Destination> destinations() {
        return destinations.values();
    }

    List<Integer> limits() {
        return destinations.values().stream()
                .map(Outgoing.Destination::maxMessageBytes)
                .toList();
    }

    /** A new map with the partitioner and the codec of the declared topics. */
    Map<String, Object> producerProperties() {
        return ClientProperties.writing(declared, namespace);
    }

    void lookUp(Waiter waiter) {
        typed.values().forEach(output -> output.binding().lookUp(waiter, true));
    }

    <K, V> Outgoing encode(Topic<K, V> topic, @Nullable K key, @Nullable V value) {
        Typed<K, V> output = find(topic);
        return output.binding().encode(output.destination(), key, value);
    }

    /** Encodes a record that is sent after {@code lookUp}. */
    <K, V> Outgoing encodeUnframed(Topic<K, V> topic, @Nullable K key, @Nullable V value) {
        Typed<K, V> output = find(topic);
        return output.binding().encodeUnframed(output.destination(), key, value);
    }

    private <K, V> Typed<K, V> find(Topic<K, V> topic) {
        // The binding was created from this very topic.
        @SuppressWarnings("unchecked")
        Typed<K, V> output = (Typed<K, V>) typed.get(topic);
        if (output == null) {
            throw new IllegalArgumentException("topic `" + topic + "` is not declared as an output of this service");
        }
        return output;
    }
}
