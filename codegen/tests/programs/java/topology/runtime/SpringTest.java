// Tests the libraries of the projects `java` and `java-package` in one Spring context, without Actuator and with a
// broker that never answers.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import codegentestsprojectsjava.DoublingService;
import codegentestsprojectsjava.NewService;
import com.acme.notes.FilingService;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;

class SpringTest {
    private static final String FIRST = "codegen-tests-projects-java";
    private static final String SECOND = FIRST + "-package";

    @codegentestsprojectsjava.spring.EnableTopology
    @com.acme.notes.spring.EnableTopology
    static class Both {}

    private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    private ServerSocket silent;

    @BeforeEach
    void declareHandlers() throws IOException {
        silent = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
        context.setAllowBeanDefinitionOverriding(false);
        DoublingService.Handler doubling = (message, output) -> {};
        context.getBeanFactory().registerSingleton("doubling", new ProxyFactory(doubling).getProxy());
        context.registerBean(FilingService.Handler.class, () -> (message, output) -> {});
    }

    @AfterEach
    void closingEndsEveryService() throws IOException {
        silent.close();
        context.close();
        assertEquals(List.of(), open());
    }

    @Test
    void consumersRunOnlyWhileTheApplicationIsReady() {
        refresh(Map.of());
        assertEquals(List.of(), open());
        assertTrue(Probes.respond("/ready").body().contains("the application is starting"));
        becomeReady();
        assertEquals(List.of("doubling-service", "filing"), open());
    }

    @Test
    void aProducerOutlastsTheConsumersOfAPausedContext() {
        refresh(Map.of("topology.consumers.enabled", false, "topology.consumers.doubling-service.enabled", true));
        becomeReady();
        context.getBean(NewService.Producer.class);
        context.stop();
        assertEquals(List.of("new"), open());
        context.start();
        assertEquals(List.of("doubling-service", "new"), open());
    }

    @Test
    void aComponentScanStartsNothing() {
        context.scan("com.acme.notes.spring");
        context.refresh();
        becomeReady();
        assertEquals(List.of(), open());
    }

    @Test
    void variablesOverridePropertiesAndEachProjectHasItsOwn() {
        Map<String, Object> variables = Map.of("TOPOLOGY_SETTING_FROM", "${literal}", "COUNT", "7");
        context.getEnvironment().getPropertySources().addFirst(new SystemEnvironmentPropertySource("own", variables));
        refresh(Map.of(
                "topology.setting.from", "${unresolved}",
                "topology.setting.class", "${COUNT}",
                "topology.setting.token", "secret",
                "topology.projects." + SECOND + ".kafka.lingerMs", 20));
        NewService.Settings settings = context.getBean(NewService.Settings.class);
        assertEquals("${literal}", settings.from());
        assertEquals(7, settings.class_());
        assertEquals("5", connection(FIRST).producerProperties().get("linger.ms"));
        assertEquals("20", connection(SECOND).producerProperties().get("linger.ms"));
        assertEquals(address() + "," + address(), connection(FIRST).adminProperties().get("bootstrap.servers"));
    }

    @Test
    void theApplicationsOwnConnectionIsInjected() {
        Connection own = Connection.of(Map.of("TOPOLOGY_BOOTSTRAP_SERVERS", address()));
        context.registerBean(FIRST + ".connection", Connection.class, () -> own);
        refresh(Map.of());
        assertSame(own, context.getBean(Connection.class));
    }

    private void refresh(Map<String, Object> properties) {
        Map<String, Object> addresses = Map.of(
                "topology.bootstrap-servers[0]", address(),
                "topology.bootstrap-servers[1]", address(),
                "topology.schema-registry.url", "http://" + address());
        context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("addresses", addresses));
        context.getEnvironment().getPropertySources().addLast(new MapPropertySource("test", properties));
        context.register(Both.class);
        context.refresh();
    }

    private void becomeReady() {
        context.publishEvent(new ApplicationReadyEvent(new SpringApplication(), new String[0], context, null));
    }

    private String address() {
        return "127.0.0.1:" + silent.getLocalPort();
    }

    private Connection connection(String project) {
        return context.getBean(project + ".connection", Connection.class);
    }

    private static List<String> open() {
        return Probes.services().stream().map(RunningService::name).sorted().toList();
    }
}
