// A client of the schema registry's REST API.

package topology.runtime;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.net.URI;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import topology.runtime.RegistryException.Reason;
import topology.runtime.codec.Contract;
import topology.runtime.codec.JsonWriter;

final class RegistryClient implements Registry {
    private static final String URL = "TOPOLOGY_SCHEMA_REGISTRY_URL";
    private static final String PREFIX = "TOPOLOGY_SCHEMA_REGISTRY_";
    private static final String MEDIA_TYPE = "application/vnd.schemaregistry.v1+json";
    private static final String GUIDS = "/schemas/guids/";
    private static final int MAX_REFERENCES = 1000;

    private final Map<String, String> headers = new HashMap<>();
    private final @Nullable TokenSource tokens;
    private final Http http;
    private @Nullable String url;

    RegistryClient(Variables variables) {
        Tls tls = new Tls(variables, PREFIX).withSystemAuthorities();
        tokens = TokenSource.read(variables, PREFIX, tls);
        http = new Http(variables, tls);
        headers.putAll(variables.pairs(PREFIX + "HEADERS"));
        headers.put("Accept", MEDIA_TYPE + ", application/json");
        String username = variables.take(PREFIX + "USERNAME");
        String password = variables.take(PREFIX + "PASSWORD", "");
        String written = variables.take(URL);
        URI uri = written == null ? null : Http.parse(written);
        if (uri != null) {
            String host = uri.getRawAuthority().substring(uri.getRawAuthority().lastIndexOf('@') + 1);
            url = uri.getScheme() + "://" + host + uri.getRawPath().replaceAll("/+$", "");
            String login = username != null ? username + ":" + password : Http.login(uri);
            if (login != null) {
                headers.put("Authorization", Http.basic(login));
            }
            if (tls.hasCertificate() && !uri.getScheme().equals("https")) {
                variables.problem(URL, "a client certificate needs an https:// URL");
            }
        } else if (written != null) {
            variables.problem(URL, "expected one URL, such as http://registry:8081");
        }
    }

    @Override
    public int idOf(String subject, Contract contract, String prefix) {
        try {
            // Compilers and registries print one Protobuf file in different notations.
            return ifFound(() -> byText(subject, contract, prefix))
                    .or(() -> contract.kind() == Contract.Kind.PROTOBUF
                            ? newestIdentical(subject, contract)
                            : Optional.empty())
                    .orElseThrow(() -> new RegistryException(Reason.NOT_FOUND, subject));
        } catch (RegistryException e) {
            throw new RegistryException(
                    e.reason(),
                    switch (e.reason()) {
                        case NOT_FOUND ->
                            "schema `" + contract.name() + "` is not registered under subject `" + subject
                                    + "`\n  help: run `topology apply`";
                        case REFUSED -> "cannot look up the schema of subject `" + subject + "`: " + e.getMessage();
                        case UNAVAILABLE -> e.getMessage();
                    });
        }
    }

    private int byText(String subject, Contract contract, String prefix) {
        Map<String, Integer> versions = new HashMap<>();
        for (Contract.Source reference : contract.references()) {
            ReferenceName name = ReferenceName.parse(reference.name(), prefix);
            JsonNode found = lookUp(name.subject(), query(contract, reference, versions, prefix));
            versions.put(reference.name(), number(found, "version"));
        }
        return number(lookUp(subject, query(contract, contract.source(), versions, prefix)), "id");
    }

    /**
     * The id of the newest version of a subject that encodes records like the contract. The id of a key selects its
     * partition, so a key subject must have only one such version.
     */
    private Optional<Integer> newestIdentical(String subject, Contract contract) {
        String path = "/subjects/" + Http.encode(subject) + "/versions";
        JsonNode versions = request(path, null);
        Optional<Integer> found = Optional.empty();
        for (int index = versions.size() - 1; index >= 0; index--) {
            JsonNode body = request(path + "/" + versions.path(index).asInt(), null);
            if (!KeyEncoding.isIdentical(contract, registered(body, subject))) {
                continue;
            }
            if (found.isPresent()) {
                return Optional.empty();
            }
            found = Optional.of(number(body, "id"));
            if (!subject.endsWith("-key")) {
                break;
            }
        }
        return found;
    }

