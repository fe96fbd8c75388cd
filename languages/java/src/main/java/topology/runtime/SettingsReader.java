// Reads a service's own settings from `TOPOLOGY_SETTING_<NAME>`, or from the file in `TOPOLOGY_SETTING_<NAME>_FILE`.

package topology.runtime;

import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Reads the settings that the manifest declares. Generated code calls it. */
public final class SettingsReader {
    static final String PREFIX = "TOPOLOGY_SETTING_";
    /** The variables of all settings that are declared in the manifests whose settings this process has read. */
    private static final Set<String> DECLARED = ConcurrentHashMap.newKeySet();

    private static volatile boolean hasReadProcess;

    private final Variables variables;

    private SettingsReader(Map<String, String> variables) {
        this.variables = new Variables(variables);
    }

    /**
     * Reads settings from variables, and ignores those of other services.
     *
     * @throws ServiceException if a setting is missing or malformed
     */
    public static <S> S read(Map<String, String> variables, Function<SettingsReader, S> read) {
        SettingsReader reader = new SettingsReader(variables);
        S settings = read.apply(reader);
        reader.variables.check();
        return settings;
    }

    /** Reads the settings of this process, or prints the problems of all its variables and exits with code 1. */
    public static <S> S readOrExit(Function<SettingsReader, S> read) {
        return readOrExit(read, List.of());
    }

    /** The same, for a process that may also have these settings of other services. */
    public static <S> S readOrExit(Function<SettingsReader, S> read, List<String> others) {
        others.forEach(SettingsReader::declare);
        SettingsReader reader = new SettingsReader(System.getenv());
        S settings = read.apply(reader);
        hasReadProcess = true;
        try {
            Connection.read(reader.variables);
        } catch (ServiceException e) {
            System.exit(ServiceProcess.report(e));
        }
        return settings;
    }

    /** Reports the settings that no service declares. Only a service that owns its process can know that. */
    static void reportUnknown(Variables variables) {
        variables.unread(PREFIX).stream()
                .filter(name -> hasReadProcess && !DECLARED.contains(name))
                .forEach(name -> variables.problem(name, "the service has no such setting"));
    }

    /** Returns the variable of a setting. */
    private static String declare(String name) {
        String variable = PREFIX + name.toUpperCase(Locale.ROOT);
        DECLARED.addAll(List.of(variable, variable + "_FILE"));
        return variable;
    }

    /** Reads a string. */
    public String readString(String name, @Nullable String fallback) {
        return take(name, fallback, text -> text, "", "");
    }

    /** Reads a secret. */
    public Secret readSecret(String name, @Nullable String fallback) {
        return new Secret(readString(name, fallback));
    }

    /** Reads an integer. */
    public long readLong(String name, @Nullable String fallback) {
        return take(name, fallback, text -> Long.valueOf(text.strip()), "an integer", 0L);
    }

    /** Reads a number. */
    public double readDouble(String name, @Nullable String fallback) {
        return take(
                name,
                fallback,
                text -> switch (text.strip().toLowerCase(Locale.ROOT)) {
                    case "inf", "+inf", "infinity", "+infinity" -> Double.POSITIVE_INFINITY;
                    case "-inf", "-infinity" -> Double.NEGATIVE_INFINITY;
                    case "nan" -> Double.NaN;
                    // `Double.parseDouble` would take `1d` for a number.
                    default -> new BigDecimal(text.strip()).doubleValue();
                },
                "a number",
                0.0);
    }

    /** Reads a Boolean. */
    public boolean readBoolean(String name, @Nullable String fallback) {
        Map<String, Boolean> words = Map.of("true", true, "false", false);
        return take(name, fallback, text -> words.get(text.strip()), "`true` or `false`", false);
    }

    /** Reads a duration. */
    public Duration readDuration(String name, @Nullable String fallback) {
        return take(name, fallback, Variables::duration, "a duration such as `30s`", Duration.ZERO);
    }

    /** Returns {@code absent} after a problem. A problem does not repeat the value, which may be a secret. */
    private <T> T take(String name, @Nullable String fallback, Function<String, T> parse, String expected, T absent) {
        String variable = declare(name);
        String text = variables.take(variable);
        String file = variables.take(variable + "_FILE");
        String problem = "expected " + expected;
        try {
            if (text != null && file != null) {
                problem = "set together with its `_FILE` variable; set only one";
            } else if (text == null && file == null && fallback == null) {
                problem = "not set, and the setting has no default";
            } else {
                text = file != null ? Files.readString(Path.of(file)).replaceFirst("[\r\n]+\\z", "") : text;
                T value = parse.apply(text != null ? text : fallback);
                if (value != null) {
                    return value;
                }
            }
        } catch (IOException e) {
            problem = "cannot read the file `" + file + "`";
        } catch (NumberFormatException e) {
            problem = "expected " + expected;
        }
        variables.problem(variable, problem);
        return absent;
    }
}
