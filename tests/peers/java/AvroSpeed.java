// Benchmarks Apache Avro after a warm-up. Each input line is a schema. Each output line has the name of a measurement,
// and the minimum and the median of its samples in nanoseconds.
//
// - "print", "form": parse the last schema, and format it as text or in Parsing Canonical Form.
// - "read": parse all schemas, and check that the last can read the data of each of the others.
// - "compare": run the same check on schemas that are already parsed.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.SchemaCompatibility.SchemaCompatibilityType;
import org.apache.avro.SchemaNormalization;

public class AvroSpeed {
    private static final long WARM_UP = 3_000_000_000L;
    private static final int SAMPLES = 400;
    private static long sink;

    public static void main(String[] arguments) {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        List<String> texts = input.lines().toList();
        String text = texts.get(texts.size() - 1);
        List<Schema> schemas = texts.stream().map(AvroSpeed::parse).toList();
        measure("print", SAMPLES, () -> sink += parse(text).toString().length());
        measure("form", SAMPLES, () -> sink += SchemaNormalization.toParsingForm(parse(text)).length());
        measure("read", 20, () -> compare(texts.stream().map(AvroSpeed::parse).toList()));
        measure("compare", 20, () -> compare(schemas));
        if (sink == 0) {
            throw new IllegalStateException("nothing was measured");
        }
    }

    private static Schema parse(String text) {
        return new Schema.Parser(NameValidator.STRICT_VALIDATOR).parse(text);
    }

    private static void compare(List<Schema> schemas) {
        Schema reader = schemas.get(schemas.size() - 1);
        for (Schema writer : schemas.subList(0, schemas.size() - 1)) {
            var pair = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer);
            if (pair.getType() != SchemaCompatibilityType.COMPATIBLE) {
                throw new IllegalStateException(pair.toString());
            }
            sink++;
        }
    }

    private static void measure(String name, int samples, Runnable work) {
        long began = System.nanoTime();
        while (System.nanoTime() - began < WARM_UP) {
            work.run();
        }
        long[] times = new long[samples];
        for (int sample = 0; sample < samples; sample++) {
            long before = System.nanoTime();
            work.run();
            times[sample] = System.nanoTime() - before;
        }
        Arrays.sort(times);
        System.out.println(name + " " + times[0] + " " + times[samples / 2]);
    }
}
