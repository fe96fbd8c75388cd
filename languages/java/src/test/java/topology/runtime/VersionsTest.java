// Tests the checks of the class path, and that the runtime links only the public API of its dependencies.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VersionsTest {
    private static final URL CLASSES =
            Topic.class.getProtectionDomain().getCodeSource().getLocation();
    private static final Pattern THIRD_PARTY = Pattern.compile("(org|com)/[a-z0-9/]+/[A-Z]\\w*");
    /** The packages that their projects document as API. */
    private static final String PUBLIC = String.join(
            "|",
            "org/apache/kafka/clients/(admin|consumer|producer)",
            "org/apache/kafka/common(/(errors|header|serialization|security/auth|security/oauthbearer))?",
            "org/apache/avro(/generic|/io|/specific)?",
            "com/fasterxml/jackson/(core|core/io|databind|databind/exc|databind/node)",
            "com/google/protobuf",
            "com/sun/net/httpserver",
            "org/jspecify/annotations",
            "org/slf4j");

    @TempDir
    Path folder;

    private void write(String name, String bytes) throws IOException {
        Files.createDirectories(folder.resolve(name).getParent());
        Files.writeString(folder.resolve(name), bytes, StandardCharsets.ISO_8859_1);
    }

    /** A class path with the files of the test before the runtime, and without dependencies. */
    private URLClassLoader classPath() throws IOException {
        return new URLClassLoader(new URL[] {folder.toUri().toURL(), CLASSES}, null);
    }

    private static String failureOf(Method check, Object... arguments) {
        return assertThrows(InvocationTargetException.class, () -> check.invoke(null, arguments))
                .getCause()
                .getMessage();
    }

    @Test
    void aLibraryAcceptsEveryLaterRuntime() {
        Versions.require("shop", Versions.RUNTIME);
        List.of("0.3.10", "0.4.0", "1.0.0").forEach(loaded -> Versions.checkRuntime("shop", "0.3.2", loaded));
        for (String loaded : List.of("0.3.1", "0.2.9")) {
            String error = assertThrows(ServiceException.class, () -> Versions.checkRuntime("shop", "0.3.2", loaded))
                    .getMessage();
            assertTrue(error.contains("`shop` needs topology-runtime 0.3.2") && error.contains(loaded), error);
        }
    }

    @Test
    void findsACopyOfARuntimeThatHasNoVersion() throws Exception {
        String name = "topology/runtime/Topic.class";
        String current = Files.readString(Path.of(CLASSES.toURI()).resolve(name), StandardCharsets.ISO_8859_1);
        write(name, current.replace("runtimeVersion", "somethingOther"));
        try (URLClassLoader loader = classPath()) {
            Method require = loader.loadClass(Versions.class.getName()).getMethod("require", String.class, String.class);
            String error = failureOf(require, "shop", Versions.RUNTIME);
            assertTrue(error.contains("a version before 0.3, from " + folder.toUri().toURL()), error);
        }
    }

    @Test
    void reportsEveryOldDependencyAndRefusesOnlyAnOldConsumer() throws IOException {
        try (URLClassLoader loader = classPath()) {
            for (String version : List.of("3.9.0", "3.10.0", "4.0.0", "7.9.1-ccs", "unknown")) {
                write("kafka/kafka-version.properties", "version=" + version);
                assertEquals(List.of(), Versions.problems(loader));
            }
            write("META-INF/maven/org.apache.avro/avro/pom.properties", "version=1.9.2");
            String warning = Versions.problems(loader).get(0);
            assertTrue(warning.contains("org.apache.avro:avro 1.9.2") && warning.contains("select 1.11.0"), warning);
            Versions.requireConsumer(loader);
            write("kafka/kafka-version.properties", "version=3.8.1");
            String error = assertThrows(ServiceException.class, () -> Versions.requireConsumer(loader))
                    .getMessage();
            assertTrue(error.contains("kafka-clients 3.8.1") && error.contains("select 3.9.0"), error);
        }
    }

    @Test
    void namesTheSupportedVersionsOfProtobuf() throws Exception {
        Versions.requireProtobuf();
        try (URLClassLoader loader = classPath()) {
            String error = failureOf(loader.loadClass(Versions.class.getName()).getMethod("requireProtobuf"));
            assertTrue(error.contains("select 3.25, or 4.28 or later"), error);
        }
    }

    @Test
    void linksNoInternalClassOfADependency() throws Exception {
        Set<String> linked = new TreeSet<>();
        try (Stream<Path> files = Files.walk(Path.of(CLASSES.toURI()).resolve("topology/runtime"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                if (!file.getFileName().toString().contains("Test")) {
                    String bytes = Files.readString(file, StandardCharsets.ISO_8859_1);
                    THIRD_PARTY.matcher(bytes).results().forEach(name -> linked.add(name.group()));
                }
            }
        }
        linked.removeIf(name -> name.matches("(" + PUBLIC + ")/(?!Internal)\\w+"));
        // Both are in the signatures of Kafka's public API, and `Bytes` is in ours.
        assertEquals(
                Set.of("org/apache/kafka/common/record/TimestampType", "org/apache/kafka/common/utils/Bytes"), linked);
    }
}
