//! The files around the Python services: the project's `pyproject.toml`, the layout of a service, and the scripts that
//! install and check it.

use topology::internal::ir::{Language, Topology};

use super::names::default_package;
use crate::file::File;
use crate::internal::languages::layout::{self, PYTHON_MAIN};
use crate::internal::languages::template::fill;
use crate::render::HEADER;

/// The project's own `pyproject.toml`.
pub const PYPROJECT: &str = "pyproject.toml";
/// The script that installs the dependencies of services.
pub const PYTHON_INSTALLER: &str = "generated/python/tools/install.py";

const TOOLS: [(&str, &str); 2] = runtime_sources!("python", ["tools/install.py", "tools/check.py"]);

/// The files of a project that launches Python services; none for any other.
pub(super) fn files(topology: &Topology) -> Vec<File> {
    if !topology.package_services(Language::Python).any(|service| service.is_generated() || service.command().is_some())
    {
        return Vec::new();
    }
    let folder = layout::package_folder(Language::Python);
    let tools = TOOLS.map(|(path, text)| File::generated(format!("{folder}/{path}"), format!("# {HEADER}\n{text}")));
    tools.into_iter().chain([pyproject(topology.name.value.as_str(), &layout::python_distribution(topology))]).collect()
}

pub(crate) fn pyproject(name: &str, distribution: &str) -> File {
    File::scaffold(PYPROJECT, fill!(include_str!("templates/workspace.toml"), name, distribution))
}

/// The module and the distribution of the generated package, if the manifest does not name them.
pub(crate) fn default_names(topology: &str) -> (String, String) {
    let package = default_package(topology);
    let distribution = format!("{package}-topology");
    (package, distribution)
}

/// The module with the code of a service. Its suffix keeps it from hiding a library, or the generated `package`.
pub(crate) fn code_module(service: &str, package: &str) -> String {
    let service = service.trim_end_matches('_');
    let module = format!("{service}_service");
    if module == package { format!("{service}_main") } else { module }
}

/// The module `code` of a service, and the script that calls its `main`.
pub(crate) fn service(folder: &str, code: &str, source: String) -> [File; 2] {
    [
        File::scaffold(format!("{folder}/{PYTHON_MAIN}"), fill!(include_str!("templates/main.py.txt"), code)),
        File::scaffold(format!("{folder}/{code}.py"), source),
    ]
}
