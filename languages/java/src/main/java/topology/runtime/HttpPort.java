// Serves `/health`, `/ready` and `/metrics` on a thread that never runs a handler.

package topology.runtime;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.slf4j.LoggerFactory;
import topology.runtime.codec.JsonWriter;

final class HttpPort implements AutoCloseable {
    private final Context context;
    private final HttpServer server;
    private final ExecutorService threads = Executors.newCachedThreadPool(Threads.named("http"));

    HttpPort(Context context, String listen) {
        this.context = context;
        int colon = listen.lastIndexOf(':');
        try {
            int port = Integer.parseInt(listen.substring(colon + 1));
            server = HttpServer.create(new InetSocketAddress(listen.substring(0, colon), port), 0);
        } catch (IOException | IllegalArgumentException e) {
            throw new ServiceException(
                    "cannot listen on " + listen + " (TOPOLOGY_HTTP_LISTEN): " + Failure.describe(e));
        }
        server.setExecutor(threads);
        server.createContext("/", this::respond);
        server.start();
        LoggerFactory.getLogger(HttpPort.class).info("listening on http://{}:{}", listen.substring(0, colon), port());
    }

    int port() {
        return server.getAddress().getPort();
    }

    private void respond(HttpExchange exchange) throws IOException {
        List<String> reasons = context.readiness.reasons();
        ServiceException error = context.error();
        try (exchange) {
            switch (exchange.getRequestURI().getPath()) {
                // An embedded service that has failed cannot exit, so its liveness probe fails.
                case "/health" ->
                    send(
                            exchange,
                            error == null ? 200 : 503,
                            "text/plain",
                            (error == null ? "alive" : error.getMessage()) + "\n");
                case "/ready" ->
                    send(exchange, reasons.isEmpty() ? 200 : 503, "application/json", report(reasons) + "\n");
                case "/metrics" ->
                    send(
                            exchange,
                            200,
                            "text/plain; version=0.0.4",
                            context.metrics.text(context.topology, context.service(), reasons.isEmpty()));
                default -> exchange.sendResponseHeaders(404, -1);
            }
        }
    }

    private String report(List<String> reasons) {
        ObjectNode body = JsonNodeFactory.instance.objectNode().put("ready", reasons.isEmpty());
        reasons.forEach(body.putArray("reasons")::add);
        body.put("last_error", context.readiness.lastError);
        body.put(
                "lag",
                context.metrics.lags.values().stream()
                        .map(Metrics.Lag::records)
                        .reduce(Long::sum)
                        .orElse(null));
        ArrayNode stuck = body.putArray("stuck");
        context.readiness.stuck.forEach(it -> stuck.addObject()
                .put("topic", it.topic())
                .put("partition", it.partition())
                .put("offset", it.offset())
                .put("seconds", it.seconds()));
        body.putArray("watermarks");
        body.putArray("waits");
        return JsonWriter.toText(body);
    }

    private static void send(HttpExchange exchange, int status, String type, String body) throws IOException {
        byte[] bytes = body.getBytes(StandardCharsets.UTF_8);
        boolean isHead = exchange.getRequestMethod().equals("HEAD");
        exchange.getResponseHeaders().set("Content-Type", type);
        exchange.sendResponseHeaders(status, isHead ? -1 : bytes.length);
        if (!isHead) {
            exchange.getResponseBody().write(bytes);
        }
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdown();
    }
}
