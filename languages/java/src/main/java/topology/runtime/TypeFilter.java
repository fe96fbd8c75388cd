// Recognises the values of a type that the topic does not declare, without decoding them.
//
// A value that may be a version of a declared type is never one of them, so that it fails if it cannot be decoded.
// Names are therefore compared as in Avro's schema resolution: without their namespaces, and with their aliases.

package topology.runtime;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.header.Header;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import topology.runtime.codec.Contract;
import topology.runtime.codec.DecodeException;
import topology.runtime.codec.Json;
import topology.runtime.codec.ProtobufOutline;

final class TypeFilter {
    private static final Logger LOG = LoggerFactory.getLogger(TypeFilter.class);
    /** The most types that are logged for a topic. A header can have any number of values. */
    private static final int MAX_LOGGED = 100;

    private final TopicBinding<?, ?> binding;
    /** The header that names the type of a value; null if its schema id does. */
    private final @Nullable String header;
    /** The values of that header, or else the unqualified names and aliases of the schemas. */
    private final Set<String> declared = new HashSet<>();

    private final Set<String> kinds = new HashSet<>();
    private final Map<Registry.Writer, Function<byte[], @Nullable String>> namings = new ConcurrentHashMap<>();
    private final Set<String> logged = ConcurrentHashMap.newKeySet();

    TypeFilter(TopicBinding<?, ?> binding, @Nullable String header) {
        this.binding = binding;
        this.header = header;
        if (header != null) {
            binding.topic.writing.headers().stream()
                    .flatMap(List::stream)
                    .filter(it -> it.getKey().equals(header))
                    .forEach(it -> declared.add(it.getValue()));
            return;
        }
        for (Format.Alternative<?, ?> alternative : binding.topic.value.alternatives()) {
            Contract contract = alternative.type().contract();
            kinds.add(contract.kind().name());
            declared.add(unqualified(contract.name()));
            declared.addAll(aliases(contract.definition()));
        }
    }

    /** Whether the consumer ignores a record. It waits for the registry if the schema id is new. */
    boolean ignores(ConsumerRecord<byte[], byte[]> record, Waiter waiter, long arrived) {
        if (record.value() == null) {
            return false;
        }
        String name = header != null ? undeclaredText(record) : undeclaredSchema(record, waiter, arrived);
        if (name != null && logged.size() < MAX_LOGGED && logged.add(name)) {
            String printable = name.replaceAll("\\p{Cntrl}", "?");
            LOG.info("{}: ignoring the records of the undeclared type `{}`", binding.name(), printable);
        }
        return name != null;
    }

    private @Nullable String undeclaredText(ConsumerRecord<byte[], byte[]> record) {
        Header found = record.headers().lastHeader(header);
        String text = found == null || found.value() == null ? "" : new String(found.value(), StandardCharsets.UTF_8);
        return text.isEmpty() || declared.contains(text) ? null : text;
    }

    /** A program may have copied an id header from another record, so the payload's own id must not contradict it. */
    private @Nullable String undeclaredSchema(ConsumerRecord<byte[], byte[]> record, Waiter waiter, long arrived) {
        byte[] payload = record.value();
        byte[] prefixed = IdHeader.withPrefix(record.headers().lastHeader(IdHeader.VALUE), payload);
        byte[] framed = prefixed != null ? prefixed : payload;
        String name = undeclared(binding.valueWriter(framed, waiter, arrived), framed);
        if (name == null || prefixed == null) {
            return name;
        }
        Registry.Writer own = binding.valueWriter(payload, waiter, arrived);
        return own == null || undeclared(own, payload) != null ? name : null;
    }

    /** The name of a framed payload's type, if that is certainly not declared. */
    private @Nullable String undeclared(Registry.@Nullable Writer writer, byte[] framed) {
        String name = writer == null
                ? null
                : namings.computeIfAbsent(writer, this::naming).apply(framed);
        return name == null || name.isEmpty() || declared.contains(unqualified(name)) ? null : name;
    }

    private Function<byte[], @Nullable String> naming(Registry.Writer writer) {
        if (!kinds.contains(writer.kind()) || aliases(writer.text()).stream().anyMatch(declared::contains)) {
            return unused -> null;
        }
        if (!writer.kind().equals(Contract.Kind.PROTOBUF.name())) {
            String name = writer.recordName();
            return unused -> name;
        }
        ProtobufOutline outline = new ProtobufOutline(writer.text());
        return framed -> {
            try {
                // Indexes that the file lacks are described in words.
                String name = outline.find(framed, FramedCodec.HEADER_LENGTH).name();
                return name.contains(" ") ? null : name;
            } catch (DecodeException e) {
                return null;
            }
        };
    }

    /** The unqualified aliases of the root of an Avro schema. */
    private static List<String> aliases(String schema) {
        List<String> aliases = new ArrayList<>();
        Json.parseOrMissing(schema).path("aliases").forEach(alias -> aliases.add(unqualified(alias.asText())));
        return aliases;
    }

    private static String unqualified(String name) {
        return name.substring(name.lastIndexOf('.') + 1);
    }
}
