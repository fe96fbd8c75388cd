//! Generates the files that describe the package to pip.
//!
//! `pyproject.toml` has version ranges, because an application chooses its own versions. `requirements.txt` has the
//! exact versions with which the project's services run.

use topology::internal::ir::{RuntimeDependency, Topology};

use super::names::{Names, package};
use crate::file::File;
use crate::internal::languages::layout::PYTHON_REQUIREMENTS;
use crate::internal::languages::template::fill;
use crate::render::HEADER;

/// A dependency as a range, and with an exact version.
type Requirement<T> = [T; 2];

const KAFKA: Requirement<&str> = ["confluent-kafka>=2.6.1,<3", "confluent-kafka==2.16.2"];
const PROTOBUF: Requirement<&str> = ["protobuf>=5.29.1,<8", "protobuf==7.36.2"];

/// The name under which the package is installed.
pub(in crate::internal::languages) fn distribution(topology: &Topology) -> String {
    let declared = topology.package().python.as_ref().and_then(|python| python.name.clone());
    declared.unwrap_or_else(|| format!("{}-topology", package(topology)))
}

pub(super) fn files(topology: &Topology, names: &Names<'_>, description: &str) -> Vec<File> {
    let mut requirements = vec![KAFKA.map(str::to_owned)];
    requirements.extend((!names.description.proto_files.is_empty()).then(|| PROTOBUF.map(str::to_owned)));
    requirements.extend(topology.runtime_dependency().and_then(runtime));
    let ranges: Vec<String> = requirements.iter().map(|[range, _]| format!("\"{range}\"")).collect();
    let exact: String = requirements.iter().map(|[_, exact]| format!("{exact}\n")).collect();
    let license = topology.package().license.as_ref().map(|license| format!("license = \"{license}\""));
    let pyproject = fill!(
        include_str!("templates/pyproject.toml"),
        header = HEADER,
        name = distribution(topology),
        module = names.package,
        version = topology.package().python_version().unwrap_or_else(|| "0.1.0".to_owned()),
        description,
        license = license.unwrap_or_default(),
        dependencies = ranges.join(", "),
    );
    vec![
        File::generated("generated/python/pyproject.toml", pyproject),
        File::generated(PYTHON_REQUIREMENTS, format!("# {HEADER}\n{exact}")),
        File::generated("generated/python/.gitignore", format!("# {HEADER}\n__pycache__/\n")),
    ]
}

fn runtime(dependency: &RuntimeDependency) -> Option<Requirement<String>> {
    if let Some(git) = &dependency.git {
        // Some versions of pip refuse a URL without a host.
        let url = git.url.replacen("file:///", "file://localhost/", 1);
        let requirement = format!("topology-runtime @ git+{url}@{}#subdirectory=languages/python", git.rev);
        return Some([requirement.clone(), requirement]);
    }
    let version = dependency.version.as_ref()?;
    Some([format!("topology-runtime>={version}"), format!("topology-runtime=={version}")])
}

#[cfg(test)]
mod tests {
    use super::{KAFKA, PROTOBUF};

    #[test]
    fn the_runtime_has_the_version_and_the_ranges_of_the_generator() {
        let text: String = super::super::runtime::project().into_iter().map(|file| file.text).collect();
        let [declared, checked] =
            ["version", "VERSION"].map(|key| format!("\n{key} = \"{}\"", env!("CARGO_PKG_VERSION")));
        for expected in [declared.as_str(), checked.as_str(), KAFKA[0], PROTOBUF[0]] {
            assert!(text.contains(expected), "languages/python lacks {expected}");
        }
    }
}
