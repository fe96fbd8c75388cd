/** The topics of the manifest, with the formats of their keys and values. */
public final class Topics {
    static {
        Versions.require("{{package}}", "{{version}}");
    }

    {{constants}}

    private Topics() {}
}
