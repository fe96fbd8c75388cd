/** Creates a builder in which each field has its default. */
public static Builder builder() {
    return new Builder();
}

public Builder toBuilder() {
    return {{copy}};
}

{{codec}}

/** Code that uses the builder still compiles when the schema gains an optional field. */
public static final class Builder {
    {{fields}}

    private Builder() {}

    {{setters}}

    /** Creates the value. Every field that has no default and is not nullable must have been set. */
    public {{name}} build() {
        return new {{name}}({{arguments}});
    }
}
