//! Records a small library with the real rustdoc, edits it, and checks it again.

use std::fs;
use std::path::Path;
use std::process::Command;

const RELEASED: &str = "
    #[derive(Clone)] pub struct Order { pub id: u64 }
    pub struct Line { pub count: u32 }
    pub struct Price(pub u32);
    pub struct Address { pub city: String }
    pub struct Cart { items: Vec<u8> }
    pub enum Status { Open, Paid { at: i64 } }
    #[non_exhaustive] pub enum Error { Lost }
    pub trait Handler { fn handle(&self); }
    pub trait Format: private::Sealed { fn name(); }
    mod private { pub trait Sealed {} pub struct Receipt; impl Receipt { pub fn print(&self) {} } }
    pub fn pay(order: &Order) -> private::Receipt { private::Receipt }
    pub fn connect(url: &str) {}
    pub fn send<T: Clone>(value: T) {}
    pub const fn limit() -> u8 { 1 }
    pub fn close() {}
    #[doc(hidden)] pub use Order as Purchase;
    #[doc(hidden)] pub mod internal { pub struct Plan { pub steps: u8 } }
";

/// Writes the input for the library `name`, which can use the libraries that were documented before it.
fn document(directory: &Path, name: &str, source: &str, features: &str) {
    let file = format!("{name}.rs");
    fs::write(directory.join(&file), source).expect("the directory is writable");
    fs::write(directory.join(format!("{name}.features")), features).expect("the directory is writable");
    let json = ["-Zunstable-options", "--output-format=json", "--document-private-items", "--document-hidden-items"];
    for (program, options) in [("rustc", &["--emit=metadata"][..]), ("rustdoc", &json)] {
        let mut command = Command::new(program);
        command.args(["--edition=2024", "--crate-type=lib", "--cap-lints=allow"]).args(options);
        command.arg(directory.join(&file)).arg("-L").arg(directory).arg("--out-dir").arg(directory);
        assert!(command.env("RUSTC_BOOTSTRAP", "1").status().expect("the compiler starts").success());
    }
}

/// Returns the errors of the guard, which are empty exactly if it succeeds.
fn guard(task: &str, directory: &Path, releases: &[&str]) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_api-guard"));
    let output = command.args([task, "."]).args(releases).current_dir(directory).output().expect("the guard starts");
    assert_eq!(output.status.success(), output.stderr.is_empty());
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn released() -> tempfile::TempDir {
    let directory = tempfile::tempdir().expect("a temporary directory");
    document(directory.path(), "shop", RELEASED, "tls");
    assert_eq!(guard("record", directory.path(), &["1.0.0"]), "");
    directory
}

fn edited<'a>(edits: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    edits.into_iter().fold(RELEASED.to_owned(), |source, (old, new)| {
        assert!(source.contains(old), "{old}");
        source.replacen(old, new, 1)
    })
}

