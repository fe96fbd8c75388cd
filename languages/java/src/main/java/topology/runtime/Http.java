// Sends the requests to the registry and to identity providers. It follows no redirect, which would send credentials
// elsewhere, and chooses a proxy as curl does.

package topology.runtime;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.math.BigInteger;
import java.net.Authenticator;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.PasswordAuthentication;
import java.net.Proxy;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.URLEncoder;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.HttpsURLConnection;
import org.jspecify.annotations.Nullable;
import topology.runtime.codec.Json;

final class Http {
    private static final int TIMEOUT_MILLIS = 5000;
    private static final int MAX_BYTES = 64 << 20;
    private static final Pattern ADDRESS = Pattern.compile("\\d+(\\.\\d+){3}|[0-9a-f:]*:[0-9a-f:.]*");

    record Response(int status, JsonNode body) {}

    private final Variables variables;
    private final Tls tls;

    Http(Variables variables, Tls tls) {
        this.variables = variables;
        this.tls = tls;
    }

    /** Sends a POST request if there is a body, and otherwise a GET request. */
    Response send(URI uri, Map<String, String> headers, @Nullable String body) throws IOException {
        URI proxy = proxyFor(uri);
        HttpURLConnection connection = open(uri, proxy);
        connection.setConnectTimeout(TIMEOUT_MILLIS);
        connection.setReadTimeout(TIMEOUT_MILLIS);
        connection.setInstanceFollowRedirects(false);
        headers.forEach(connection::setRequestProperty);
        if (connection instanceof HttpsURLConnection secure) {
            secure.setSSLSocketFactory(tls.context().getSocketFactory());
        }
        try {
            if (body != null) {
                connection.setDoOutput(true);
                try (OutputStream out = connection.getOutputStream()) {
                    out.write(body.getBytes(StandardCharsets.UTF_8));
                }
            }
            int status = connection.getResponseCode();
            try (InputStream in = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
                String text = in == null ? "" : new String(in.readNBytes(MAX_BYTES), StandardCharsets.UTF_8);
                return new Response(status, Json.parseOrMissing(text));
            }
        } catch (IOException e) {
            throw proxy == null ? e : new IOException("through the proxy " + proxy.getHost(), e);
        }
    }

    private static HttpURLConnection open(URI uri, @Nullable URI proxy) throws IOException {
        if (proxy == null) {
            return (HttpURLConnection) uri.toURL().openConnection();
        }
        if (!proxy.getScheme().equals("http") || proxy.getHost() == null) {
            throw new IOException("Java services need an http:// proxy; set `no_proxy` to connect directly");
        }
        InetSocketAddress address = new InetSocketAddress(proxy.getHost(), proxy.getPort() < 0 ? 80 : proxy.getPort());
        String login = login(proxy);
        if (login != null) {
            // By default, the JDK sends no login with CONNECT.
            System.getProperties().putIfAbsent("jdk.http.auth.tunneling.disabledSchemes", "");
        }
        HttpURLConnection connection =
                (HttpURLConnection) uri.toURL().openConnection(new Proxy(Proxy.Type.HTTP, address));
        connection.setAuthenticator(new Authenticator() {
            @Override
            protected @Nullable PasswordAuthentication getPasswordAuthentication() {
                if (login == null || getRequestorType() != RequestorType.PROXY) {
                    return null;
                }
                String[] parts = login.split(":", 2);
                return new PasswordAuthentication(parts[0], parts[1].toCharArray());
            }
        });
        return connection;
    }

    @Nullable
    URI proxyFor(URI uri) {
        String host =
                uri.getRawAuthority().replaceAll(".*@|:\\d+$|[\\[\\]]", "").toLowerCase(Locale.ROOT);
        String direct = "localhost,127.0.0.0/8,::1,"
                + first("no_proxy", "NO_PROXY").findFirst().orElse("");
        if (Stream.of(direct.toLowerCase(Locale.ROOT).split("[,\\s]+")).anyMatch(entry -> covers(entry, host))) {
            return null;
        }
        Stream<String> proxies = uri.getScheme().equals("https")
                ? first("https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY")
                : first("http_proxy", "all_proxy", "ALL_PROXY");
        // A CGI server sets HTTP_PROXY from the request header `Proxy`.
        if (uri.getScheme().equals("http") && variables.peek("REQUEST_METHOD") == null) {
            proxies = Stream.concat(proxies, first("HTTP_PROXY"));
        }
        return proxies.map(text -> parse(text.contains("://") ? text : "http://" + text))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    private Stream<String> first(String... names) {
        return Stream.of(names).map(variables::peek).filter(Objects::nonNull);
    }

    /** Whether an entry of {@code no_proxy} applies to a host. */
    private static boolean covers(String entry, String host) {
        String[] range = entry.replaceAll("[\\[\\]]", "").split("/", 2);
        if (ADDRESS.matcher(range[0]).matches() && ADDRESS.matcher(host).matches()) {
            try {
                byte[] network = InetAddress.getByName(range[0]).getAddress();
                byte[] address = InetAddress.getByName(host).getAddress();
                int free = range.length == 1 ? 0 : Byte.SIZE * network.length - Integer.parseInt(range[1]);
                return network.length == address.length
                        && new BigInteger(1, network)
                                        .xor(new BigInteger(1, address))
                                        .bitLength()
                                <= free;
            } catch (UnknownHostException | NumberFormatException e) {
                return false;
            }
        }
        String domain = entry.replaceFirst("^\\*?\\.", "");
        return entry.endsWith("*")
                ? host.startsWith(entry.substring(0, entry.length() - 1))
                : host.equals(domain) || host.endsWith("." + domain);
    }

    /** Returns null unless the text is an http:// or https:// URL. */
    static @Nullable URI parse(String text) {
        try {
            URI uri = new URI(text);
            boolean isHttp = "http".equals(uri.getScheme()) || "https".equals(uri.getScheme());
            return isHttp
                            && uri.getRawAuthority() != null
                            && !uri.getRawAuthority().contains(",")
                    ? uri
                    : null;
        } catch (URISyntaxException e) {
            return null;
        }
    }

    /** The login in a URL, as {@code user:password}. */
    static @Nullable String login(URI uri) {
        int end = uri.getAuthority().lastIndexOf('@');
        String login = end < 0 ? null : uri.getAuthority().substring(0, end);
        return login == null || login.contains(":") ? login : login + ":";
    }

    static String basic(String login) {
        return "Basic " + Base64.getEncoder().encodeToString(login.getBytes(StandardCharsets.UTF_8));
    }

    static String encode(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }

    /** Removes the credentials of an {@code Authorization} header from a response, which may repeat them. */
    static String redact(String text, @Nullable String authorization) {
        return authorization == null
                ? text
                : text.replace(authorization.substring(authorization.indexOf(' ') + 1), "***");
    }
}