    @Override
    public Writer schema(int id, List<String> subjects) {
        UUID guid = IdHeader.guidOf(id);
        JsonNode body = guid == null ? byId(id, subjects) : request(GUIDS + guid, null);
        String subject = body.path("subject").asText();
        if (guid != null && !body.path("references").isEmpty()) {
            JsonNode ids = request(GUIDS + guid + "/ids", null);
            subject = ":" + ids.path(0).path("context").asText() + ":";
        }
        return registered(body, subject);
    }

    private Writer registered(JsonNode body, String subject) {
        List<String> references = new ArrayList<>();
        addReferences(body, subject, new HashSet<>(), references);
        return new Writer(body.path("schemaType").asText("AVRO"), text(body), references);
    }

    @Override
    public int pinnedId(String subject, int version, Contract contract, String prefix) {
        JsonNode body = versionOrOnly(subject, version);
        int id = number(body, "id");
        // A registry can store the same schema in a notation that the comparison does not recognise.
        if (KeyEncoding.isIdentical(contract, registered(body, subject))
                || ifFound(() -> idOf(subject, contract, prefix)).equals(Optional.of(id))) {
            return id;
        }
        String problem = "encodes keys differently from the service's key schema";
        throw unusable(subject, version, problem + "; build the service with that version's schema");
    }

    /** A version, even if it is soft-deleted. If it does not exist, the subject's only version stands in. */
    private JsonNode versionOrOnly(String subject, int version) {
        String path = "/subjects/" + Http.encode(subject) + "/versions";
        Optional<JsonNode> found = ifFound(() -> request(path + "/" + version + "?deleted=true", null));
        if (found.isPresent()) {
            return found.get();
        }
        String missing = "subject `" + subject + "` is not registered\n  help: run `topology apply`";
        JsonNode versions =
                ifFound(() -> request(path, null)).orElseThrow(() -> new RegistryException(Reason.NOT_FOUND, missing));
        if (versions.size() != 1) {
            String remedy = "override it for this environment, which sets TOPOLOGY_KEY_VERSIONS";
            throw unusable(subject, version, "does not exist; " + remedy);
        }
        return request(path + "/" + versions.path(0).asInt(), null);
    }

    private static <T> Optional<T> ifFound(Supplier<T> request) {
        try {
            return Optional.of(request.get());
        } catch (RegistryException e) {
            if (e.reason() != Reason.NOT_FOUND) {
                throw e;
            }
            return Optional.empty();
        }
    }

    private static RegistryException unusable(String subject, int version, String problem) {
        String message = "`key_version` names version " + version + " of subject `" + subject + "`, which " + problem;
        return new RegistryException(Reason.REFUSED, message);
    }

    private JsonNode byId(int id, List<String> subjects) {
        JsonNode first = null;
        for (String subject : subjects) {
            try {
                JsonNode body = request("/schemas/ids/" + id + "?subject=" + Http.encode(subject), null);
                if (body.path("subject").asText().endsWith(subject)) {
                    return body;
                }
                first = first != null ? first : body;
            } catch (RegistryException e) {
                // Some registries and roles refuse a subject that does not have the id.
                if (e.reason() == Reason.UNAVAILABLE) {
                    throw e;
                }
            }
        }
        return first != null ? first : request("/schemas/ids/" + id, null);
    }

    /** A referenced subject with the context of the referring one, unless it names a context itself. */
    private static String qualified(String subject, String referrer) {
        int end = referrer.startsWith(":.") ? referrer.indexOf(':', 2) : -1;
        return end > 2 && !subject.startsWith(":.") ? referrer.substring(0, end + 1) + subject : subject;
    }

