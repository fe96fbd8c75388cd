// Decides whether two versions of a schema give every key the same bytes, as `key_version` requires. The comparison
// ignores documentation, and is otherwise conservative.

package topology.runtime;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import topology.runtime.codec.AvroResolver;
import topology.runtime.codec.Contract;
import topology.runtime.codec.Json;
import topology.runtime.codec.ProtobufOutline;

final class KeyEncoding {
    private static final Set<String> ANNOTATIONS =
            Set.of("\"title\"", "\"description\"", "\"$comment\"", "\"$schema\"");
    /** Only some clients register these packages as references. */
    private static final Set<String> WELL_KNOWN = Set.of("google.protobuf", "google.type", "confluent.type");

    /** A pair of braces in a message or an enum. The header has the words that open it, as of a {@code oneof}. */
    private record Block(String owner, List<String> header) {}

    private KeyEncoding() {}

    static boolean isIdentical(Contract contract, Registry.Writer registered) {
        List<String> references =
                contract.references().stream().map(Contract.Source::text).toList();
        String kind = contract.kind().name();
        Registry.Writer own = new Registry.Writer(kind, contract.source().text(), references);
        if (!kind.equals(registered.kind())) {
            return false;
        }
        return switch (contract.kind()) {
            case AVRO -> AvroResolver.areIdentical(registered.text(), registered.references(), contract.definition());
            case JSON -> jsonLayout(own).equals(jsonLayout(registered));
            case PROTOBUF -> protobufLayout(own, contract).equals(protobufLayout(registered, contract));
        };
    }

    /** The tokens of a schema and of its references. Their order counts, because properties are written in it. */
    private static List<Object> jsonLayout(Registry.Writer schema) {
        Stream<List<String>> references = schema.references().stream().map(KeyEncoding::jsonTokens);
        return List.of(jsonTokens(schema.text()), references.collect(Collectors.toSet()));
    }

    private static List<String> jsonTokens(String text) {
        List<String> found = new ArrayList<>();
        for (String token : ProtobufOutline.tokens(text)) {
            List<String> last = found.subList(Math.max(0, found.size() - 2), found.size());
            boolean isString = token.startsWith("\"");
            if (isString && last.indexOf(":") == 1 && ANNOTATIONS.contains(last.get(0))) {
                last.clear();
            } else if (!token.equals(",")) {
                found.add(isString ? '"' + Json.parseOrMissing(token).asText(token) + '"' : token);
            }
        }
        return found;
    }

    /** The name of the message at the contract's indexes, and the members of all types that it uses. */
    private static List<Object> protobufLayout(Registry.Writer schema, Contract contract) {
        Map<String, Set<List<String>>> all = new HashMap<>();
        schema.references().forEach(text -> readMembers(text, all));
        readMembers(schema.text(), all);
        Map<String, Set<List<String>>> used = new HashMap<>();
        Deque<String> pending = new ArrayDeque<>(List.of(simple(contract.name())));
        while (!pending.isEmpty()) {
            String name = pending.pop();
            Set<List<String>> members = all.remove(name);
            if (members != null) {
                used.put(name, members);
                members.forEach(pending::addAll);
            }
        }
        byte[] indexes = ProtobufOutline.encode(contract.indexes());
        return List.of(new ProtobufOutline(schema.text()).find(indexes, 0).name(), used);
    }

    /** Adds the words of each field or enum value of a file, by the name of its type. */
    private static void readMembers(String text, Map<String, Set<List<String>>> members) {
        Deque<Block> blocks = new ArrayDeque<>(List.of(new Block("", List.of())));
        List<String> words = new ArrayList<>();
        for (String token : ProtobufOutline.tokens(text)) {
            if (!List.of("{", "}", ";").contains(token)) {
                words.add(token);
                continue;
            }
            Block outer = blocks.element();
            List<String> member = member(outer, words);
            if (!member.isEmpty()) {
                members.putIfAbsent(outer.owner(), new HashSet<>());
                members.get(outer.owner()).add(member);
            }
            String keyword = words.size() == 2 ? words.get(0) : "";
            if (token.equals("{")) {
                boolean isType = keyword.equals("message") || keyword.equals("enum");
                blocks.push(isType ? new Block(words.get(1), List.of()) : new Block(outer.owner(), words));
            } else if (token.equals("}") && blocks.size() > 1) {
                blocks.pop();
            } else if (keyword.equals("package") && WELL_KNOWN.contains(words.get(1))) {
                return;
            }
            words = new ArrayList<>();
        }
    }

    /** The words of a field or an enum value up to its number, and its option {@code packed}. */
    private static List<String> member(Block block, List<String> words) {
        List<String> declaration = words.contains("[") ? words.subList(0, words.indexOf("[")) : words;
        if (!declaration.contains("=") || List.of("option", ",").contains(declaration.get(0))) {
            return List.of();
        }
        List<String> member = new ArrayList<>(block.header());
        declaration.forEach(word -> member.add(simple(word)));
        words.stream().dropWhile(word -> !word.equals("packed")).limit(3).forEach(member::add);
        return member;
    }

    /** Registries qualify the names of types, so only their last part is compared. */
    private static String simple(String name) {
        return name.substring(name.lastIndexOf('.') + 1);
    }
}
