"""Prints the public API of the packages in a directory, one line for each fact that a program may rely on.

A compatible change only adds lines. A set that must not grow is therefore one line: the required parameters of a
function, the abstract methods of a class, the members of an enum. The sources are parsed and not imported, so that
stubs count and no dependency is needed.

The modules below `runtime` are internal. Their classes count only where a public name exports, extends or returns them.
"""

import ast
import copy
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

Function = ast.FunctionDef | ast.AsyncFunctionDef


@dataclass(frozen=True)
class Definition:
    module: str
    name: str
    node: ast.stmt


def is_public(name: str) -> bool:
    return not name.startswith("_") or (name.endswith("__") and name not in ("__slots__", "__post_init__", "__all__"))


def statements(body: list[ast.stmt]) -> Iterator[ast.stmt]:
    for node in body:
        yield from statements(node.orelse + node.body) if isinstance(node, ast.If) else [node]


def declared_name(node: ast.stmt) -> str | None:
    match node:
        case ast.ClassDef(name=name) | ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
            return name
        case ast.AnnAssign(target=ast.Name(id=name)) | ast.Assign(targets=[ast.Name(id=name)]):
            return name
    return None


class Sources:
    """Resolves names, so that neither the alias of an import nor the module of a definition matters."""

    def __init__(self, root: Path) -> None:
        self.scopes: dict[str, dict[str, Definition | str]] = {}
        self.stars: dict[str, list[str]] = {}
        # A stub comes after its module, and replaces it.
        for path in sorted([*root.rglob("*.py"), *root.rglob("*.pyi")]):
            self.read(path, path.relative_to(root).with_suffix("").parts)
        for module, origins in self.stars.items():
            for origin in origins:
                self.scopes[module].update(self.exports(origin))

    def read(self, path: Path, parts: tuple[str, ...]) -> None:
        module = ".".join(parts).removesuffix(".__init__")
        scope = self.scopes[module] = {}
        for node in statements(ast.parse(path.read_bytes()).body):
            if isinstance(node, ast.Import):
                scope.update({alias.asname: alias.name for alias in node.names if alias.asname})
            elif isinstance(node, ast.ImportFrom):
                origin = ".".join(filter(None, [*parts[: -node.level], node.module]))
                scope.update({alias.asname or alias.name: f"{origin}.{alias.name}" for alias in node.names})
                if scope.pop("*", None):
                    self.stars.setdefault(module, []).append(origin)
            elif name := declared_name(node):
                scope[name] = Definition(module, name, node)

    def exports(self, module: str) -> dict[str, Definition | str]:
        scope = self.scopes[module]
        match scope.get("__all__"):
            case Definition(node=ast.Assign(value=names)):
                return {name: self.resolve(module, name) for name in ast.literal_eval(names)}
        return {name: item for name, item in scope.items() if isinstance(item, Definition) and is_public(name)}

    def resolve(self, module: str, dotted: str) -> Definition | str:
        """The definition of a name, or its full name if it has none at the top level of these sources."""
        first, dot, rest = dotted.partition(".")
        found = self.scopes[module].get(first, first)
        if isinstance(found, Definition):
            return dotted if rest else found
        parts = f"{found}{dot}{rest}".split(".")
        if ".".join(parts) in self.scopes:
            return ".".join(parts)
        for length in range(len(parts) - 1, 0, -1):
            if (owner := ".".join(parts[:length])) in self.scopes:
                return self.resolve(owner, ".".join(parts[length:]))
        return ".".join(parts).removeprefix("builtins.")

    def text(self, module: str, expression: ast.expr | None) -> str:
        sources = self

        class Normalizer(ast.NodeTransformer):
            def visit(self, node: ast.AST) -> ast.AST:
                if not isinstance(node, ast.Name | ast.Attribute):
                    return self.generic_visit(node)
                found = sources.resolve(module, ast.unparse(node))
                match found:
                    # An alias of a container may be internal, so a change of it must show where it is used.
                    case Definition(node=ast.Assign(value=value) | ast.AnnAssign(value=value)):
                        if isinstance(value, ast.Subscript):
                            return ast.Name(sources.text(found.module, value))
                return ast.Name(found.name if isinstance(found, Definition) else found)

        return ast.unparse(Normalizer().visit(copy.deepcopy(expression))) if expression else "untyped"

    def classes(self, module: str, expression: ast.AST | None) -> Iterator[Definition]:
        """The classes of these sources that an expression mentions."""
        for node in ast.walk(expression) if expression else []:
            if isinstance(node, ast.Name | ast.Attribute):
                found = self.resolve(module, ast.unparse(node))
                if isinstance(found, Definition) and isinstance(found.node, ast.ClassDef):
                    yield found

    def ancestry(self, module: str, node: ast.ClassDef) -> Iterator[tuple[str, ast.ClassDef]]:
        """A class after its bases."""
        for base in reversed(node.bases):
            found = self.resolve(module, ast.unparse(base).partition("[")[0])
            if isinstance(found, Definition) and isinstance(found.node, ast.ClassDef):
                yield from self.ancestry(found.module, found.node)
        yield module, node


