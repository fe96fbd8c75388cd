// Tests what several services of one process share.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadFactory;
import org.junit.jupiter.api.Test;
import topology.runtime.codec.Utf8;

class ProbesTest {
    private final List<String> stopped = new CopyOnWriteArrayList<>();

    private RunningService start(String name, RunningService.Role role, String listen) throws InterruptedException {
        Connection connection =
                Connection.of(Map.of("TOPOLOGY_BOOTSTRAP_SERVERS", "unused:1", "TOPOLOGY_HTTP_LISTEN", listen));
        RunningService service = new RunningService(new Context("shop", name, "0"), role);
        service.start(connection, (unused, context) -> {
            context.metrics.consumed("in").took(2, 400_000);
            context.markStarted();
            context.stopping.await();
            stopped.add(name);
        });
        assertTrue(service.awaitReady(Duration.ofSeconds(30)));
        return service;
    }

    private static boolean isAlive(String listen) {
        try (InputStream body = URI.create("http://" + listen + "/health").toURL().openStream()) {
            return Arrays.equals(Utf8.encode("alive\n"), body.readAllBytes());
        } catch (IOException e) {
            return false;
        }
    }

    @Test
    void theProbesCoverAllOpenServices() throws InterruptedException {
        try (RunningService web = start("web", RunningService.Role.PRODUCER, "")) {
            RunningService fraud = start("fraud", RunningService.Role.CONSUMER, "");
            String metrics = Probes.respond("/metrics").body();
            assertEquals(metrics.lines().distinct().toList(), metrics.lines().toList());
            assertTrue(metrics.contains("_seconds_bucket{service=\"fraud\",topic=\"in\",le=\"0.0005\"} 2\n"), metrics);
            fraud.context.fail(new ServiceException("poison"));
            assertEquals(new Probes.Response(503, "text/plain", "fraud: failed: poison\n"), Probes.respond("/health"));
            assertThrows(ServiceException.class, fraud::close);
            assertEquals(web.metrics(), Probes.respond("/metrics").body());
            try (Probes.Hold hold = Probes.hold("migrating")) {
                assertEquals(503, Probes.respond("/ready").status());
                hold.release();
                assertEquals(200, Probes.respond("/ready").status());
            }
        }
    }

    @Test
    void aBusyAddressIsTakenOverAndServedUntilTheLastServiceCloses() throws IOException, InterruptedException {
        ServerSocket other = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"));
        String listen = "127.0.0.1:" + other.getLocalPort();
        start("early", RunningService.Role.PRODUCER, listen).close();
        RunningService web = start("web", RunningService.Role.PRODUCER, listen);
        RunningService fraud = start("fraud", RunningService.Role.CONSUMER, listen);
        other.close();
        web.close();
        GroupMemberTest.await(() -> isAlive(listen));
        fraud.close();
        assertFalse(isAlive(listen));
    }

    @Test
    void consumersCloseBeforeProducersAlsoOnAnInterruptedThread() throws InterruptedException {
        RunningService web = start("web", RunningService.Role.PRODUCER, "");
        RunningService fraud = start("fraud", RunningService.Role.CONSUMER, "");
        Thread.currentThread().interrupt();
        RunningService.closeAll(List.of(web, fraud));
        assertTrue(Thread.interrupted());
        assertEquals(List.of("fraud", "web"), stopped);
    }

    @Test
    void threadsHaveAClassLoaderThatSeesTheApplication() {
        ClassLoader own = Thread.currentThread().getContextClassLoader();
        ClassLoader child = new ClassLoader(own) {};
        Map.of(child, child, ClassLoader.getPlatformClassLoader(), own).forEach((ofCaller, expected) -> {
            Thread.currentThread().setContextClassLoader(ofCaller);
            ThreadFactory threads = Threads.named("handler");
            Thread.currentThread().setContextClassLoader(own);
            assertEquals(expected, threads.newThread(() -> {}).getContextClassLoader());
        });
    }
}
