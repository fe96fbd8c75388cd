// The format of records in retry and dead-letter topics: the original key, value and headers, followed by nine headers
// that describe the failure.

package topology.runtime;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.record.TimestampType;
import org.jspecify.annotations.Nullable;

final class FailureHeaders {
    static final int TRIES = 4;
    static final int KIND = 5;
    static final int ERROR = 6;
    private static final List<String> NAMES = Stream.of(
                    "topic", "partition", "offset", "timestamp", "tries", "kind", "error", "service", "failed-at")
            .map(name -> "topology-" + name)
            .toList();
    private static final int MAX_ERROR_CHARS = 4000;

    /** An original record, and the values of the headers that followed its own. */
    record Restored(ConsumerRecord<byte[], byte[]> original, List<String> values) {
        int tries() {
            return Integer.parseInt(values.get(TRIES));
        }
    }

    private FailureHeaders() {}

    /** Returns null if the record does not end with valid failure headers. */
    static @Nullable Restored restore(ConsumerRecord<byte[], byte[]> record) {
        Header[] headers = record.headers().toArray();
        int own = headers.length - NAMES.size();
        List<String> values = new ArrayList<>();
        for (String name : NAMES) {
            Header header = own < 0 ? null : headers[own + values.size()];
            if (header == null || !header.key().equals(name) || header.value() == null) {
                return null;
            }
            values.add(new String(header.value(), StandardCharsets.UTF_8));
        }
        try {
            Integer.parseInt(values.get(TRIES));
            long timestamp = values.get(3).isEmpty() ? ConsumerRecord.NO_TIMESTAMP : Long.parseLong(values.get(3));
            return new Restored(
                    new ConsumerRecord<>(
                            values.get(0),
                            Integer.parseInt(values.get(1)),
                            Long.parseLong(values.get(2)),
                            timestamp,
                            TimestampType.CREATE_TIME,
                            -1,
                            -1,
                            record.key(),
                            record.value(),
                            Outgoing.headersOf(Arrays.asList(headers).subList(0, own)),
                            Optional.empty()),
                    values);
        } catch (NumberFormatException e) {
            return null;
        }
    }

    /** Adds the original headers of a failed record, and the failure headers. */
    static Outgoing add(
            Outgoing out, ConsumerRecord<byte[], byte[]> record, int tries, Failure failure, String service) {
        Restored before = restore(record);
        ConsumerRecord<byte[], byte[]> original = before == null ? record : before.original();
        String error = failure.message();
        List<Object> values = List.of(
                original.topic(),
                original.partition(),
                original.offset(),
                original.timestamp() < 0 ? "" : original.timestamp(),
                tries + (before == null ? 0 : before.tries()),
                failure.kind(),
                error.substring(0, Math.min(error.length(), MAX_ERROR_CHARS)),
                service,
                System.currentTimeMillis());
        original.headers().forEach(out::header);
        for (int at = 0; at < NAMES.size(); at++) {
            out.header(NAMES.get(at), values.get(at).toString().getBytes(StandardCharsets.UTF_8));
        }
        return out;
    }
}
