{{doc}}
public final class {{class}} {
    private {{class}}() {}

    @FunctionalInterface
    public interface Source {
        /** Produces until it is done, or until the context is stopping. An exception stops the service. */
        void produce(Producer producer, Context context) throws Exception;
    }

    /** Writes the topics of the service. It is thread-safe, and its methods throw {@link SendException}. */
    public static class Producer {
        private final Sender sender;

        private Producer(Sender sender) {
            this.sender = sender;
        }

        {{methods}}

        /** The sends that return a future. */
        public AsyncProducer async() {
            return new AsyncProducer(sender);
        }

        /** Waits until all queued records are acknowledged. */
        public void flush() {
            sender.flush();
        }

        /** The records that a producer from {@code inMemory} has written to a topic since the last call. */
        public <K, V> List<Message<K, V>> written(Topic<K, V> topic) {
            return sender.written(topic);
        }
    }

    /** Writes without blocking. A failure completes the future, and cancelling it does not withdraw the record. */
    public static class AsyncProducer {
        private final Sender sender;

        private AsyncProducer(Sender sender) {
            this.sender = sender;
        }

        {{async_methods}}
    }

    /** A producer inside an application. */
    public static final class Connected extends Producer implements AutoCloseable {
        private final RunningService service;

        private Connected(ProducerService.Connected connected) {
            super(connected.sender());
            service = connected.service();
        }

        /** Its readiness and its metrics. */
        public RunningService service() {
            return service;
        }

        /** Waits for the queued records, and disconnects. */
        @Override
        public void close() {
            service.close();
        }
    }

    /** Runs the service as this process, and exits when the source returns or the service is stopped. */
    public static void run(Source source) {
        declare().run((sender, context) -> source.produce(new Producer(sender), context));
    }

    /** Starts inside an application, and returns at once. A send waits up to 30 seconds for the connection. */
    public static Connected start(Connection connection) {
        return new Connected(declare().start(connection));
    }

    /** Starts inside an application, and returns at once. A send waits up to this time for the connection. */
    public static Connected start(Connection connection, Duration timeout) {
        return new Connected(declare().start(connection, timeout));
    }

    /** Connects inside an application, and waits up to 30 seconds for the topics and their schemas. */
    public static Connected connect(Connection connection) {
        return new Connected(declare().connect(connection));
    }

    /** A producer for a test, which needs no cluster. Its method {@code written} returns the records. */
    public static Connected inMemory() {
        return new Connected(declare().inMemory());
    }

    /** Runs the source without a cluster, for a test, and asks it to stop after some time. */
    public static Written runInMemory(Duration time, Source source) {
        return declare().runInMemory(time, (sender, context) -> source.produce(new Producer(sender), context));
    }

    private static ProducerService declare() {
        return new ProducerService({{names}}, List.of({{topics}}));
    }

    {{settings}}
}
