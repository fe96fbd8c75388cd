import com.sun.source.tree.ClassTree;
import com.sun.source.util.JavacTask;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import javax.lang.model.element.Element;
import javax.lang.model.element.ElementKind;
import javax.lang.model.element.ExecutableElement;
import javax.lang.model.element.Modifier;
import javax.lang.model.element.Parameterizable;
import javax.lang.model.element.TypeElement;
import javax.lang.model.element.VariableElement;
import javax.lang.model.type.TypeMirror;
import javax.tools.ToolProvider;

/**
 * Prints the public API of the sources in a directory, one line for each fact that a program may rely on.
 *
 * <p>A compatible change only adds lines. A set that must not grow is therefore one line: abstract methods, enum constants,
 * record components and permitted subclasses. Only declarations are compiled, against the class path of this program. The
 * classes that protoc would generate appear only by name.
 */
public final class PublicApi {
    private final Set<String> lines = new TreeSet<>();
    private final JavacTask task;

    private PublicApi(JavacTask task) {
        this.task = task;
    }

    public static void main(String[] arguments) throws IOException {
        var compiler = ToolProvider.getSystemJavaCompiler();
        var files = compiler.getStandardFileManager(null, null, StandardCharsets.UTF_8);
        var paths = Files.walk(Path.of(arguments[0])).filter(path -> path.toString().endsWith(".java")).toList();
        var sources = files.getJavaFileObjectsFromPaths(paths);
        var task = (JavacTask) compiler.getTask(null, files, diagnostic -> {}, List.of("-proc:none"), null, sources);
        var api = new PublicApi(task);
        for (var unit : task.parse()) {
            for (var declaration : unit.getTypeDecls()) {
                if (declaration instanceof ClassTree tree) {
                    api.addType(task.getElements().getTypeElement(unit.getPackageName() + "." + tree.getSimpleName()));
                }
            }
        }
        // Later versions of javac print a type annotation after the package of its type.
        var text = String.join("\n", api.lines).replaceAll("\\b([\\w.]+\\.)(@[\\w.]+ )", "$2$1");
        System.out.println(text.replace("java.lang.", ""));
    }

    private void addType(TypeElement type) {
        if (!isVisible(type)) {
            return;
        }
        lines.add(type + ": " + modifiers(type) + type.getKind() + typeParameters(type));
        addSupertypes(type, type.asType());
        var members = task.getElements().getAllMembers(type);
        if (type.getKind() == ElementKind.ENUM) {
            var constants = type.getEnclosedElements().stream().filter(it -> it.getKind() == ElementKind.ENUM_CONSTANT);
            lines.add(type + " has the constants " + constants.toList());
        } else if (type.getKind() == ElementKind.RECORD) {
            lines.add(type + " has the components " + type.getRecordComponents().stream().toList());
        } else if (has(type, Modifier.SEALED)) {
            lines.add(type + " permits " + sorted(type.getPermittedSubclasses().stream()));
        } else if (!has(type, Modifier.FINAL)) {
            lines.add(type + " can be extended with " + sorted(members.stream().filter(PublicApi::isAbstractMethod)));
        }
        if (type.getKind() == ElementKind.CLASS && !has(type, Modifier.ABSTRACT)) {
            lines.add(type + " is concrete");
        }
        for (var member : members) {
            if (isVisible(member) && !member.getEnclosingElement().toString().startsWith("java.")) {
                addMember(type, member);
            }
        }
    }

    private void addMember(TypeElement type, Element member) {
        var start = type + "#" + member + ": " + modifiers(member);
        if (member instanceof ExecutableElement method) {
            // Every object has these, whether or not its class overrides them.
            if (Set.of("toString()", "hashCode()", "equals(java.lang.Object)").contains(method.toString())) {
                return;
            }
            var thrown = method.getThrownTypes().isEmpty() ? "" : " throws " + sorted(method.getThrownTypes().stream());
            lines.add(start + method.getReturnType() + typeParameters(method) + thrown);
            if (type.getKind() == ElementKind.CLASS && !has(type, Modifier.FINAL) && !has(method, Modifier.FINAL)) {
                lines.add(start + "not final");
            }
        } else if (member instanceof VariableElement field) {
            lines.add(start + (has(field, Modifier.FINAL) ? "final " : "") + field.asType());
        } else if (member instanceof TypeElement nested && nested.getEnclosingElement().equals(type)) {
            addType(nested);
        }
    }

    private void addSupertypes(TypeElement type, TypeMirror subtype) {
        for (var supertype : task.getTypes().directSupertypes(subtype)) {
            if (supertype.toString().matches("java\\.lang\\.(Object|Record|Enum<.*)")) {
                continue;
            }
            if (isVisible(task.getTypes().asElement(supertype))) {
                lines.add(type + " is a " + supertype);
            }
            addSupertypes(type, supertype);
        }
    }

    private static String typeParameters(Parameterizable element) {
        var bounds = element.getTypeParameters().stream().map(it -> it + " extends " + it.getBounds()).toList();
        return bounds.isEmpty() ? "" : " where " + bounds;
    }

    private static String modifiers(Element element) {
        return (has(element, Modifier.PROTECTED) ? "protected " : "") + (has(element, Modifier.STATIC) ? "static " : "");
    }

    private static List<String> sorted(Stream<?> items) {
        return items.map(Object::toString).sorted().toList();
    }

    private static boolean isAbstractMethod(Element element) {
        return element.getKind() == ElementKind.METHOD && has(element, Modifier.ABSTRACT);
    }

    private static boolean isVisible(Element element) {
        return has(element, Modifier.PUBLIC) || has(element, Modifier.PROTECTED);
    }

    private static boolean has(Element element, Modifier modifier) {
        return element.getModifiers().contains(modifier);
    }
}
