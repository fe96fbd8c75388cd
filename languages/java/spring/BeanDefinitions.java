// Defines the beans. Their names contain that of the topology, so that several libraries can share a context.

package {{package}};

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.BeanDefinitionRegistryPostProcessor;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationContextAware;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.util.ClassUtils;
import org.springframework.util.function.SingletonSupplier;
import topology.runtime.Connection;
import topology.runtime.RunningService;

final class BeanDefinitions implements BeanDefinitionRegistryPostProcessor, ApplicationContextAware {
    private static final String PREFIX = Declarations.TOPOLOGY + ".";

    private final List<ConsumerLifecycle.Declared<?>> consumers = new ArrayList<>();
    private ConfigurableApplicationContext context;
    private Supplier<Map<String, String>> variables;
    private BeanDefinitionRegistry registry;

    @Override
    public void setApplicationContext(ApplicationContext application) {
        context = (ConfigurableApplicationContext) application;
        variables = SingletonSupplier.of(() -> PropertyVariables.of(context));
    }

    @Override
    public void postProcessBeanDefinitionRegistry(BeanDefinitionRegistry definitions) {
        registry = definitions;
        onDemand("connection", Connection.class, () -> Connection.of(variables.get()));
        Declarations.addTo(this);
        always(PREFIX + "monitor", ServiceMonitor.class, () -> new ServiceMonitor(context, variables.get()));
        always(
                PREFIX + "consumers",
                ConsumerLifecycle.class,
                () -> new ConsumerLifecycle(context, consumers, monitor()));
        ActuatorHealth.indicatorType().ifPresent(this::health);
        if (ClassUtils.isPresent("io.micrometer.core.instrument.MeterRegistry", getClass().getClassLoader())) {
            always(PREFIX + "meters", ServiceMeters.class, ServiceMeters.supplier(this::monitor));
        }
    }

    <H> void consumer(String name, Class<H> type, BiFunction<Connection, H, RunningService> start) {
        consumers.add(new ConsumerLifecycle.Declared<>(name, type, handler -> start.apply(connection(), handler)));
    }

    /** Spring closes a producer after the web server, the consumers and the beans into which it was injected. */
    <P extends AutoCloseable> void producer(
            String name, Class<P> type, Function<Connection, P> start, Function<P, RunningService> service) {
        onDemand(name + ".producer", type, () -> {
            // The monitor comes first, so that this producer alone does not make the process ready.
            ServiceMonitor monitor = monitor();
            P producer = start.apply(connection());
            monitor.add(service.apply(producer));
            return producer;
        });
    }

    <S> void settings(String name, Class<S> type, Function<Map<String, String>, S> read) {
        onDemand(name + ".settings", type, () -> read.apply(variables.get()));
    }

    private <T> void health(Class<T> type) {
        always("topology-" + Declarations.TOPOLOGY, type, () -> ActuatorHealth.indicator(type, monitor()));
    }

    private Connection connection() {
        return context.getBean(PREFIX + "connection", Connection.class);
    }

    private ServiceMonitor monitor() {
        return context.getBean(PREFIX + "monitor", ServiceMonitor.class);
    }

    /** An application's bean of the same name replaces this one, and one of the same type is injected instead. */
    private <T> void onDemand(String name, Class<T> type, Supplier<T> create) {
        if (!registry.containsBeanDefinition(PREFIX + name)) {
            RootBeanDefinition definition = new RootBeanDefinition(type, create);
            definition.setLazyInit(true);
            definition.setFallback(true);
            registry.registerBeanDefinition(PREFIX + name, definition);
        }
    }

    private <T> void always(String name, Class<T> type, Supplier<T> create) {
        RootBeanDefinition definition = new RootBeanDefinition(type, create);
        // This overrides `spring.main.lazy-initialization`.
        definition.setLazyInit(false);
        definition.setRole(BeanDefinition.ROLE_INFRASTRUCTURE);
        registry.registerBeanDefinition(name, definition);
    }
}
