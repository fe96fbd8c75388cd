// The health indicator. Spring Boot 4 has moved Actuator's classes to another package, so one JAR can serve both
// versions only by reflection.

package {{package}};

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.springframework.util.ClassUtils;
import topology.runtime.RunningService;

final class ActuatorHealth {
    private ActuatorHealth() {}

    /** The interface {@code HealthIndicator}, if the application has Actuator. */
    static Optional<Class<?>> indicatorType() {
        ClassLoader loader = ActuatorHealth.class.getClassLoader();
        return Stream.of("health.contributor", "actuate.health")
                .map(name -> "org.springframework.boot." + name + ".HealthIndicator")
                .filter(name -> ClassUtils.isPresent(name, loader))
                .findFirst()
                .map(name -> ClassUtils.resolveClassName(name, loader));
    }

    static <T> T indicator(Class<T> type, ServiceMonitor monitor) {
        InvocationHandler handler = (proxy, method, arguments) -> switch (method.getName()) {
            case "equals" -> proxy == arguments[0];
            case "hashCode" -> System.identityHashCode(proxy);
            case "toString" -> ActuatorHealth.class.getName();
            default -> method.isDefault()
                    ? InvocationHandler.invokeDefault(proxy, method, arguments)
                    : health(method.getReturnType(), monitor);
        };
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    /** An outage is {@code UNKNOWN}, which leaves the overall status alone: a restart would not end it. */
    private static Object health(Class<?> type, ServiceMonitor monitor) throws ReflectiveOperationException {
        Map<String, String> details = new TreeMap<>();
        boolean isReady = true;
        for (RunningService service : monitor.services()) {
            List<String> reasons = service.reasons();
            details.put(service.name(), reasons.isEmpty() ? "ready" : String.join("; ", reasons));
            isReady &= reasons.isEmpty();
        }
        boolean hasFailed = monitor.services().stream().anyMatch(it -> it.failure().isPresent());
        String status = hasFailed ? "down" : isReady ? "up" : "unknown";
        Object builder = type.getMethod(status).invoke(null);
        builder.getClass().getMethod("withDetails", Map.class).invoke(builder, details);
        return builder.getClass().getMethod("build").invoke(builder);
    }
}
