// The only entry into this package. No class here is a component, so a component scan enables nothing.

package {{package}};

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.context.annotation.Import;

/**
 * Runs each consumer of <code>{{topology}}</code> whose {@code Handler} is a bean, once the application is ready.
 *
 * <p>It also defines beans for the {@code Connection}, and for the {@code Producer} and the {@code Settings} of each
 * service. They are created when they are first injected, from {@code TOPOLOGY_*} variables and {@code topology.*}
 * properties.
 */
@Documented
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Import(BeanDefinitions.class)
public @interface EnableTopology {}
