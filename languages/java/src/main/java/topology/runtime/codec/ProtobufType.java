// Encodes the classes of protoc. A package without Protobuf schemas has no file that needs protobuf-java.

package topology.runtime.codec;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import com.google.protobuf.UnknownFieldSet;
import com.google.protobuf.WireFormat;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;

/** The type of a Protobuf message. */
public final class ProtobufType<T extends Message> implements SchemaType<T> {
    private final Contract contract;
    private final Parser<T> parser;
    private final boolean isKey;

    /** Creates the type from the parser of a class that protoc has generated. */
    public ProtobufType(Contract contract, Parser<T> parser) {
        this(contract, parser, false);
    }

    private ProtobufType(Contract contract, Parser<T> parser, boolean isKey) {
        this.contract = contract;
        this.parser = parser;
        this.isKey = isKey;
    }

    @Override
    public Contract contract() {
        return contract;
    }

    @Override
    public SchemaType<T> forKeys() {
        return new ProtobufType<>(contract, DiscardUnknownFieldsParser.wrap(parser), true);
    }

    @Override
    public <C> SchemaType<C> withClass(Class<C> type) {
        ClassCheck check = new ClassCheck(contract, type);
        Message sample = defaultInstance(check);
        try {
            Message own = parser.parsePartialFrom(ByteString.EMPTY);
            ProtobufComparison.requireSame(check, own.getDescriptorForType(), sample.getDescriptorForType());
        } catch (InvalidProtocolBufferException e) {
            throw new AssertionError("no bytes are a partial message of every type", e);
        }
        // The parser belongs to an instance of this very class.
        @SuppressWarnings("unchecked")
        SchemaType<C> bound = (SchemaType<C>) new ProtobufType<>(contract, sample.getParserForType());
        return isKey ? bound.forKeys() : bound;
    }

    private static Message defaultInstance(ClassCheck check) {
        try {
            return (Message) check.type().getMethod("getDefaultInstance").invoke(null);
        } catch (ReflectiveOperationException | ClassCastException e) {
            throw check.refusal("a Protobuf schema needs a message class from protoc, without the option `lite`");
        } catch (LinkageError e) {
            throw check.refusal("it cannot be loaded: " + (e.getCause() == null ? e : e.getCause())
                    + "\n  help: select a protobuf-java that is at least as new as the protoc that generated the class");
        }
    }

    @Override
    public T read(byte[] bytes, int offset) {
        try {
            return parser.parseFrom(bytes, offset, bytes.length - offset);
        } catch (InvalidProtocolBufferException e) {
            throw new DecodeException(e.getMessage());
        }
    }

    @Override
    public byte[] write(byte[] prefix, T value) {
        try {
            byte[] bytes = Arrays.copyOf(prefix, prefix.length + value.getSerializedSize());
            value.writeTo(CodedOutputStream.newInstance(bytes, prefix.length, bytes.length - prefix.length));
            checkStrings(value, bytes, prefix.length);
            return isKey ? ByteString.copyFrom(prefix).concat(asKey(value)).toByteArray() : bytes;
        } catch (IOException e) {
            throw new EncodeException("cannot encode `" + contract.name() + "`: " + e.getMessage());
        }
    }

    /** protobuf-java writes `?` for an unpaired surrogate, so a message with that byte is read back and compared. */
    private static void checkStrings(Message value, byte[] bytes, int offset) throws IOException {
        int at = offset;
        while (at < bytes.length && bytes[at] != '?') {
            at++;
        }
        if (at < bytes.length
                && !value.equals(value.getParserForType().parsePartialFrom(bytes, offset, bytes.length - offset))) {
            throw new IOException("a string has an unpaired surrogate");
        }
    }

    /**
     * Protobuf defines no canonical encoding, so this is that of Rust services: a oneof has the position of its lowest
     * number, map entries are sorted and omit their zero parts, -0.0 counts as zero, and unknown fields are dropped.
     */
    private static ByteString asKey(Message message) throws IOException {
        ByteString.Output bytes = ByteString.newOutput();
        CodedOutputStream out = CodedOutputStream.newInstance(bytes, 128);
        List<FieldDescriptor> fields = new ArrayList<>(message.getAllFields().keySet());
        fields.sort(Comparator.comparingInt(ProtobufType::position));
        for (FieldDescriptor field : fields) {
            Object value = message.getField(field);
            if (isZero(value) && !field.hasPresence()) {
                continue;
            }
            if (field.getJavaType() != FieldDescriptor.JavaType.MESSAGE) {
                message.newBuilderForType()
                        .setField(field, value)
                        .buildPartial()
                        .writeTo(out);
                continue;
            }
            List<Object> items = new ArrayList<>(field.isRepeated() ? (List<?>) value : List.of(value));
            if (field.isMapField()) {
                items.sort(byKey(field.getMessageType().findFieldByNumber(1)));
            }
            for (Object item : items) {
                ByteString body = field.isMapField() ? entry((Message) item) : asKey((Message) item);
                if (field.getType() == FieldDescriptor.Type.GROUP) {
                    out.writeTag(field.getNumber(), WireFormat.WIRETYPE_START_GROUP);
                    out.writeRawBytes(body);
                    out.writeTag(field.getNumber(), WireFormat.WIRETYPE_END_GROUP);
                } else {
                    out.writeBytes(field.getNumber(), body);
                }
            }
        }
        out.flush();
        return bytes.toByteString();
    }

    private static ByteString entry(Message entry) throws IOException {
        ByteString.Output bytes = ByteString.newOutput();
        CodedOutputStream out = CodedOutputStream.newInstance(bytes, 128);
        UnknownFieldSet parts = UnknownFieldSet.parseFrom(entry.toByteString());
        for (FieldDescriptor field : entry.getDescriptorForType().getFields()) {
            Object value = entry.getField(field);
            if (value instanceof Message message) {
                ByteString body = asKey(message);
                if (!body.isEmpty()) {
                    out.writeBytes(field.getNumber(), body);
                }
            } else if (!isZero(value) && !value.equals(field.getDefaultValue())) {
                parts.getField(field.getNumber()).writeTo(field.getNumber(), out);
            }
        }
        out.flush();
        return bytes.toByteString();
    }

    private static boolean isZero(Object value) {
        return value instanceof Number number && number.doubleValue() == 0;
    }

    private static int position(FieldDescriptor field) {
        return field.getContainingOneof() == null
                ? field.getNumber()
                : field.getContainingOneof().getFields().stream()
                        .mapToInt(FieldDescriptor::getNumber)
                        .min()
                        .orElse(0);
    }

    private static Comparator<Object> byKey(FieldDescriptor key) {
        Comparator<Object> order =
                switch (key.getType()) {
                    case STRING -> Comparator.comparing(String.class::cast, Utf8.ORDER);
                    case BOOL -> Comparator.comparing(Boolean.class::cast);
                    case UINT32, FIXED32 -> Comparator.comparing(Integer.class::cast, Integer::compareUnsigned);
                    case UINT64, FIXED64 -> Comparator.comparing(Long.class::cast, Long::compareUnsigned);
                    default -> Comparator.comparingLong(number -> ((Number) number).longValue());
                };
        return Comparator.comparing(entry -> ((Message) entry).getField(key), order);
    }
}