class Api:
    def __init__(self, sources: Sources) -> None:
        self.sources = sources
        self.modules = [module for module in sources.scopes if "._" not in module and ".runtime." not in module]
        self.exported = {item for module in self.modules for item in sources.exports(module).values()}
        self.returned: set[Definition] = set()

    def lines(self) -> Iterator[str]:
        for module in self.modules:
            yield f"{module}: module"
            for name, item in self.sources.exports(module).items():
                if isinstance(item, Definition):
                    yield from self.item(f"{module}.{name}", item.module, item.node)
                else:
                    yield f"{module}.{name} = {item}"

    def is_internal(self, module: str, expression: ast.AST) -> bool:
        return any(found not in self.exported for found in self.sources.classes(module, expression))

    def item(self, path: str, module: str, node: ast.stmt) -> Iterator[str]:
        if isinstance(node, ast.ClassDef):
            yield from self.class_(path, module, node)
        elif isinstance(node, Function):
            # A program cannot call a function that needs an internal type.
            if not self.is_internal(module, node.args):
                yield from self.function(path, module, node)
        elif isinstance(node, ast.AnnAssign) and not ast.unparse(node.annotation).endswith("TypeAlias"):
            if not self.is_internal(module, node.annotation):
                yield f"{path}: {self.sources.text(module, node.annotation)}"
        elif isinstance(node, ast.Assign | ast.AnnAssign):
            value = node.value.func if isinstance(node.value, ast.Call) else node.value
            yield f"{path} = {self.sources.text(module, value)}"

    def function(self, path: str, module: str, node: Function) -> Iterator[str]:
        decorators = {ast.unparse(decorator).rpartition(".")[2] for decorator in node.decorator_list}
        kinds = sorted(decorators & {"classmethod", "staticmethod", "property", "setter", "contextmanager"})
        kinds.append("async def" if isinstance(node, ast.AsyncFunctionDef) else "def")
        arguments = node.args
        positional = arguments.posonlyargs + arguments.args
        defaults = [None] * (len(positional) - len(arguments.defaults)) + arguments.defaults + arguments.kw_defaults
        required = []
        for index, (argument, default) in enumerate(zip(positional + arguments.kwonlyargs, defaults, strict=True)):
            if argument.arg in ("self", "cls"):
                continue
            position = [str(index)] if argument in positional else []
            name = " ".join(position + ([] if argument in arguments.posonlyargs else [argument.arg]))
            value = f" = {self.sources.text(module, default)}" if default else ""
            yield f"{path}({name}: {self.sources.text(module, argument.annotation)}{value})"
            # An implementation of an abstract method must accept the optional parameters too.
            if not default or ("field(" in value and "default" not in value) or "abstractmethod" in decorators:
                required.append(name)
        for stars, variadic in [("*", arguments.vararg), ("**", arguments.kwarg)]:
            if variadic:
                yield f"{path}({stars}: {self.sources.text(module, variadic.annotation)})"
        for result in self.result_types(module, node.returns):
            yield f"{path}: {' '.join(kinds)}({', '.join(sorted(required))}) -> {result}"
        for found in set(self.sources.classes(module, node.returns)) - self.exported - self.returned:
            self.returned.add(found)
            yield from self.item(f"<{found.name}>", found.module, found.node)

    def result_types(self, module: str, result: ast.expr | None) -> Iterator[str]:
        """A result may become a subclass: `Sub[X]` is also a `Base[X]`, if `Sub` passes its one parameter on."""
        yield self.sources.text(module, result)
        if isinstance(result, ast.Subscript):
            argument = self.sources.text(module, result.slice)
            for found in self.sources.classes(module, result.value):
                bases = [base for base in getattr(found.node, "bases", []) if isinstance(base, ast.Subscript)]
                if len({ast.unparse(base.slice) for base in bases}) == 1 and isinstance(bases[0].slice, ast.Name):
                    yield from (f"{self.sources.text(found.module, base.value)}[{argument}]" for base in bases)

    def class_(self, path: str, module: str, node: ast.ClassDef) -> Iterator[str]:
        ancestry = list(self.sources.ancestry(module, node))
        members: dict[str, list[tuple[str, ast.stmt]]] = {}
        bases = []
        for owner, ancestor in ancestry:
            bases += [self.sources.text(owner, base) for base in ancestor.bases if not self.is_internal(owner, base)]
            named = [(name, member) for member in statements(ancestor.body) if (name := declared_name(member))]
            members |= {name: [(owner, member) for other, member in named if other == name] for name, _ in named}
            yield from self.attributes(path, owner, ancestor)
        yield from (f"{path} extends {base}" for base in bases)
        abstract = []
        for name, overloads in members.items():
            for owner, member in overloads:
                if any("abstractmethod" in ast.unparse(it) for it in getattr(member, "decorator_list", [])):
                    abstract.append(name)
                if is_public(name):
                    yield from self.item(f"{path}.{name}", owner, member)
        yield f"{path}: class with the abstract methods [{', '.join(sorted(abstract))}]"
        last = {name: overloads[-1][1] for name, overloads in members.items()}
        if any(base.startswith("enum.") for base in bases):
            names = [name for name, member in last.items() if isinstance(member, ast.Assign) and is_public(name)]
            yield f"{path}: enum of [{', '.join(names)}]"
        if "typing.NamedTuple" in bases:
            names = [name for name, member in last.items() if isinstance(member, ast.AnnAssign)]
            yield f"{path}: tuple of [{', '.join(names)}]"
        if "__init__" not in members:
            yield from self.implicit_constructor(path, module, node, list(last.values()))

    def attributes(self, path: str, module: str, node: ast.ClassDef) -> Iterator[str]:
        """The attributes that the constructor assigns."""
        for constructor in (member for member in node.body if declared_name(member) == "__init__"):
            for inner in ast.walk(constructor):
                match inner:
                    case ast.Attribute(value=ast.Name(id="self"), ctx=ast.Store(), attr=name) if is_public(name):
                        yield f"{path}.{name}: attribute"
                    case ast.AnnAssign(target=ast.Attribute(attr=name)) if is_public(name):
                        yield from self.item(f"{path}.{name}", module, inner)

    def implicit_constructor(
        self, path: str, module: str, node: ast.ClassDef, members: list[ast.stmt]
    ) -> Iterator[str]:
        options = " ".join(map(ast.unparse, node.decorator_list + node.bases))
        parameters = []
        if "dataclass" in options or "NamedTuple" in options:
            fields = [ast.unparse(member) for member in members if isinstance(member, ast.AnnAssign)]
            parameters = [field for field in fields if "ClassVar" not in field and "init=False" not in field]
            yield f"{path}: {'frozen' if 'frozen=True' in options or 'NamedTuple' in options else 'mutable'}"
        if parameters and "kw_only=True" in options:
            parameters.insert(0, "*")
        constructor = ast.parse(f"def __init__(self, {', '.join(parameters)}) -> None: ...").body[0]
        yield from self.item(f"{path}.__init__", module, constructor)


if __name__ == "__main__":
    print("\n".join(sorted(set(Api(Sources(Path(sys.argv[1]))).lines()))))
