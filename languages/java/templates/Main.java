/** The service <code>{{name}}</code>. */
public final class Main implements {{class}}.{{interface}} {
    {{settings}}

    {{methods}}

    public static void main(String[] args) {
        {{class}}.run(new Main());
    }
}
