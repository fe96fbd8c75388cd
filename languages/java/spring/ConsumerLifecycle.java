// Runs the consumers whose handlers are beans: after the application's runners, and until the context begins to close.

package {{package}};

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.env.Environment;
import topology.runtime.RunningService;
import topology.runtime.ServiceException;

final class ConsumerLifecycle implements SmartLifecycle, ApplicationListener<ApplicationReadyEvent> {
    private static final Logger LOG = LoggerFactory.getLogger(ConsumerLifecycle.class);

    record Declared<H>(String name, Class<H> handler, Function<H, RunningService> start) {}

    private final ApplicationContext context;
    private final List<Declared<?>> declared;
    private final ServiceMonitor monitor;
    private final List<RunningService> started = new ArrayList<>();
    private volatile CompletableFuture<Void> stopped = CompletableFuture.completedFuture(null);
    private boolean isApplicationReady;

    ConsumerLifecycle(ApplicationContext context, List<Declared<?>> declared, ServiceMonitor monitor) {
        this.context = context;
        this.declared = declared;
        this.monitor = monitor;
    }

    @Override
    public synchronized void onApplicationEvent(ApplicationReadyEvent event) {
        // A context also receives the events of its children.
        if (event.getApplicationContext() == context && !isApplicationReady) {
            isApplicationReady = true;
            startIfDue();
            monitor.markStarted();
        }
    }

    /** Spring also calls this to resume a context, such as a cached one of a test. */
    @Override
    public synchronized void start() {
        if (!isRunning()) {
            stopped = new CompletableFuture<>();
            if (!isApplicationReady && !declared.isEmpty()) {
                LOG.info("consumers start at the ApplicationReadyEvent, after the application's runners have returned");
            }
            startIfDue();
        }
    }

    @Override
    public synchronized void stop() {
        try {
            RunningService.closeAll(started);
        } catch (ServiceException e) {
            LOG.debug("a consumer has failed, and has already logged the reason", e);
        } finally {
            started.clear();
            stopped.complete(null);
        }
    }

    @Override
    public boolean isRunning() {
        return !stopped.isDone();
    }

    private void startIfDue() {
        if (!isApplicationReady || !isRunning()) {
            return;
        }
        // An ambiguous handler fails the application before any consumer has read a record.
        List<Supplier<RunningService>> starters =
                declared.stream().flatMap(it -> starter(it).stream()).toList();
        starters.forEach(starter -> started.add(starter.get()));
        started.forEach(monitor::add);
        if (!started.isEmpty()) {
            // The threads of a service are daemons, so an application without a web server would exit.
            Thread thread = new Thread(stopped::join, "topology-keep-alive");
            thread.setDaemon(false);
            thread.start();
        }
    }

    private <H> Optional<Supplier<RunningService>> starter(Declared<H> consumer) {
        Environment environment = context.getEnvironment();
        Boolean all = environment.getProperty("topology.consumers.enabled", Boolean.class, true);
        if (!environment.getProperty("topology.consumers." + consumer.name() + ".enabled", Boolean.class, all)) {
            LOG.info("consumer `{}` is disabled", consumer.name());
            return Optional.empty();
        }
        H handler = context.getBeanProvider(consumer.handler()).getIfAvailable();
        if (handler == null) {
            String type = consumer.handler().getCanonicalName();
            LOG.info("consumer `{}` is not started here: no bean implements {}", consumer.name(), type);
        }
        return Optional.ofNullable(handler).map(bean -> () -> consumer.start().apply(bean));
    }
}
