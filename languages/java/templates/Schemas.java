/** The schemas of the topics, as {@code topology apply} registers them. */
final class Schemas {
    private Schemas() {}

    {{types}}

    {{choices}}
}
