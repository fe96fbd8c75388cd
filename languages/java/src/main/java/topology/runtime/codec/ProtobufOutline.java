// Identifies the message of a Protobuf record. A record carries the position of its message in the writer's file, and
// another version of the file may order the messages differently, so they are matched by name.

package topology.runtime.codec;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** The messages of a {@code .proto} file, by their message indexes. */
public final class ProtobufOutline {
    private static final int MAX_INDEXES = 100;
    private static final Pattern TOKEN = Pattern.compile(
            "//[^\\n]*+|/\\*.*?\\*/|\"(?:[^\"\\\\]++|\\\\.)*+\"|'(?:[^'\\\\]++|\\\\.)*+'|[\\w.]++|\\S", Pattern.DOTALL);

    private record Node(String name, List<Node> inner) {}

    /**
     * The message of a record.
     *
     * @param name its full name, or its indexes if the file has no such message
     * @param offset where the encoded message begins
     */
    public record Found(String name, int offset) {}

    private final Node root = new Node("", new ArrayList<>());
    private String prefix = "";

    /** Parses only the names of the package and of the messages. */
    public ProtobufOutline(String text) {
        Deque<Node> around = new ArrayDeque<>(List.of(root));
        List<String> words = new ArrayList<>();
        for (String token : tokens(text)) {
            if (token.equals("{")) {
                around.push(open(around.element(), words));
            } else if (token.equals("}") && around.size() > 1) {
                around.pop();
            } else if (token.equals(";")) {
                if (around.size() == 1 && words.size() == 2 && words.get(0).equals("package")) {
                    prefix = words.get(1) + ".";
                }
            } else {
                words.add(token);
                continue;
            }
            words.clear();
        }
    }

    /** The words, strings and other characters of a schema, without comments. */
    public static List<String> tokens(String text) {
        return TOKEN.matcher(text)
                .results()
                .map(MatchResult::group)
                .filter(token -> !token.startsWith("//") && !token.startsWith("/*"))
                .toList();
    }

    /** The message that a block declares, or else the enclosing message. */
    private static Node open(Node outer, List<String> words) {
        int equals = words.indexOf("=");
        boolean isGroup = (equals == 2 || equals == 3) && words.get(equals - 2).equals("group");
        if (!isGroup && (words.size() != 2 || !words.get(0).equals("message"))) {
            return outer;
        }
        Node message = new Node(words.get(isGroup ? equals - 1 : 1), new ArrayList<>());
        outer.inner().add(message);
        return message;
    }

    /** Encodes message indexes. Those of the first message of a file are a single zero. */
    public static byte[] encode(List<Integer> indexes) {
        AvroWriter out = new AvroWriter(new byte[0]);
        if (!indexes.equals(List.of(0))) {
            out.writeLong(indexes.size());
        }
        indexes.forEach(out::writeLong);
        return out.toByteArray();
    }

    /** Reads the message indexes at an offset. */
    public Found find(byte[] bytes, int offset) {
        AvroReader in = new AvroReader(bytes, offset);
        int count = in.readIndex(MAX_INDEXES + 1);
        List<Integer> indexes = new ArrayList<>();
        do {
            indexes.add(count == 0 ? 0 : in.readIndex(Integer.MAX_VALUE));
        } while (indexes.size() < count);
        List<String> names = new ArrayList<>();
        Node message = root;
        for (int index : indexes) {
            if (index >= message.inner().size()) {
                return new Found("message " + indexes, in.position());
            }
            message = message.inner().get(index);
            names.add(message.name());
        }
        return new Found(prefix + String.join(".", names), in.position());
    }
}
