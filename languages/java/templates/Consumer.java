{{doc}}
public final class {{class}} {
    private {{class}}() {}

    /**
     * The business logic. Several threads call it at once, so it must be thread-safe.
     *
     * <p>After an exception, {@code on_error} applies. A {@link RejectException} is not retried.
     */
    public interface Handler {
        {{methods}}
    }

    {{output}}

    /** Runs the service as this process, and exits when it stops. */
    public static void run(Handler handler) {
        declare(handler).run();
    }

    /** Starts the service inside an application. */
    public static RunningService start(Connection connection, Handler handler) {
        return declare(handler).start(connection);
    }

    /** Runs the service without a cluster, for a test. */
    public static Harness harness(Handler handler) {
        return declare(handler).harness();
    }

    private static ConsumerService declare(Handler handler) {
        OnError onError = new OnError({{retries}}, {{backoff_min}}, {{backoff_max}}, OnError.Then.{{then}});
        return new ConsumerService({{names}}, onError)
                {{calls}};
    }

    {{settings}}
}
