// Translates Spring's properties to the variables of the runtime: `topology.sasl.username` is `TOPOLOGY_SASL_USERNAME`.

package {{package}};

import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.Environment;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;

final class PropertyVariables {
    static final String HTTP_LISTEN = "TOPOLOGY_HTTP_LISTEN";
    private static final String PREFIX = "TOPOLOGY_";
    private static final String OWN_PREFIX = variable("topology.projects." + Declarations.TOPOLOGY + ".");

    private PropertyVariables() {}

    /** The sources have Spring's precedence, but a property of this project overrides every shared one. */
    static Map<String, String> of(ConfigurableApplicationContext context) {
        Map<String, String> variables = new HashMap<>();
        for (PropertySource<?> source : context.getEnvironment().getPropertySources()) {
            if (source instanceof SystemEnvironmentPropertySource process) {
                // The runtime also reads the variables of proxies, and a password may contain `${`.
                process.getSource().forEach((name, value) -> variables.putIfAbsent(name, value.toString()));
            } else if (source instanceof EnumerablePropertySource<?> properties) {
                addMissing(variables, properties, context.getEnvironment());
            }
        }
        Map.copyOf(variables).forEach((name, value) -> {
            if (name.startsWith(OWN_PREFIX)) {
                variables.put(PREFIX + name.substring(OWN_PREFIX.length()), value);
            }
        });
        if (isWebServerAddress(context, variables.getOrDefault(HTTP_LISTEN, ""))) {
            LoggerFactory.getLogger(PropertyVariables.class)
                    .warn(
                            "the web server has the port of TOPOLOGY_HTTP_LISTEN ({}), so the application must serve "
                                    + "/health, /ready and /metrics with `Probes.respond`, or use another port",
                            variables.remove(HTTP_LISTEN));
        }
        return variables;
    }

    /** The items of a list are joined with commas. */
    private static void addMissing(
            Map<String, String> variables, EnumerablePropertySource<?> source, Environment environment) {
        Map<String, String> added = new HashMap<>();
        for (String property : source.getPropertyNames()) {
            String name = variable(property.replaceFirst("\\[\\d+]$", ""));
            boolean isMissing = name.startsWith(PREFIX) && !variables.containsKey(name);
            Object value = isMissing ? source.getProperty(property) : null;
            if (value != null) {
                // As in Spring, only a `String` has placeholders. The content of a mounted secret has another class.
                String text = value instanceof String written
                        ? environment.resolveRequiredPlaceholders(written)
                        : value.toString();
                added.merge(name, text, (first, next) -> property.endsWith("]") ? first + "," + next : next);
            }
        }
        variables.putAll(added);
    }

    private static String variable(String property) {
        return property.replaceAll("[.-]|(?<=[a-z])(?=[A-Z])", "_").toUpperCase(Locale.ROOT);
    }

    /** The probe server opens first, so it would keep the web server from starting. In an image, both use 8080. */
    private static boolean isWebServerAddress(ConfigurableApplicationContext context, String address) {
        Environment environment = context.getEnvironment();
        // The interface `WebServerApplicationContext` has another package in each major version.
        return context.getClass().getSimpleName().contains("WebServer")
                && Stream.of(
                                environment.getProperty("server.port", "8080"),
                                environment.getProperty("management.server.port", "0"))
                        .anyMatch(port -> !port.equals("0") && address.endsWith(":" + port));
    }
}
