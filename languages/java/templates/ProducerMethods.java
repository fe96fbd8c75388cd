/** Queues a record for {@code {{name}}}. If it is not written, that is logged, and a flush fails. */
public void queue{{method}}({{parameters}}) {
    sender.queue({{arguments}}, null);
}

/** Queues a record for {@code {{name}}} with headers, a timestamp or a partition. */
public void queue{{method}}({{with_options}}) {
    sender.queue({{arguments}}, options);
}

/** Writes a record to {@code {{name}}}, and waits for its acknowledgement. */
public RecordMetadata send{{method}}({{parameters}}) {
    return sender.send({{arguments}}, null);
}

/** Writes a record to {@code {{name}}} with headers, a timestamp or a partition, and waits. */
public RecordMetadata send{{method}}({{with_options}}) {
    return sender.send({{arguments}}, options);
}
