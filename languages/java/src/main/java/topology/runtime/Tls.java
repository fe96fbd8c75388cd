// Builds TLS contexts from PEM files, and builds them again when a file changes. Kafka's own PEM support reads the
// files once, and accepts only PKCS #8 keys.

package topology.runtime;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.crypto.Cipher;
import javax.crypto.EncryptedPrivateKeyInfo;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

final class Tls {
    private static final Logger LOG = LoggerFactory.getLogger(Tls.class);
    private static final Pattern KEY =
            Pattern.compile("-----BEGIN ([A-Z ]*)PRIVATE KEY-----(.*?)-----END", Pattern.DOTALL);
    private static final Pattern CERTIFICATE =
            Pattern.compile("-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----", Pattern.DOTALL);
    private static final char[] NO_PASSWORD = {};

    private final @Nullable String caFile;
    private final @Nullable String certFile;
    private final @Nullable String keyFile;
    private final @Nullable String keyPassword;
    private final boolean trustsSystem;
    private List<String> loaded = List.of();
    private @Nullable SSLContext context;

    Tls(Variables variables, String prefix) {
        caFile = variables.take(prefix + "SSL_CA_FILE", variables.take("TOPOLOGY_SSL_CA_FILE"));
        certFile = variables.take(prefix + "SSL_CERT_FILE");
        keyFile = variables.take(prefix + "SSL_KEY_FILE");
        keyPassword = variables.take(prefix + "SSL_KEY_PASSWORD");
        trustsSystem = false;
        if (certFile != null || keyFile != null) {
            variables.require(prefix + "SSL_CERT_FILE", prefix + "SSL_KEY_FILE");
            variables.require(prefix + "SSL_KEY_FILE", prefix + "SSL_CERT_FILE");
        }
        if ((certFile == null) == (keyFile == null) && isConfigured()) {
            try {
                context();
            } catch (IOException e) {
                variables.problem(prefix + "SSL_*", Failure.describe(e));
            }
        }
    }

    private Tls(Tls other, boolean hasCertificate) {
        caFile = other.caFile;
        certFile = hasCertificate ? other.certFile : null;
        keyFile = hasCertificate ? other.keyFile : null;
        keyPassword = other.keyPassword;
        trustsSystem = true;
    }

    /** For HTTPS, whose servers are verified with the system's authorities too. */
    Tls withSystemAuthorities() {
        return new Tls(this, true);
    }

    /** For an identity provider, which is not sent the client's certificate. */
    Tls withoutCertificate() {
        return new Tls(this, false);
    }

    boolean hasCertificate() {
        return certFile != null;
    }

    boolean isConfigured() {
        return caFile != null || certFile != null;
    }

    /** The context for a new connection. While the files are being replaced, it is the previous one. */
    synchronized SSLContext context() throws IOException {
        try {
            List<String> texts = List.of(read(caFile), read(certFile), read(keyFile));
            if (context == null || !texts.equals(loaded)) {
                SSLContext fresh = SSLContext.getInstance("TLS");
                KeyManager[] keys = certFile == null ? null : keys(texts.get(1), texts.get(2));
                fresh.init(keys, trust(texts.get(0)).getTrustManagers(), null);
                context = fresh;
                loaded = texts;
            }
        } catch (IOException | GeneralSecurityException | IllegalArgumentException e) {
            if (context == null) {
                throw new IOException("cannot use the certificate files", e);
            }
            LOG.warn("cannot use the changed certificate files, so the previous ones apply: {}", Failure.describe(e));
        }
        return context;
    }

