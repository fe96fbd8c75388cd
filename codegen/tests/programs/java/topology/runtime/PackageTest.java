// Tests the library of the project `java-package`.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import codegentestsprojectsjava.events.protobuf.int_.class_.Key;
import com.acme.notes.FilingService;
import com.acme.notes.Topics;
import java.io.File;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.ArrayList;
import java.util.List;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.Test;

public class PackageTest {
    public static final class Note implements SpecificRecord {
        public static final Schema SCHEMA$ =
                SchemaBuilder.record("Note").fields().requiredBoolean("read").endRecord();

        private boolean read;

        @Override
        public Schema getSchema() {
            return SCHEMA$;
        }

        @Override
        public Object get(int field) {
            return read;
        }

        @Override
        public void put(int field, Object value) {
            read = (Boolean) value;
        }
    }

    /** Runs in a class loader without protobuf-java. */
    public static final class WithoutProtobuf implements Runnable {
        @Override
        public void run() {
            assertEquals("notes", Topics.NOTES.withValueClass(Note.class).name());
            var error = assertThrows(ServiceException.class, () -> FilingService.harness((message, output) -> {}));
            assertTrue(error.getMessage().contains("protobuf-java"), error.getMessage());
        }
    }

    @Test
    void aHandlerReceivesAndSendsExistingClasses() {
        Key key = Key.getDefaultInstance();
        Harness harness = FilingService.harness((message, output) -> output.sendKeyed(key, message.value()));
        Note note = new Note();
        note.read = true;
        assertEquals(Outcome.DONE, harness.send(Topics.NOTES, null, note));
        Message<Key, Note> written = harness.written(Topics.KEYED).get(0);
        assertEquals(key, written.key());
        assertTrue(written.value().read);
    }

    @Test
    void onlyProtobufTopicsNeedProtobuf() throws Exception {
        List<URL> urls = new ArrayList<>();
        for (String entry : System.getProperty("java.class.path").split(File.pathSeparator)) {
            if (!entry.contains("protobuf-java")) {
                urls.add(new File(entry).toURI().toURL());
            }
        }
        try (var loader = new URLClassLoader(urls.toArray(URL[]::new), ClassLoader.getPlatformClassLoader())) {
            Class<?> check = loader.loadClass(WithoutProtobuf.class.getName());
            ((Runnable) check.getConstructor().newInstance()).run();
        }
    }
}
