//! Loads the Python and Java packages that a release generated on this runtime, without generating them again.

use std::fs;
use std::path::Path;
use std::process::Command;

use topology_tests::{binary, jars, project, released};

use super::output_lines;

const MANIFEST: &str = "\
topology: shop
version: 1
runtime: { version: VERSION }
schemas: { order: order.avsc }
topics: { orders: { key: string, value: order } }
producers:
  desk: { language: python, external: true, topics: [orders] }
  till: { language: java, external: true, topics: [orders] }
consumers:
  audit: { language: python, external: true, topics: [orders] }
  billing: { language: java, external: true, topics: [orders] }
";
const ORDER: &str = r#"{"type": "record", "name": "Order", "fields": [{"name": "count", "type": "int"}]}"#;
const IMPORT_ALL: &str = "\
import importlib, pkgutil, shop
for module in pkgutil.walk_packages(shop.__path__, 'shop.'):
    print(importlib.import_module(module.name).__name__)";
const LOAD: &str =
    "class Load { public static void main(String[] a) { System.out.println(shop.Topics.ORDERS.name()); } }";

pub(super) fn check() {
    released::sample("packages.tar.gz", generate, |folder| {
        let runtimes = binary::repository().join("languages");
        let path = std::env::join_paths([folder.join("generated/python/src"), runtimes.join("python/src")]);
        let mut python = Command::new(crate::languages::python());
        python.args(["-B", "-c", IMPORT_ALL]).env("PYTHONPATH", path.expect("no path has a colon"));
        assert!(output_lines(&mut python).contains("shop.topics"));

        let libraries = jars::fetch_scope("languages/java/pom.xml", "java-runtime-libraries", "test").join("*");
        let sources = folder.join("generated/java/src/main/java");
        let path = std::env::join_paths([&sources, &runtimes.join("java/src/main/java")]).expect("no path has a colon");
        fs::write(folder.join("Load.java"), LOAD).expect("the directory is writable");
        let mut javac = Command::new("javac");
        javac.args(["-proc:none", "-d"]).arg(folder).arg("-cp").arg(&libraries).arg("-sourcepath").arg(path);
        javac.arg(folder.join("Load.java"));
        output_lines(javac.args(["TillService", "BillingService"].map(|it| sources.join(format!("shop/{it}.java")))));
        let path = std::env::join_paths([folder, &libraries]).expect("no path has a colon");
        assert!(output_lines(Command::new("java").arg("-cp").arg(path).arg("Load")).contains("orders"));
    });
}

fn generate(folder: &Path) {
    let version = binary::run(folder, &["--version"]).expect_code(0).stdout.replace("topology ", "");
    let source = project::manifest(&MANIFEST.replace("VERSION", version.trim()));
    fs::write(source.path().join("order.avsc"), ORDER).expect("the project is writable");
    binary::run(source.path(), &["generate"]).expect_code(0);
    for package in ["generated/python", "generated/java"] {
        project::copy(&source.path().join(package), &folder.join(package));
    }
}
