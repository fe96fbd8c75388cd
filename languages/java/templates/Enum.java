{{doc}}
public enum {{name}} {
    {{constants}};

    private static final {{name}}[] all = values();
    private static final List<String> symbols = List.of({{symbols}});

    /** The symbol as the schema spells it. */
    public String symbol() {
        return symbols.get(ordinal());
    }

    {{codec}}
}
