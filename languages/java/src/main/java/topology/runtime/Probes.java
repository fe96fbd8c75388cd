// Answers `/health`, `/ready` and `/metrics` for the whole process.

package topology.runtime;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import topology.runtime.codec.JsonWriter;

/** The probes of all services of this process that have been started and not closed. It is thread-safe. */
public final class Probes {
    private static final List<RunningService> OPEN = new CopyOnWriteArrayList<>();
    private static final Readiness APPLICATION = new Readiness();

    /** The answer to an HTTP request. */
    public record Response(int status, String contentType, String body) {}

    /** A reason of the application's own for which the process is not ready. */
    public static final class Hold implements AutoCloseable {
        private final Readiness.Stall stall = APPLICATION.stall();

        private Hold() {}

        /** Ends the reason. */
        public void release() {
            stall.close();
        }

        /** Ends the reason, and no longer keeps the probe server open. */
        @Override
        public void close() {
            release();
            HttpPort.leave(this);
        }
    }

    private Probes() {}

    /** Answers a path whose last segment is {@code health}, {@code ready} or {@code metrics}; any other with 404. */
    public static Response respond(String path) {
        Map<String, RunningService> services = byName();
        return switch (path.substring(path.lastIndexOf('/') + 1)) {
            case "health" -> health(services);
            case "ready" -> ready(services);
            case "metrics" -> metrics(services);
            default -> new Response(404, "text/plain", "not found\n");
        };
    }

    /** The open services, in the order of their start. One that has failed is open until it is closed. */
    public static List<RunningService> services() {
        return List.copyOf(OPEN);
    }

    /** Fails {@code /ready} with a reason, for example until the application has started all its services. */
    public static Hold hold(String reason) {
        return hold(reason, null);
    }

    /** Also serves the probes at {@code host:port}, unless that is null, while no service does. */
    public static Hold hold(String reason, @Nullable String listen) {
        Hold hold = new Hold();
        hold.stall.expect(reason);
        try {
            HttpPort.join(hold, listen, HttpPort.IfBusy.WAIT);
        } catch (ServiceException e) {
            hold.close();
            throw e;
        }
        return hold;
    }

    static void add(RunningService service, @Nullable String listen, HttpPort.IfBusy ifBusy) {
        OPEN.add(service);
        try {
            HttpPort.join(service, listen, ifBusy);
        } catch (ServiceException e) {
            remove(service);
            throw e;
        }
    }

    static void remove(RunningService service) {
        HttpPort.leave(service);
        OPEN.remove(service);
    }

    /** A name that is taken gets a number, because Prometheus refuses a repeated series. */
    private static Map<String, RunningService> byName() {
        Map<String, RunningService> services = new LinkedHashMap<>();
        Map<String, Integer> counts = new HashMap<>();
        for (RunningService service : OPEN) {
            int number = counts.merge(service.name(), 1, Integer::sum);
            services.put(service.name() + (number == 1 ? "" : "#" + number), service);
        }
        return services;
    }

    /** An embedded service that has failed cannot exit, so its liveness probe fails. */
    private static Response health(Map<String, RunningService> services) {
        List<String> failures = named(services, it -> it.failure().stream().flatMap(unused -> it.reasons().stream()));
        return failures.isEmpty()
                ? new Response(200, "text/plain", "alive\n")
                : new Response(503, "text/plain", String.join("\n", failures) + "\n");
    }

    private static Response ready(Map<String, RunningService> services) {
        List<String> reasons = named(services, it -> it.reasons().stream());
        reasons.addAll(APPLICATION.reasons());
        List<String> errors = named(services, it -> Stream.ofNullable(it.context.readiness.lastError));
        Optional<Long> lag = services.values().stream()
                .flatMap(it -> it.context.metrics.lags.values().stream())
                .map(Metrics.Lag::records)
                .reduce(Long::sum);
        ObjectNode body = JsonNodeFactory.instance.objectNode().put("ready", reasons.isEmpty());
        reasons.forEach(body.putArray("reasons")::add);
        body.put("last_error", errors.isEmpty() ? null : String.join("; ", errors));
        body.put("lag", lag.orElse(null));
        ArrayNode stuck = body.putArray("stuck");
        for (RunningService service : services.values()) {
            service.context.readiness.stuck.forEach(it -> stuck.addObject()
                    .put("topic", it.topic())
                    .put("partition", it.partition())
                    .put("offset", it.offset())
                    .put("seconds", it.seconds()));
        }
        body.putArray("watermarks");
        body.putArray("waits");
        return new Response(reasons.isEmpty() ? 200 : 503, "application/json", JsonWriter.toText(body) + "\n");
    }

    private static Response metrics(Map<String, RunningService> services) {
        MetricsText text = new MetricsText();
        services.forEach((name, service) ->
                text.add(service.context.measure(), services.size() > 1 ? Map.of("service", name) : Map.of()));
        return new Response(200, "text/plain; version=0.0.4", text.toString());
    }

    /** The messages of all services. If there are several services, each message begins with a name. */
    private static List<String> named(
            Map<String, RunningService> services, Function<RunningService, Stream<String>> messages) {
        List<String> all = new ArrayList<>();
        services.forEach((name, service) ->
                messages.apply(service).forEach(text -> all.add(services.size() > 1 ? name + ": " + text : text)));
        return all;
    }
}
