//! The paths that the generated files, the build and the exports agree on.

use topology::internal::ir::{Language, Topology};
use topology::name::ServiceName;

/// The import root of the Python package.
pub const PYTHON_SOURCES: &str = "generated/python/src";
/// The pinned dependencies of the Python package.
pub const PYTHON_REQUIREMENTS: &str = "generated/python/requirements.txt";
/// The script of a Python service, in its directory.
pub const PYTHON_MAIN: &str = "main.py";
/// The optional dependencies of a Python service, in its directory.
pub const SERVICE_REQUIREMENTS: &str = "requirements.txt";

/// The Maven aggregator, whose modules are the Java package and all Java services.
pub const JAVA_REACTOR: &str = "generated/java/reactor/pom.xml";
/// The executable JAR that Maven builds for a Java service, in its directory.
pub const JAVA_JAR: &str = "target/service.jar";
/// The JARs on the class path of [`JAVA_JAR`].
pub const JAVA_LIBRARIES: &str = "target/lib";

/// The directory of a language's package, such as `generated/python`.
pub fn package_folder(language: Language) -> String {
    format!("generated/{}", language.as_str())
}

/// The name under which the Python package is imported, such as `shop`.
pub fn python_module(topology: &Topology) -> String {
    super::python::package(topology)
}

/// The name under which the Python package is installed, such as `shop-topology`.
pub fn python_distribution(topology: &Topology) -> String {
    super::python::distribution(topology)
}

/// The directory of a service's own code, such as `services/fraud`.
pub fn service_folder(service: &ServiceName) -> String {
    format!("services/{service}")
}

/// The file that every service of a language has in its directory.
pub fn entry_file(language: Language) -> &'static str {
    match language {
        Language::Python => PYTHON_MAIN,
        Language::Java => "pom.xml",
    }
}

/// The extension of a language's source files.
pub fn extension(language: Language) -> &'static str {
    match language {
        Language::Python => "py",
        Language::Java => "java",
    }
}

/// The directories that match the member patterns of the Cargo workspace, but are not Rust packages.
pub fn non_rust_folders(topology: &Topology) -> Vec<String> {
    let topology = topology.as_declared();
    let services = topology.deployed_services().filter(|service| service.package_language().is_some());
    let packages = topology.package_languages().into_iter().map(package_folder);
    packages.chain(services.map(|service| service_folder(&service.name))).collect()
}
