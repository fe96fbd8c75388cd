/** The run-time library of generated Java services: topics, connections, consumers, producers and a test harness. */
@NullMarked
package topology.runtime;

import org.jspecify.annotations.NullMarked;