#[test]
fn each_kind_of_break_is_reported_once() {
    let breaks = [
        ("#[derive(Clone)]", "", "`shop::Order` has changed\n  - impl Clone\n"),
        ("id: u64", "id: i64", "`shop::Order::id` has changed\n  - field u64\n  + field i64\n"),
        ("count: u32", "count: u32, pub unit: u8", "- exhaustive {count}\n  + exhaustive {count, unit}\n"),
        ("city: String", "city: String, zip: u8", "`shop::Address` has changed\n  - exhaustive {city}\n"),
        ("pub struct Price", "#[non_exhaustive] pub struct Price", "`shop::Price` has changed\n  - exhaustive (0)\n"),
        ("Vec<u8>", "std::rc::Rc<u8>", "`shop::Cart` has changed\n  - impl Send\n  - impl Sync\n"),
        ("Open,", "Open, Void,", "+ exhaustive {Open, Void, Paid}\n"),
        ("at: i64", "at: i64, by: u8", "`shop::Status::Paid` has changed\n"),
        ("Lost", "Gone", "`shop::Error::Lost` is missing\n"),
        ("fn handle(&self);", "fn handle(&self); fn stop(&self);", "`shop::Handler` has changed\n  + requires stop\n"),
        ("print(&self)", "print(&mut self)", "`shop::_::Receipt::print` has changed\n"),
        ("url: &str", "url: impl Into<String>", "- fn(&str)\n  + fn(impl Into<String>)\n"),
        ("T: Clone", "T: Clone + Send", "+ fn<T; T: Clone, T: Send>(T)\n"),
        ("const fn", "fn", "`shop::limit` has changed\n  - const\n"),
        ("pub fn close", "#[deprecated] pub fn close", "`shop::close` has changed\n  + deprecated\n"),
        ("pub use Order", "use Order", "`shop::Purchase` is missing\n"),
    ];
    let directory = released();
    document(directory.path(), "shop", &edited(breaks.map(|(old, new, _)| (old, new))), "ssl");
    let errors = guard("check", directory.path(), &["1.0.0"]);
    for expected in breaks.iter().map(|(.., expected)| *expected).chain(["- feature tls\n"]) {
        assert!(errors.contains(expected), "{expected} is missing in:\n{errors}");
    }
    assert_eq!(errors.matches("error: this breaks programs written for 1.0.0").count(), breaks.len() + 1, "{errors}");
}

#[test]
fn additions_and_moves_that_keep_an_alias_pass() {
    let directory = released();
    document(
        directory.path(),
        "model",
        "mod sale { #[derive(Clone, Debug)] pub struct Sale { pub id: u64 } } pub use sale::*;",
        "",
    );
    let source = edited([
        ("#[derive(Clone)] pub struct Order { pub id: u64 }", "extern crate model; pub use model::Sale as Order;"),
        ("items: Vec<u8>", "pub owner: String, lines: u8"),
        ("Lost", "Lost, Late"),
        ("fn handle(&self);", "fn handle(&self) {} fn stop(&self) {}"),
        ("fn name();", "fn name(); fn id();"),
        ("pub fn connect(url", "pub use private::Receipt; pub const fn connect(address"),
        ("send<T: Clone>(value: T)", "send<T>(value: T) where T: Clone"),
        ("pub struct Plan { pub steps: u8 }", "pub enum Step { Create }"),
    ]);
    document(directory.path(), "shop", &source, "tls\nzstd");
    assert_eq!(guard("check", directory.path(), &["1.0.0"]), "");
}

#[test]
fn a_new_type_must_be_able_to_grow_unless_a_release_has_it() {
    let directory = released();
    let check = |attribute: &str, releases: &[&str]| {
        let source =
            format!("{RELEASED} {attribute} struct Refund {{ pub id: u8 }} {attribute} enum Reason {{ Late }}");
        document(directory.path(), "shop", &source, "tls");
        guard("check", directory.path(), releases)
    };
    assert_eq!(check("#[non_exhaustive] pub", &["1.0.0"]), "");
    assert_eq!(check("pub(crate)", &["1.0.0"]), "");
    let errors = check("pub", &["1.0.0"]);
    assert!(errors.contains("new type `shop::Refund`") && errors.contains("new type `shop::Reason`"), "{errors}");
    assert_eq!(guard("record", directory.path(), &["1.1.0"]), "");
    assert_eq!(check("pub", &["1.0.0", "1.1.0"]), "");
    assert_eq!(check("pub", &["0.9.0"]), "no release has a recorded Rust API\n");
}

#[test]
fn a_superseded_property_is_not_compared() {
    let directory = released();
    document(directory.path(), "shop", &edited([("<T: Clone>", "<T>")]), "tls");
    let check = |superseded: &str| {
        fs::write(directory.path().join("1.0.0/rust/superseded.txt"), superseded).expect("the directory is writable");
        guard("check", directory.path(), &["1.0.0"])
    };
    assert!(check("").contains("`shop::send` has changed"));
    assert_eq!(check("# Any type can be sent.\nshop::send | fn<T; T: Clone>(T)\n"), "");
    assert!(check("shop::send | fn()").contains("`shop::send` never had"));
}
