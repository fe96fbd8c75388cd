// Tests the key formats that OpenSSL writes, and the rotation of files.

package topology.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TlsTest {
    @TempDir
    Path folder;

    private void openssl(String arguments) throws IOException, InterruptedException {
        ProcessBuilder command = new ProcessBuilder(("openssl " + arguments).split(" ")).directory(folder.toFile());
        assertEquals(
                0,
                command.redirectError(ProcessBuilder.Redirect.DISCARD).start().waitFor(),
                arguments);
    }

    private Tls load(String certificate, String key) {
        Variables variables = new Variables(Map.of(
                "X_SSL_CERT_FILE",
                folder.resolve(certificate).toString(),
                "X_SSL_CA_FILE",
                folder.resolve(certificate).toString(),
                "X_SSL_KEY_FILE",
                folder.resolve(key).toString(),
                "X_SSL_KEY_PASSWORD",
                "hush"));
        Tls tls = new Tls(variables, "X_");
        variables.check();
        return tls;
    }

    @Test
    void readsEveryKeyFormatAndFollowsChanges() throws IOException, InterruptedException {
        for (String kind : List.of("rsa", "ec -pkeyopt ec_paramgen_curve:P-256", "ed25519")) {
            String name = kind.split(" ")[0];
            openssl("req -x509 -nodes -subj /CN=a -newkey " + kind + " -keyout " + name + ".key -out " + name + ".pem");
            load(name + ".pem", name + ".key");
        }
        openssl("pkey -traditional -in rsa.key -out rsa.old");
        openssl("pkey -traditional -in ec.key -out ec.old");
        openssl("pkcs8 -topk8 -passout pass:hush -in ec.key -out ec.secret");
        load("rsa.pem", "rsa.old");
        load("ec.pem", "ec.old");
        load("ec.pem", "ec.secret");
        Tls tls = load("ec.pem", "ec.key");
        SSLContext first = tls.context();
        openssl("req -x509 -nodes -subj /CN=b -newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout new.key -out ec.pem");
        assertTrue(assertThrows(ServiceException.class, () -> load("ec.pem", "ec.key"))
                .getMessage()
                .contains("does not match"));
        assertEquals(first, tls.context());
        Files.write(folder.resolve("ec.key"), Files.readAllBytes(folder.resolve("new.key")));
        assertNotEquals(first, tls.context());
    }
}
