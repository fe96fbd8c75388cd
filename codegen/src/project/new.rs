//! The initial files of a new project.
//!
//! The project is small but complete: it has the same three services in every language, and a test. The files here
//! are those that `generate` cannot derive from the manifest.

use topology::json_schema;
use topology::name::TopologyName;

use super::scaffold::GITIGNORE;
use super::{python_version, workflow};
use crate::file::File;
use crate::internal::languages::java::{default_packages, service_pom};
use crate::internal::languages::python::workspace;
use crate::internal::languages::template::fill;

/// The release of Java that the services of a new project use.
const JAVA: u32 = 25;

/// The language of the services of a new project.
#[derive(Clone, Debug)]
pub enum Starter {
    /// Rust.
    Rust,
    /// Python of a minor version, such as `3.13`.
    Python(String),
    /// Java.
    Java,
    /// All services are external.
    External,
}

/// The files that `topology new` writes, all of which the user owns. `generate` then derives the crates from the
/// manifest.
pub fn new_project(name: &TopologyName) -> Vec<File> {
    new_project_in(name, &Starter::Rust)
}

/// The files of a new project in any language.
pub fn new_project_in(name: &TopologyName, starter: &Starter) -> Vec<File> {
    let namespace = name.as_str().replace('-', "_");
    let services_in = |language: &str| fill!(include_str!("new/services.yaml"), language);
    let (services, usage, code) = match starter {
        Starter::Rust => {
            (include_str!("new/rust/services.yaml").to_owned(), include_str!("new/rust/usage.md"), Vec::new())
        }
        Starter::Python(version) => {
            (services_in("python"), include_str!("new/python/usage.md"), python(name.as_str(), version))
        }
        Starter::Java => (services_in("java"), include_str!("new/java/usage.md"), java(name.as_str(), &namespace)),
        Starter::External => {
            let test = File::scaffold("tests/smoke.sh", include_str!("new/none/smoke.sh"));
            (include_str!("new/none/services.yaml").to_owned(), include_str!("new/none/usage.md"), vec![test])
        }
    };
    let mut files = vec![
        File::scaffold("topology.yaml", fill!(include_str!("new/topology.yaml"), name, services)),
        File::scaffold(json_schema::FILE_NAME, json_schema::text()),
        File::scaffold("schemas/order.avsc", fill!(include_str!("new/order.avsc"), namespace)),
        File::scaffold("schemas/payment.avsc", fill!(include_str!("new/payment.avsc"), namespace)),
        File::scaffold("README.md", fill!(include_str!("new/README.md"), name, usage)),
        File::scaffold(".gitignore", GITIGNORE),
        File::scaffold(".gitattributes", format!("/{} linguist-generated\n", json_schema::FILE_NAME)),
    ];
    files.extend(workflow::of_new_project(name));
    files.extend(code);
    files
}

fn python(name: &str, version: &str) -> Vec<File> {
    let (package, distribution) = workspace::default_names(name);
    let mut files =
        vec![File::scaffold(python_version::FILE, format!("{version}\n")), workspace::pyproject(name, &distribution)];
    for (service, source, test) in [
        ("checkout", include_str!("new/python/checkout.py.txt"), include_str!("new/python/test_checkout.py.txt")),
        ("revenue", include_str!("new/python/revenue.py.txt"), include_str!("new/python/test_revenue.py.txt")),
    ] {
        let folder = format!("services/{service}");
        let code = workspace::code_module(service, &package);
        files.extend(workspace::service(&folder, &code, fill!(source, package)));
        files.push(File::scaffold(format!("{folder}/test_{service}.py"), fill!(test, package, code)));
    }
    files
}

fn java(name: &str, namespace: &str) -> Vec<File> {
    let (package, events) = default_packages(name, namespace);
    let files = [
        ("pom.xml", include_str!("new/java/pom.xml")),
        ("services/checkout/src/main/java/{{package}}/checkout/Main.java", include_str!("new/java/Checkout.java.txt")),
        ("services/revenue/src/main/java/{{package}}/revenue/Main.java", include_str!("new/java/Revenue.java.txt")),
        (
            "services/revenue/src/test/java/{{package}}/revenue/MainTest.java",
            include_str!("new/java/RevenueTest.java.txt"),
        ),
    ];
    let files = files.map(|(path, text)| File::scaffold(fill!(path, package), fill!(text, name, package, events)));
    let pom = |service| File::scaffold(format!("services/{service}/pom.xml"), service_pom(name, service, Some(JAVA)));
    files.into_iter().chain(["checkout", "revenue"].map(pom)).collect()
}
