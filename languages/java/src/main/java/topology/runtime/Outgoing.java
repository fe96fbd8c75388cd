// An encoded record that has not been passed to Kafka's producer yet.

package topology.runtime;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.Headers;
import org.jspecify.annotations.Nullable;
import topology.runtime.codec.EncodeException;
import topology.runtime.codec.Utf8;

/** A record that is about to be written, and whose headers, timestamp and partition can still be set. */
public final class Outgoing {
    /** An upper bound of what Kafka's producer adds to a batch of one record, and to each header. */
    private static final int RECORD_OVERHEAD = 97;

    private static final int HEADER_OVERHEAD = 10;

    /** The headers that describe one specific record, and that its output does not inherit. */
    private static final Set<String> UNINHERITED = Set.of(
            "topology-call",
            "topology-expects",
            "topology-command",
            "topology-version",
            "topology-origin",
            "topology-pack",
            IdHeader.KEY,
            IdHeader.VALUE);

    final Destination destination;
    private byte @Nullable [] key;
    private byte @Nullable [] value;
    /** Adds the schema ids to a record that was encoded before they were known. */
    private @Nullable Runnable framing;

    private @Nullable Headers headers;
    private long timestamp = ConsumerRecord.NO_TIMESTAMP;

    @Nullable
    Integer partition;

    private @Nullable Message<?, ?> followed;
    /** Whether the record inherits the header with a name. */
    Predicate<String> inherits = name -> true;
    /** The names of the headers that it does not inherit, whatever the service says. */
    private Set<String> removed = Set.of();

    /** A topic that a service writes, by its name on the cluster. */
    record Destination(String name, int maxMessageBytes, Outstanding outstanding) {}

    Outgoing(Destination destination, byte @Nullable [] key, byte @Nullable [] value) {
        this.destination = destination;
        this.key = key;
        this.value = value;
    }

    static Outgoing unframed(Destination destination, Codec.Unframed key, Codec.Unframed value) {
        Outgoing record = new Outgoing(destination, key.body(), value.body());
        record.framing = () -> {
            record.key = key.framed().get();
            record.value = value.framed().get();
        };
        return record;
    }

    /** Adds a header in UTF-8. */
    public Outgoing header(String name, String value) {
        return header(name, Utf8.encode(value));
    }

    /** Adds a header. Names may repeat; see {@link #setHeader(String, byte[])}. */
    public Outgoing header(String name, byte @Nullable [] value) {
        headers().add(name, value == null ? null : value.clone());
        return this;
    }

    /** Sets a header in UTF-8, in place of all inherited and added ones with this name. */
    public Outgoing setHeader(String name, String value) {
        return removeHeader(name).header(name, value);
    }

    /** Sets a header, in place of all inherited and added ones with this name. */
    public Outgoing setHeader(String name, byte @Nullable [] value) {
        return removeHeader(name).header(name, value);
    }

    /** Removes all inherited and added headers with this name. */
    public Outgoing removeHeader(String name) {
        headers().remove(name);
        removed = new HashSet<>(removed);
        removed.add(name);
        return this;
    }

    Outgoing withConstants(List<Map.Entry<String, String>> constants) {
        for (Map.Entry<String, String> header : constants) {
            setHeader(header.getKey(), header.getValue());
        }
        return this;
    }

    Outgoing header(Header header) {
        headers().add(header);
        return this;
    }

    private Headers headers() {
        if (headers == null) {
            headers = headersOf(List.of());
        }
        return headers;
    }

    /** Kafka's public API creates headers only as part of a record. */
    static Headers headersOf(List<Header> headers) {
        return new ProducerRecord<Void, Void>("", null, null, null, null, headers).headers();
    }

    /** Sets the timestamp, in milliseconds since 1970. Default: that of the input record, or else the current time. */
    public Outgoing timestamp(long millis) {
        if (millis < 0) {
            throw new EncodeException("the timestamp of a record cannot be negative: " + millis);
        }
        timestamp = millis;
        return this;
    }

    /** Sets the partition. Default: the partition of the key. */
    public Outgoing partition(int number) {
        if (number < 0) {
            throw new EncodeException("the partition of a record cannot be negative: " + number);
        }
        partition = number;
        return this;
    }

    /** Inherits the headers and the timestamp of a message. Only a batch handler needs this. */
    public Outgoing follows(Message<?, ?> message) {
        if (message != followed) {
            followed = message;
            timestamp = message.timestamp();
            for (Header header : message.original.headers().toArray()) {
                String name = header.key();
                if (!UNINHERITED.contains(name) && !removed.contains(name) && inherits.test(name)) {
                    header(header);
                }
            }
        }
        return this;
    }

    /** About the size of a batch with only this record. */
    long size() {
        long size = RECORD_OVERHEAD + (key == null ? 0L : key.length) + (value == null ? 0 : value.length);
        if (headers != null) {
            for (Header header : headers) {
                size += HEADER_OVERHEAD + header.key().length() + (header.value() == null ? 0 : header.value().length);
            }
        }
        return size;
    }

    /** Refuses a record above the producer's limit, before any other output of its handler is sent. */
    void checkSize(int limit) {
        if (size() > limit) {
            throw SendException.of(destination.name(), tooLarge(limit));
        }
    }

    /** Whether the record is above a limit even without the overhead, which is only estimated. */
    boolean exceeds(int limit) {
        return size() - RECORD_OVERHEAD > limit;
    }

    RecordTooLargeException tooLarge(int limit) {
        return new RecordTooLargeException("it has about " + size() + " bytes, and `max.message.bytes` is " + limit);
    }

    /** The counter that the record belongs to if it is sent now. */
    Outstanding.Counter counter() {
        return destination.outstanding().counterOf(partition, framing == null ? key : null);
    }

    ProducerRecord<byte[], byte[]> toRecord() {
        if (framing != null) {
            framing.run();
        }
        return new ProducerRecord<>(
                destination.name(), partition, timestamp < 0 ? null : timestamp, key, value, headers);
    }
}
