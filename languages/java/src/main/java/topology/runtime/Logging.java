// Applies `TOPOLOGY_LOG` and `TOPOLOGY_LOG_FORMAT` to `java.util.logging`, to which a service's SLF4J is bound.

package topology.runtime;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.ConsoleHandler;
import java.util.logging.Formatter;
import java.util.logging.Level;
import java.util.logging.LogManager;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;
import topology.runtime.codec.JsonWriter;

final class Logging extends Formatter {
    private static final String KAFKA = "org.apache.kafka";
    private static final Map<String, Level> LEVELS = Map.of(
            "off",
            Level.OFF,
            "error",
            Level.SEVERE,
            "warn",
            Level.WARNING,
            "info",
            Level.INFO,
            "debug",
            Level.FINE,
            "trace",
            Level.FINEST);
    /** A logger forgets its level unless it is referenced. */
    private static final List<Logger> CONFIGURED = new CopyOnWriteArrayList<>();

    private static volatile @Nullable Logging installed;

    private final Map<String, Level> levels = new HashMap<>(Map.of("", Level.INFO));
    private final boolean isJson;

    Logging(Variables variables) {
        isJson = variables.oneOf("TOPOLOGY_LOG_FORMAT", "text", "json").equals("json");
        for (String directive : variables.take("TOPOLOGY_LOG", "info").split(",")) {
            int equals = directive.indexOf('=');
            String target = directive.substring(0, Math.max(equals, 0)).strip();
            Level level = LEVELS.get(directive.substring(equals + 1).strip().toLowerCase(Locale.ROOT));
            if (level == null) {
                variables.problem("TOPOLOGY_LOG", "expected a level, or directives such as `info,kafka=debug`");
            }
            levels.put(target.equals("kafka") ? KAFKA : target.replace("topology_runtime", "topology.runtime"), level);
        }
    }

    void install() {
        installed = this;
        LogManager.getLogManager().reset();
        ConsoleHandler handler = new ConsoleHandler();
        handler.setLevel(Level.ALL);
        handler.setFormatter(this);
        Logger.getLogger("").addHandler(handler);
        // The clients warn about every attempt to connect, whereas the service reports an outage once.
        levels.putIfAbsent(KAFKA, levels.get("") == Level.OFF ? Level.OFF : Level.SEVERE);
        // At low levels, the JDK logs the headers of requests, including their credentials.
        levels.put("sun.net.www", Level.OFF);
        levels.forEach((name, level) -> {
            Logger logger = Logger.getLogger(name);
            logger.setLevel(level);
            CONFIGURED.add(logger);
        });
    }

    /** Prints an error without the handler, which the JVM removes when it exits. Returns false for another log. */
    static boolean printIfInstalled(String error) {
        Logging format = installed;
        if (format != null) {
            LogRecord record = new LogRecord(Level.SEVERE, error);
            record.setLoggerName(Logging.class.getPackageName());
            System.err.print(format.format(record));
        }
        return format != null;
    }

    @Override
    public String format(LogRecord record) {
        int value = record.getLevel().intValue();
        String level = value >= Level.SEVERE.intValue()
                ? "ERROR"
                : value >= Level.WARNING.intValue()
                        ? "WARN"
                        : value >= Level.INFO.intValue() ? "INFO" : value >= Level.FINE.intValue() ? "DEBUG" : "TRACE";
        StringWriter message = new StringWriter().append(formatMessage(record));
        if (record.getThrown() != null) {
            record.getThrown().printStackTrace(new PrintWriter(message.append('\n')));
        }
        String text = message.toString().stripTrailing();
        if (!isJson) {
            return "%s %5s %s%n".formatted(record.getInstant(), level, text);
        }
        ObjectNode line = JsonNodeFactory.instance
                .objectNode()
                .put("timestamp", record.getInstant().toString());
        return JsonWriter.toText(line.put("level", level).put("message", text).put("target", record.getLoggerName()))
                + "\n";
    }
}
