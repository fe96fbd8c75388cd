{{doc}}
public final class {{name}} {
    {{constants}}

    {{fields}}

    private {{name}}(Builder builder) {
        {{assignments}}
    }

    {{accessors}}

    private List<@Nullable Object> components() {
        return Arrays.<@Nullable Object>asList({{components}});
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof {{name}} that && components().equals(that.components());
    }

    @Override
    public int hashCode() {
        return components().hashCode();
    }

    @Override
    public String toString() {
        return "{{name}}" + components();
    }

    {{members}}
}
