/** Writes a record to {@code {{name}}}. The future completes with its acknowledgement. */
public CompletableFuture<RecordMetadata> send{{method}}({{parameters}}) {
    return sender.sendAsync({{arguments}}, null);
}

/** Writes a record to {@code {{name}}} with headers, a timestamp or a partition. */
public CompletableFuture<RecordMetadata> send{{method}}({{with_options}}) {
    return sender.sendAsync({{arguments}}, options);
}
