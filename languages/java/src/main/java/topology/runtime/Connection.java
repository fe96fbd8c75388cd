// The configuration of a service, which comes only from variables. It opens no connection by itself.

package topology.runtime;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The cluster and the registry of an environment, with their logins. It is thread-safe.
 *
 * <pre>{@code
 * Connection kafka = Connection.fromEnvironment();
 * TopicBinding<String, Order> orders = kafka.bind(Topics.ORDERS);
 * var producer = new KafkaProducer<>(kafka.producerProperties(), orders.keySerializer(), orders.valueSerializer());
 * producer.send(orders.record("o-1", order));
 * }</pre>
 */
public final class Connection {
    /** The variables of processors, which `up` and the exports set for every service. */
    private static final List<String> WITHOUT_EFFECT = List.of(
            "STATE_DIR",
            "STATE_FOLDER",
            "STATE_MEMORY",
            "HTTP_STATE",
            "HTTP_TOKEN",
            "MAX_PRODUCER_DELAY",
            "WRITE_FORMAT");

    final Namespace namespace;
    final ClientProperties clients;
    final Registry registry;
    final Logging logging;
    final String instance;
    /** Null if the variable is not set. */
    final @Nullable String httpListen;

    final @Nullable Duration stuckAfter;
    final boolean stopsAtGap;

    /** Turns the names and the key versions of the manifest into those on the cluster. */
    record Namespace(String prefix, List<String> unprefixed, Map<String, Integer> keyVersions) {
        static final Namespace NONE = new Namespace("", List.of(), Map.of());

        String prefixOf(String topic) {
            return unprefixed.contains(topic) ? "" : prefix;
        }

        String topic(String declared) {
            return prefixOf(declared) + declared;
        }
    }

    private Connection(Variables variables) {
        String prefix = variables.take("TOPOLOGY_KAFKA_PREFIX", "");
        if (!prefix.matches("[\\w.-]*")) {
            variables.problem(
                    "TOPOLOGY_KAFKA_PREFIX", "expected letters, digits, `.`, `_` and `-`, found `" + prefix + "`");
        }
        if (variables.peek("TOPOLOGY_PREFIX") != null) {
            variables.problem("TOPOLOGY_PREFIX", "unknown variable; did you mean `TOPOLOGY_KAFKA_PREFIX`?");
        }
        namespace = new Namespace(
                prefix,
                List.of(variables.take("TOPOLOGY_UNPREFIXED_TOPICS", "").strip().split(" *, *")),
                keyVersions(variables));
        clients = new ClientProperties(variables);
        registry = new RegistryClient(variables);
        logging = new Logging(variables);
        instance = variables.take("TOPOLOGY_INSTANCE", "0");
        httpListen = variables.take("TOPOLOGY_HTTP_LISTEN");
        if (httpListen != null && !httpListen.matches(".+:\\d{1,5}")) {
            variables.problem("TOPOLOGY_HTTP_LISTEN", "expected host:port, found `" + httpListen + "`");
        }
        String stuck = variables.take("TOPOLOGY_STUCK_AFTER", "1m");
        stuckAfter = Variables.duration(stuck);
        if (stuckAfter == null ? !stuck.equals("off") : stuckAfter.isZero()) {
            variables.problem("TOPOLOGY_STUCK_AFTER", "expected a duration such as 90s, or off, found `" + stuck + "`");
        }
        stopsAtGap = variables.oneOf("TOPOLOGY_ON_GAP", "warn", "stop").equals("stop");
        WITHOUT_EFFECT.forEach(name -> variables.take("TOPOLOGY_" + name));
    }

    private static Map<String, Integer> keyVersions(Variables variables) {
        String name = "TOPOLOGY_KEY_VERSIONS";
        Map<String, Integer> versions = new HashMap<>();
        variables.pairs(name).forEach((topic, version) -> {
            if (version.matches("[1-9]\\d{0,8}")) {
                versions.put(topic, Integer.valueOf(version));
            } else {
                variables.problem(name, "expected a version for topic `" + topic + "`, found `" + version + "`");
            }
        });
        return versions;
    }

    /**
     * Reads the {@code TOPOLOGY_*} variables of this process.
     *
     * @throws ServiceException with all their problems
     */
    public static Connection fromEnvironment() {
        return of(System.getenv());
    }

    /**
     * Reads the same variables from a map, such as the configuration of an application.
     *
     * @throws ServiceException with all their problems
     */
    public static Connection of(Map<String, String> variables) {
        return read(new Variables(variables));
    }

    static Connection read(Variables variables) {
        Connection connection = new Connection(variables);
        variables.reportMisspelt();
        variables.check();
        return connection;
    }

    /** A topic on this cluster. Reuse the result, because it caches schema ids. */
    public <K, V> TopicBinding<K, V> bind(Topic<K, V> topic) {
        return new TopicBinding<>(topic, namespace, registry);
    }

    /**
     * A new map with the properties of an idempotent producer, which has the size limits, the partitioners and the
     * compression of these topics.
     */
    public Map<String, Object> producerProperties(Topic<?, ?>... topics) {
        List<Integer> limits =
                Stream.of(topics).map(topic -> topic.maxMessageBytes).toList();
        return clients.producer(limits, 1, ClientProperties.writing(List.of(topics), namespace));
    }

    /**
     * A new map with the properties of a consumer that reads only committed records. It does not commit automatically,
     * so commit after processing.
     *
     * @param group the name of the group without the prefix of the environment
     */
    public Map<String, Object> consumerProperties(String group) {
        return clients.consumer(namespace.prefix() + group, instance, ClientProperties.DEFAULT_ASSIGNOR, Map.of());
    }

    /** A new map with the properties of an admin client. */
    public Map<String, Object> adminProperties() {
        return clients.admin(Map.of());
    }
}
