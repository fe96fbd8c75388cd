// Encodes an existing `SpecificRecord` class. Every value also passes through the generated type, which sorts maps and
// refuses malformed bytes, so that keys have the same partitions and the same records are poison.

package topology.runtime.codec;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.DateTimeException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;
import org.apache.avro.io.DatumReader;
import org.apache.avro.io.DatumWriter;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificDatumReader;
import org.apache.avro.specific.SpecificDatumWriter;
import org.apache.avro.specific.SpecificRecord;
import org.apache.avro.specific.SpecificRecordBase;

final class SpecificType<G, T> implements SchemaType<T> {
    private final SchemaType<G> generated;
    private final DatumReader<T> reader;
    private final DatumWriter<T> writer;

    SpecificType(SchemaType<G> generated, Class<T> type) {
        this.generated = generated;
        ClassCheck check = new ClassCheck(generated.contract(), type);
        SpecificRecord sample = instantiate(check);
        Schema schema = sample.getSchema();
        AvroComparison.requireSame(check, schema);
        SpecificData model = new Model(sample);
        reader = new SpecificDatumReader<>(schema, schema, model);
        writer = new SpecificDatumWriter<>(schema, model) {
            /** Avro would write `?` for an unpaired surrogate. */
            @Override
            protected void writeString(Object value, Encoder out) throws IOException {
                if (value instanceof String text) {
                    out.writeBytes(Utf8.encode(text));
                } else {
                    super.writeString(value, out);
                }
            }
        };
    }

    @Override
    public Contract contract() {
        return generated.contract();
    }

    @Override
    public T read(byte[] bytes, int offset) {
        generated.read(bytes, offset);
        try {
            return reader.read(null, DecoderFactory.get().binaryDecoder(bytes, offset, bytes.length - offset, null));
        } catch (IOException
                | AvroRuntimeException
                | ArithmeticException
                | DateTimeException
                | IllegalArgumentException e) {
            throw new DecodeException("the class of `" + contract().name() + "` cannot hold it: " + e.getMessage());
        }
    }

    @Override
    public byte[] write(byte[] prefix, T value) {
        return generated.write(prefix, toGenerated(value));
    }

    private G toGenerated(T value) {
        try {
            ByteArrayOutputStream bytes = new ByteArrayOutputStream(128);
            writer.write(value, EncoderFactory.get().directBinaryEncoder(bytes, null));
            return generated.read(bytes.toByteArray(), 0);
        } catch (IOException | RuntimeException e) {
            throw new EncodeException("cannot encode `" + contract().name() + "`: " + e.getMessage());
        }
    }

    private static SpecificRecord instantiate(ClassCheck check) {
        if (!SpecificRecord.class.isAssignableFrom(check.type())) {
            throw check.refusal("an Avro schema needs a `SpecificRecord` from Avro's compiler");
        }
        try {
            return (SpecificRecord) check.type().getConstructor().newInstance();
        } catch (ReflectiveOperationException e) {
            throw check.refusal("it needs a public constructor without parameters (" + e + ")");
        }
    }

    /**
     * The conversions of a class, and the classes of the types inside it. Avro's own lookup needs a list of trusted
     * packages, because a writer's schema can name any class. This model sees only the schema that is compiled into the
     * application's class; {@link AvroResolver} has converted other versions before.
     */
    private static final class Model extends SpecificData {
        private final Map<String, Class<?>> classes = new ConcurrentHashMap<>();

        Model(SpecificRecord sample) {
            super(sample.getClass().getClassLoader());
            classes.put(sample.getSchema().getFullName(), sample.getClass());
            if (sample instanceof SpecificRecordBase base) {
                base.getSpecificData().getConversions().forEach(this::addLogicalTypeConversion);
            }
            // The defaults of both depend on Avro's version and on system properties.
            setFastReaderEnabled(false);
            setCustomCoders(false);
        }

        @Override
        public Class<?> getClass(Schema schema) {
            return AvroSchemas.isNamed(schema)
                    ? classes.computeIfAbsent(schema.getFullName(), unused -> load(schema))
                    : super.getClass(schema);
        }

        private Class<?> load(Schema schema) {
            try {
                return Class.forName(getClassName(schema), false, getClassLoader());
            } catch (ClassNotFoundException e) {
                return super.getClass(schema);
            }
        }
    }
}