    private void addReferences(JsonNode body, String referrer, Set<String> visited, List<String> found) {
        for (JsonNode reference : body.path("references")) {
            String subject = qualified(reference.path("subject").asText(), referrer);
            if (visited.add(reference.path("name").asText(subject))) {
                if (visited.size() > MAX_REFERENCES) {
                    throw unexpected("a schema of at most 1000 references");
                }
                String path = "/subjects/" + Http.encode(subject) + "/versions/" + number(reference, "version");
                JsonNode inner = request(path + "?deleted=true", null);
                addReferences(inner, subject, visited, found);
                found.add(text(inner));
            }
        }
    }

    /** The fields of {@link Contract.Source#name}. */
    private record ReferenceName(String name, String subject, String relativeSubject) {
        static ReferenceName parse(String text, String prefix) {
            String[] fields = text.replace("${prefix}", prefix).split("\t", -1);
            String subject = fields.length > 1 ? fields[1] : prefix + text;
            return new ReferenceName(fields[0], subject, fields.length > 3 ? fields[3] : subject);
        }
    }

    /** The registry finds a schema only if its references and their versions match. */
    private static JsonNode query(
            Contract contract, Contract.Source source, Map<String, Integer> versions, String prefix) {
        ObjectNode query = JsonNodeFactory.instance.objectNode().put("schema", source.text());
        if (contract.kind() != Contract.Kind.AVRO) {
            query.put("schemaType", contract.kind().name());
        }
        if (!source.refersTo().isEmpty()) {
            ArrayNode references = query.putArray("references");
            for (String name : source.refersTo()) {
                int version = versions.getOrDefault(name, 1);
                ReferenceName reference = ReferenceName.parse(name, prefix);
                references
                        .addObject()
                        .put("name", reference.name())
                        .put("subject", reference.relativeSubject())
                        .put("version", version);
            }
        }
        return query;
    }

    private JsonNode lookUp(String subject, JsonNode query) {
        return request("/subjects/" + Http.encode(subject), JsonWriter.toText(query));
    }

    private JsonNode request(String path, @Nullable String body) {
        if (url == null) {
            throw new RegistryException(Reason.REFUSED, URL + " is not set, but a topic of this service uses a schema");
        }
        Map<String, String> all = new HashMap<>(headers);
        all.put("Content-Type", MEDIA_TYPE);
        Http.Response response;
        try {
            if (tokens != null) {
                all.put("Authorization", "Bearer " + tokens.current().value());
            }
            response = http.send(URI.create(url + path), all, body);
        } catch (IOException e) {
            throw new RegistryException(Reason.UNAVAILABLE, "no response from " + url + ": " + Failure.describe(e));
        }
        int status = response.status();
        if (status / 100 == 2) {
            return response.body();
        }
        // A registry reports a missing resource with a code such as 40403; a plain 404 means a wrong URL,
        // or a registry without GUIDs.
        if (status == 404 && (response.body().path("error_code").asInt(404) != 404 || path.startsWith(GUIDS))) {
            throw new RegistryException(Reason.NOT_FOUND, path + " was not found");
        }
        String message = status / 100 == 3
                ? "it has moved; set " + URL + " to the new address"
                : response.body().path("message").asText("no message");
        boolean isPermanent = status < 500 && status != 408 && status != 425 && status != 429;
        throw new RegistryException(
                isPermanent ? Reason.REFUSED : Reason.UNAVAILABLE,
                url + " responded with status " + status + ": " + Http.redact(message, all.get("Authorization")));
    }

    private int number(JsonNode body, String name) {
        if (!body.path(name).isInt()) {
            throw unexpected("the field `" + name + "`");
        }
        return body.path(name).intValue();
    }

    private String text(JsonNode body) {
        if (!body.path("schema").isTextual()) {
            throw unexpected("a schema");
        }
        return body.path("schema").textValue();
    }

    private RegistryException unexpected(String expected) {
        return new RegistryException(Reason.UNAVAILABLE, url + " did not return " + expected);
    }
}
