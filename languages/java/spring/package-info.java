/** Runs the services inside a Spring Boot application that has {@link EnableTopology}. */
@NullMarked
package {{package}};

import org.jspecify.annotations.NullMarked;