    private static String read(@Nullable String file) throws IOException {
        try {
            return file == null ? "" : Files.readString(Path.of(file), StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            throw new IOException("cannot read `" + file + "` (" + e.getClass().getSimpleName() + ")");
        }
    }

    private TrustManagerFactory trust(String pem) throws IOException, GeneralSecurityException {
        TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        List<X509Certificate> authorities = caFile == null ? new ArrayList<>() : certificates(pem, caFile);
        if (caFile == null || trustsSystem) {
            factory.init((KeyStore) null);
            authorities.addAll(List.of(((X509TrustManager) factory.getTrustManagers()[0]).getAcceptedIssuers()));
        }
        KeyStore store = emptyStore();
        for (X509Certificate authority : authorities) {
            store.setCertificateEntry("authority" + store.size(), authority);
        }
        factory.init(store);
        return factory;
    }

    private KeyManager[] keys(String certificates, String key) throws IOException, GeneralSecurityException {
        List<X509Certificate> chain = certificates(certificates, certFile);
        X509Certificate own = chain.get(0);
        if (own.getNotAfter().toInstant().isBefore(Instant.now())) {
            throw new IOException("the certificate in `" + certFile + "` expired at "
                    + own.getNotAfter().toInstant());
        }
        PrivateKey privateKey =
                KeyFactory.getInstance(own.getPublicKey().getAlgorithm()).generatePrivate(pkcs8(key, own));
        Signature signature = Signature.getInstance(
                switch (privateKey.getAlgorithm()) {
                    case "RSA" -> "SHA256withRSA";
                    case "EC" -> "SHA256withECDSA";
                    default -> privateKey.getAlgorithm();
                });
        signature.initSign(privateKey);
        signature.update((byte) 0);
        byte[] signed = signature.sign();
        signature.initVerify(own.getPublicKey());
        signature.update((byte) 0);
        if (!signature.verify(signed)) {
            throw new IOException("the key in `" + keyFile + "` does not match the certificate in `" + certFile + "`");
        }
        KeyStore store = emptyStore();
        store.setKeyEntry("client", privateKey, NO_PASSWORD, chain.toArray(new Certificate[0]));
        KeyManagerFactory factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        factory.init(store, NO_PASSWORD);
        return factory.getKeyManagers();
    }

    private PKCS8EncodedKeySpec pkcs8(String pem, X509Certificate own) throws IOException, GeneralSecurityException {
        Matcher block = KEY.matcher(pem);
        if (!block.find() || block.group(2).contains("Proc-Type")) {
            throw new IOException("`" + keyFile + "` has no private key that Java can read; convert it with `openssl "
                    + "pkcs8 -topk8`");
        }
        byte[] der = Base64.getMimeDecoder().decode(block.group(2));
        if (block.group(1).isEmpty()) {
            return new PKCS8EncodedKeySpec(der);
        }
        if (block.group(1).startsWith("ENCRYPTED")) {
            return decrypt(new EncryptedPrivateKeyInfo(der));
        }
        // An RSA or EC key lacks only the version and the algorithm, with which the public key begins.
        byte[] publicKey = own.getPublicKey().getEncoded();
        int start = 2 + (publicKey[1] < 0 ? publicKey[1] & 0x7f : 0);
        ByteArrayOutputStream content = new ByteArrayOutputStream();
        content.write(new byte[] {2, 1, 0});
        content.write(publicKey, start, 2 + publicKey[start + 1]);
        content.write(element(0x04, der));
        return new PKCS8EncodedKeySpec(element(0x30, content.toByteArray()));
    }

    private PKCS8EncodedKeySpec decrypt(EncryptedPrivateKeyInfo info) throws IOException {
        if (keyPassword == null) {
            throw new IOException("the key in `" + keyFile + "` is encrypted, but its password is not set");
        }
        try {
            AlgorithmParameters parameters = info.getAlgParameters();
            // Only the parameters of PBES2 name its cipher.
            String algorithm = parameters.toString().startsWith("PBEWith") ? parameters.toString() : info.getAlgName();
            Cipher cipher = Cipher.getInstance(algorithm);
            PBEKeySpec password = new PBEKeySpec(keyPassword.toCharArray());
            cipher.init(
                    Cipher.DECRYPT_MODE, SecretKeyFactory.getInstance(algorithm).generateSecret(password), parameters);
            return info.getKeySpec(cipher);
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot decrypt the key in `" + keyFile + "`; check its password", e);
        }
    }

    /** A DER element with the shortest form of its length. */
    private static byte[] element(int tag, byte[] content) {
        ByteBuffer der = ByteBuffer.allocate(content.length + 4).put((byte) tag);
        if (content.length > 0xff) {
            der.put((byte) 0x82).put((byte) (content.length >> Byte.SIZE));
        } else if (content.length > 0x7f) {
            der.put((byte) 0x81);
        }
        der.put((byte) content.length).put(content);
        return Arrays.copyOf(der.array(), der.position());
    }

    private static List<X509Certificate> certificates(String pem, @Nullable String file)
            throws IOException, GeneralSecurityException {
        List<X509Certificate> found = new ArrayList<>();
        for (Matcher block = CERTIFICATE.matcher(pem); block.find(); ) {
            InputStream in = new ByteArrayInputStream(block.group().getBytes(StandardCharsets.ISO_8859_1));
            found.add((X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(in));
        }
        if (found.isEmpty()) {
            throw new IOException("`" + file + "` has no PEM certificate");
        }
        return found;
    }

    private static KeyStore emptyStore() throws IOException, GeneralSecurityException {
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        return store;
    }
}
