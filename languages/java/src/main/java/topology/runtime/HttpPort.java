// Serves the probes on threads that never run a handler. All services with the same address share one server, which
// stops with the last of them.

package topology.runtime;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

final class HttpPort {
    private static final Logger LOG = LoggerFactory.getLogger(HttpPort.class);
    private static final Duration BIND_INTERVAL = Duration.ofSeconds(1);
    /** The server of each user. The class guards it. */
    private static final Map<Object, HttpPort> USERS = new HashMap<>();

    /** What happens if the address is in use. */
    enum IfBusy {
        FAIL,
        /** The application or another worker has the address, and this process takes it when it becomes free. */
        WAIT
    }

    private final String listen;
    private final InetSocketAddress address;
    private final HttpServer server;
    private final ExecutorService threads = Executors.newCachedThreadPool(Threads.named("http"));
    private final CountDownLatch closed = new CountDownLatch(1);
    private boolean isBound;

    private HttpPort(String listen) throws IOException {
        this.listen = listen;
        int colon = listen.lastIndexOf(':');
        if (colon < 0) {
            throw new IOException("expected host:port");
        }
        address = new InetSocketAddress(listen.substring(0, colon), Integer.parseInt(listen.substring(colon + 1)));
        // A server that fails to bind while it is created leaks its socket.
        server = HttpServer.create();
        server.setExecutor(threads);
        server.createContext("/", HttpPort::respond);
    }

    /** Serves an address until the user leaves, which it must also do after an exception. */
    static synchronized void join(Object user, @Nullable String listen, IfBusy ifBusy) {
        if (listen == null) {
            return;
        }
        Optional<HttpPort> shared =
                USERS.values().stream().filter(it -> it.listen.equals(listen)).findAny();
        try {
            HttpPort port = shared.isPresent() ? shared.get() : new HttpPort(listen);
            USERS.put(user, port);
            if (ifBusy == IfBusy.FAIL) {
                port.bind();
            } else if (shared.isEmpty()) {
                port.bindNowOrLater();
            }
        } catch (IOException | IllegalArgumentException e) {
            throw new ServiceException(
                    "cannot listen on " + listen + " (TOPOLOGY_HTTP_LISTEN): " + Failure.describe(e));
        }
    }

    static synchronized void leave(Object user) {
        HttpPort port = USERS.remove(user);
        if (port != null && !USERS.containsValue(port)) {
            port.close();
        }
    }

    private synchronized void bind() throws IOException {
        if (!isBound && closed.getCount() > 0) {
            server.bind(address, 0);
            server.start();
            isBound = true;
            String host = listen.substring(0, listen.lastIndexOf(':'));
            LOG.info("listening on http://{}:{}", host, server.getAddress().getPort());
        }
    }

    private void bindNowOrLater() throws IOException {
        try {
            bind();
        } catch (BindException e) {
            LOG.info("the probes are served at {} (TOPOLOGY_HTTP_LISTEN) once it is free: {}", listen, e.getMessage());
            // Like the server's own thread, this one keeps the JVM alive if its creator does.
            new Thread(this::bindLater, "topology-http-bind").start();
        }
    }

    private void bindLater() {
        while (!Threads.awaitUninterruptibly(closed, BIND_INTERVAL)) {
            try {
                bind();
                return;
            } catch (IOException e) {
                LOG.trace("{} is not free: {}", listen, e.getMessage());
            }
        }
    }

    private static void respond(HttpExchange exchange) throws IOException {
        try (exchange) {
            Probes.Response response = Probes.respond(exchange.getRequestURI().getPath());
            byte[] bytes = response.body().getBytes(StandardCharsets.UTF_8);
            boolean isHead = exchange.getRequestMethod().equals("HEAD");
            exchange.getResponseHeaders().set("Content-Type", response.contentType());
            exchange.sendResponseHeaders(response.status(), isHead ? -1 : bytes.length);
            if (!isHead) {
                exchange.getResponseBody().write(bytes);
            }
        }
    }

    private synchronized void close() {
        closed.countDown();
        server.stop(0);
        threads.shutdown();
    }
}
