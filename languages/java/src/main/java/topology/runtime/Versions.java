// Checks the class path. The application selects the versions, and a wrong one would otherwise fail at some later
// record, with the name of a missing method.

package topology.runtime;

import java.io.IOException;
import java.io.InputStream;
import java.security.CodeSource;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** The checks that a generated library runs when it is loaded. Applications do not use this class. */
public final class Versions {
    /** The version of the {@code topology} CLI that has this runtime. */
    static final String RUNTIME = "0.5.0";

    private static final AtomicBoolean IS_CHECKED = new AtomicBoolean();
    private static final Dependency KAFKA =
            new Dependency("org.apache.kafka:kafka-clients", "3.9.0", "kafka/kafka-version.properties");
    private static final List<Dependency> DEPENDENCIES = List.of(
            KAFKA,
            new Dependency("org.apache.avro:avro", "1.11.0"),
            new Dependency("com.fasterxml.jackson.core:jackson-core", "2.14.0"),
            new Dependency("com.fasterxml.jackson.core:jackson-databind", "2.14.0"));

    /** A library whose resource has the property {@code version}. */
    private record Dependency(String name, String oldest, String resource) {
        Dependency(String name, String oldest) {
            this(name, oldest, "META-INF/maven/" + name.replace(':', '/') + "/pom.properties");
        }

        /** An unknown version has none, because repackaging can remove the resource. */
        Optional<String> problem(ClassLoader loader) {
            String found = versionIn(loader, resource);
            return Optional.ofNullable(Version.parse(found))
                    .filter(version -> version.isBefore(Version.parse(oldest)))
                    .map(unused -> "the class path has " + name + " " + found + ", which topology-runtime does not "
                            + "support\n  help: select " + oldest + " or later in the application's build");
        }
    }

    private record Version(int major, int minor, int patch) {
        private static final Pattern NUMBERS = Pattern.compile("(\\d{1,9})\\.(\\d{1,9})\\.(\\d{1,9})");

        static @Nullable Version parse(String text) {
            Matcher parts = NUMBERS.matcher(text);
            return parts.lookingAt()
                    ? new Version(
                            Integer.parseInt(parts.group(1)),
                            Integer.parseInt(parts.group(2)),
                            Integer.parseInt(parts.group(3)))
                    : null;
        }

        boolean isBefore(Version other) {
            if (major != other.major) {
                return major < other.major;
            }
            return minor != other.minor ? minor < other.minor : patch < other.patch;
        }
    }

    private Versions() {}

    /**
     * Checks the runtime for a library that this version of {@code topology} has generated. Old dependencies cause only
     * a warning, because serializers and producers often work with them.
     *
     * @throws ServiceException if the runtime is older than the library
     */
    public static void require(String library, String version) {
        checkRuntime(library, version, loadedRuntime());
        List<String> problems = IS_CHECKED.getAndSet(true) ? List.of() : problems(Versions.class.getClassLoader());
        if (!problems.isEmpty()) {
            LoggerFactory.getLogger(Versions.class).warn(String.join("\n", problems));
        }
    }

    /**
     * Checks protobuf-java, before a class from protoc is loaded.
     *
     * @throws ServiceException if it is missing, or cannot run the classes of protoc 3.25
     */
    public static void requireProtobuf() {
        // The JAR has no resource with its version. 3.25 adds the first class, and 4.26 and 4.27 lack the second.
        for (String name : List.of("MapFieldBuilder", "GeneratedMessageV3")) {
            try {
                Class.forName("com.google.protobuf." + name, false, Versions.class.getClassLoader());
            } catch (ClassNotFoundException e) {
                throw new ServiceException("the class path has no supported version of "
                        + "com.google.protobuf:protobuf-java\n  help: select 3.25, or 4.28 or later, in the "
                        + "application's build");
            }
        }
    }

    /** The guarantees of a consumer service depend on the details of Kafka's consumer. */
    static void requireConsumer(ClassLoader loader) {
        KAFKA.problem(loader).ifPresent(problem -> {
            throw new ServiceException("cannot start a consumer: " + problem);
        });
    }

    static void checkRuntime(String library, String needed, String loaded) {
        Version version = Version.parse(loaded);
        if (version == null || version.isBefore(Version.parse(needed))) {
            CodeSource source = Topic.class.getProtectionDomain().getCodeSource();
            throw new ServiceException("library `" + library + "` needs topology-runtime " + needed
                    + " or later, but the class path has " + loaded
                    + (source == null ? "" : ", from " + source.getLocation())
                    + "\n  help: make topology:topology-runtime:" + needed + " the first dependency of the application; "
                    + "it also runs older libraries");
        }
    }

    static List<String> problems(ClassLoader loader) {
        return DEPENDENCIES.stream().flatMap(it -> it.problem(loader).stream()).toList();
    }

    /** Asks a class that every release has: an older copy that comes first on the class path does not hide this one. */
    private static String loadedRuntime() {
        try {
            return Topic.runtimeVersion();
        } catch (NoSuchMethodError e) {
            return "a version before 0.3";
        }
    }

    private static String versionIn(ClassLoader loader, String resource) {
        try (InputStream stream = loader.getResourceAsStream(resource)) {
            Properties properties = new Properties();
            properties.load(stream == null ? InputStream.nullInputStream() : stream);
            return properties.getProperty("version", "");
        } catch (IOException e) {
            return "";
        }
    }
}
