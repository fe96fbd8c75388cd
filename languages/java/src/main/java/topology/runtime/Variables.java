// Reads environment variables and collects their problems, so that all can be fixed at once. An empty variable counts
// as unset, and one that is never read is either unrelated or misspelt.

package topology.runtime;

import java.math.BigDecimal;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

final class Variables {
    private static final int MAX_EDIT_DISTANCE = 2;
    private static final Pattern DURATION_PART = Pattern.compile("\\G(\\d+(?:\\.\\d+)?) *([a-zA-Z]+) *");
    private static final Map<String, Long> UNITS = Map.of(
            "ms|msec|millis|milliseconds?", 1L,
            "s|secs?|seconds?", 1000L,
            "m|mins?|minutes?", 60_000L,
            "h|hrs?|hours?", 3_600_000L,
            "d|days?", 86_400_000L,
            "w|weeks?", 604_800_000L);

    private final Map<String, String> values = new TreeMap<>();
    private final Set<String> read = new TreeSet<>();
    private final Set<String> problems = new TreeSet<>();

    Variables(Map<String, String> values) {
        this.values.putAll(values);
        this.values.values().removeIf(String::isEmpty);
    }

    /** A variable that other programs share, such as that of a proxy. */
    @Nullable
    String peek(String name) {
        return values.get(name);
    }

    @Nullable
    String take(String name) {
        read.add(name);
        return values.get(name);
    }

    String take(String name, String fallback) {
        read.add(name);
        return values.getOrDefault(name, fallback);
    }

    String require(String name, String because) {
        if (take(name) == null) {
            problem(name, "not set, but " + because + " needs it");
        }
        return take(name, "");
    }

    /** One of these words, of which the first is the default. */
    String oneOf(String name, String... words) {
        String word = take(name, words[0]).toLowerCase(Locale.ROOT);
        if (!List.of(words).contains(word)) {
            problem(name, "expected " + String.join(" or ", words) + ", found `" + word + "`");
        }
        return word;
    }

    Map<String, String> pairs(String name) {
        Map<String, String> pairs = new HashMap<>();
        for (String pair : take(name) == null ? new String[0] : take(name, "").split(",")) {
            String[] parts = pair.strip().split("=", 2);
            if (pair.strip().matches("[\\w.-]+=\\p{Print}+")) {
                pairs.put(parts[0], parts[1]);
            } else {
                problem(name, "expected name=value,... in printable ASCII");
            }
        }
        return pairs;
    }

    /** The names with a prefix that have not been read. */
    List<String> unread(String prefix) {
        return values.keySet().stream()
                .filter(name -> name.startsWith(prefix) && !read.contains(name))
                .toList();
    }

    void problem(String name, String what) {
        problems.add(name + ": " + what);
    }

    /** Reports the unread names that resemble a name that was read. */
    void reportMisspelt() {
        for (String name : unread("")) {
            String upper = name.toUpperCase(Locale.ROOT);
            read.stream()
                    .filter(known -> resembles(upper, known) && !name.startsWith(SettingsReader.PREFIX))
                    .min(Comparator.comparingInt(known -> distance(upper, known)))
                    .ifPresent(known -> problem(name, "unknown variable; did you mean `" + known + "`?"));
        }
    }

    /** Throws if there is any problem. */
    void check() {
        if (!problems.isEmpty()) {
            throw new ServiceException("the environment variables are not valid:\n  " + String.join("\n  ", problems));
        }
    }

    /** Parses a duration such as {@code 1h30m}; null if it is malformed. */
    static @Nullable Duration duration(String written) {
        String text = written.strip();
        long millis = 0;
        int end = 0;
        for (Matcher part = DURATION_PART.matcher(text); part.find(); end = part.end()) {
            // `M` often means months.
            String unit = part.group(2).equals("M") ? "" : part.group(2).toLowerCase(Locale.ROOT);
            try {
                long factor = UNITS.get(
                        UNITS.keySet().stream().filter(unit::matches).findAny().orElseThrow());
                BigDecimal length = new BigDecimal(part.group(1)).multiply(BigDecimal.valueOf(factor));
                millis = Math.addExact(millis, length.longValueExact());
            } catch (ArithmeticException | NoSuchElementException e) {
                return null;
            }
        }
        return end == text.length() && end > 0 ? Duration.ofMillis(millis) : null;
    }

    private static boolean resembles(String name, String known) {
        boolean isNear = Math.abs(name.length() - known.length()) <= MAX_EDIT_DISTANCE
                && name.startsWith("T")
                && distance(name, known) <= MAX_EDIT_DISTANCE;
        return isNear || name.startsWith(known + "_") || name.contains("_") && known.startsWith(name + "_");
    }

    private static int distance(String left, String right) {
        int[] row = IntStream.rangeClosed(0, right.length()).toArray();
        for (int i = 1; i <= left.length(); i++) {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= right.length(); j++) {
                int replaced = diagonal + (left.charAt(i - 1) == right.charAt(j - 1) ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.min(replaced, Math.min(row[j], row[j - 1]) + 1);
            }
        }
        return row[right.length()];
    }
}
