//! Checks that each kind of incompatible change removes a line from the list of an API, and that additions remove none.

use std::collections::BTreeSet;
use std::path::Path;

use super::{java_api, python_api};
use crate::folder::write;

/// A text, and its replacement.
type Mutation = (&'static str, &'static str);

const PYTHON: &str = "import abc, dataclasses, enum, typing
Payment = int | str
LIMIT: int = 1
def send(key: str, value: int = 0, *, wait: bool = True) -> None: ...
class Color(enum.Enum):
    RED = 1
@dataclasses.dataclass
class Order:
    id: str
_Offsets = list[int]
class Delivery(typing.NamedTuple):
    offsets: _Offsets
class _Base:
    def flush(self) -> None: ...
class Handler(_Base, abc.ABC):
    @abc.abstractmethod
    def on(self, message: str, /) -> None: ...
class Reject(Exception):
    def __init__(self) -> None:
        self.reason = ''
";

const JAVA: &str = "package PACKAGE;
public class Api {
    public static final int LIMIT = 1;
    public void send(java.util.List<String> keys) {}
    public enum Color { RED }
    public record Order(String id) {}
    public interface Handler { void on(String message); }
    public sealed interface Payment { record Card() implements Payment {} }
    public static class Reject extends RuntimeException {}
}
";

#[test]
fn only_incompatible_changes_of_python_are_reported() {
    let breaking = [
        ("def send", "def _send"),
        ("def send", "async def send"),
        ("key: str", "name: str"),
        ("key: str", "key: bytes"),
        ("key: str,", "key: str, /,"),
        ("value: int = 0, *", "*, value: int = 0"),
        ("value: int = 0", "value: int = 1"),
        ("value: int = 0", "value: int"),
        ("value: int = 0", "first: int = 0, value: int = 0"),
        ("= True", "= True, topic: str"),
        ("True) -> None", "True) -> int"),
        ("int | str", "int | str | bytes"),
        ("LIMIT: int", "LIMIT: float"),
        ("RED = 1", "RED = 1\n    BLUE = 2"),
        ("RED = 1", "RED = 2"),
        ("class Order", "class Purchase"),
        ("id: str", "id: int"),
        ("id: str", "id: str\n    note: str"),
        (".dataclass", ".dataclass(frozen=True)"),
        ("id: str", "id: str\n    note: str = dataclasses.field(repr=False)"),
        ("list[int]", "set[int]"),
        (": _Offsets", ": _Offsets\n    size: int = 0"),
        ("def flush", "def drain"),
        ("abc.ABC):", "abc.ABC):\n    @abc.abstractmethod\n    def close(self) -> None: ..."),
        ("abc.ABC):", "abc.ABC):\n    def __init__(self, name: str) -> None: ..."),
        ("str, /", "str, /, attempt: int = 0"),
        ("(Exception)", "(BaseException)"),
        ("self.reason", "self.cause"),
    ];
    let compatible = [
        ("LIMIT", "class New: ...\nLIMIT"),
        ("= True", "= True, topic: str = ''"),
        ("value: int = 0", "value: int = 0, last: int = 0"),
        ("id: str", "id: str\n    note: str = ''"),
        ("abc.ABC):", "abc.ABC):\n    def close(self) -> None: ..."),
        ("message", "record"),
        ("_Base", "_Parent"),
    ];
    check(("api.py", PYTHON), python_api, &breaking, &compatible);
}

#[test]
fn only_incompatible_changes_of_java_are_reported() {
    let breaking = [
        ("public class", "class"),
        ("public class", "public final class"),
        ("public class", "public abstract class"),
        ("Api {", "Api { public Api(int size) {}"),
        ("int LIMIT", "long LIMIT"),
        ("static final", "final"),
        ("public void", "protected void"),
        ("public void", "public final void"),
        ("void send", "void write"),
        ("void send", "int send"),
        ("<String>", "<Long>"),
        ("keys)", "keys, int partition)"),
        ("keys)", "keys) throws Exception"),
        ("RED", "RED, BLUE"),
        ("String id) {", "String id, int size) { public Order(String id) { this(id, 0); }"),
        ("message);", "message); void close();"),
        ("Handler {", "Handler extends Runnable {"),
        ("record Card", "record Cash() implements Payment {} record Card"),
        ("RuntimeException", "Exception"),
    ];
    let compatible = [
        ("Api {", "Api { public static class New {} public int size; public void send() {}"),
        ("keys", "names"),
        ("message);", "message); default void close() {}"),
        ("String id)", "String id) implements java.io.Serializable"),
        ("RuntimeException", "IllegalStateException"),
    ];
    check(("Api.java", JAVA), java_api, &breaking, &compatible);
}

/// Each mutation is a package of its own, so that one process lists all of them.
fn check(
    (file, source): (&str, &str),
    api: fn(&Path) -> BTreeSet<String>,
    breaking: &[Mutation],
    compatible: &[Mutation],
) {
    let mutations = [&[("", "")], breaking, compatible].concat();
    let folder = tempfile::tempdir().expect("a temporary directory");
    for (index, (old, new)) in mutations.iter().enumerate() {
        assert!(source.contains(old), "{old}");
        let text = source.replace(old, new).replace("PACKAGE", &format!("case{index}"));
        write(folder.path(), &format!("case{index}/{file}"), &text);
    }
    let lines = api(folder.path());
    let api_of = |index: usize| -> BTreeSet<String> {
        let package = format!("case{index}.");
        lines.iter().filter(|line| line.starts_with(&package)).map(|line| line.replace(&package, "")).collect()
    };
    for (index, mutation) in mutations.iter().enumerate() {
        let missing = &api_of(0) - &api_of(index);
        assert_eq!(!missing.is_empty(), breaking.contains(mutation), "{mutation:?}: {missing:#?}");
    }
}
