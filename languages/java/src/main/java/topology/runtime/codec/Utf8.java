// Strict UTF-8. The JDK's conversions replace malformed input without an error.

package topology.runtime.codec;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/** Converts between strings and UTF-8, and refuses malformed input. */
public final class Utf8 {
    /** The order of the UTF-8 bytes, in which all languages write the keys of a map. */
    static final Comparator<String> ORDER = Utf8::compare;

    private Utf8() {}

    /** Decodes a range of bytes. */
    public static String decode(byte[] bytes, int offset, int length) {
        String text = new String(bytes, offset, length, StandardCharsets.UTF_8);
        if (text.indexOf('\uFFFD') >= 0) {
            try {
                StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes, offset, length));
            } catch (CharacterCodingException e) {
                throw new DecodeException("a string is not UTF-8");
            }
        }
        return text;
    }

    /** Encodes a string. */
    public static byte[] encode(String text) {
        int at = unpairedSurrogate(text);
        if (at >= 0) {
            throw new EncodeException("a string has an unpaired surrogate at index " + at);
        }
        return text.getBytes(StandardCharsets.UTF_8);
    }

    /** The index of the first character that UTF-8 cannot encode, or -1. */
    static int unpairedSurrogate(String text) {
        for (int at = 0; at < text.length(); at++) {
            if (Character.isSurrogate(text.charAt(at)) && Character.isBmpCodePoint(text.codePointAt(at++))) {
                return at - 1;
            }
        }
        return -1;
    }

    /** The entries of a map, in the order of their keys. */
    static <T> Collection<Map.Entry<String, T>> sorted(Map<String, T> map) {
        if (map.size() < 2) {
            return map.entrySet();
        }
        List<Map.Entry<String, T>> entries = new ArrayList<>(map.entrySet());
        entries.sort(Map.Entry.comparingByKey(ORDER));
        return entries;
    }

    private static int compare(String left, String right) {
        for (int at = 0; at < left.length() && at < right.length(); at++) {
            if (left.charAt(at) != right.charAt(at)) {
                return left.codePointAt(at) - right.codePointAt(at);
            }
        }
        return left.length() - right.length();
    }
}
