// The Java services of the manifest.

package {{package}};

{{imports}}

final class Declarations {
    static final String TOPOLOGY = "{{topology}}";

    private Declarations() {}

    static void addTo(BeanDefinitions beans) {
        {{declarations}}
    }
}
