/** The output of one call of a handler. It is written only if the handler returns normally. */
public static final class Output {
    private final OutputBuffer buffer;

    private Output(OutputBuffer buffer) {
        this.buffer = buffer;
    }

    {{methods}}
}
