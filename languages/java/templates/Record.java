{{doc}}
public record {{name}}({{parameters}}) {
    {{constants}}

    {{constructor}}

    {{members}}
}
