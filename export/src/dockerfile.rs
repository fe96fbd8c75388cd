//! Renders one Dockerfile for all services, which are built once as a single workspace.

use std::path::{Component, Path, PathBuf};

use codegen::crates::{ServiceCrates, service_crates};
use topology::Topology;
use topology::ir::{RuntimeSource, Service};

use crate::File;
use crate::image::{ImagePattern, image};

const TEXT: &str = include_str!("Dockerfile");
/// Build output, local state and secrets, which are excluded from the build context.
const IGNORED: &str = "**/target\n**/.topology\n**/.git\n**/.env\n";
/// The workspace directory in the build stage.
const ROOT: &str = "/build";

/// The Docker build context of a project.
#[derive(Clone, Debug)]
pub struct BuildContext {
    /// The context, relative to the manifest. It is a parent directory if the runtime's path is outside the project.
    pub(crate) context: String,
    /// The project directory, relative to the context; empty if they are the same.
    pub(crate) project: PathBuf,
}

/// The build context of the project in `root`.
pub fn context(topology: &Topology, root: &Path) -> BuildContext {
    let above = match &topology.runtime {
        RuntimeSource::Vendored => 0,
        RuntimeSource::Path(path) => {
            Path::new(path).components().take_while(|part| matches!(part, Component::ParentDir)).count()
        }
    };
    let parts: Vec<_> = root.components().collect();
    let context = if above == 0 { ".".to_owned() } else { vec![".."; above].join("/") };
    BuildContext { context, project: parts[parts.len().saturating_sub(above)..].iter().collect() }
}

/// Renders the Dockerfile of the project in `root`.
pub fn file(topology: &Topology, root: &Path, pattern: Option<&ImagePattern>) -> File {
    let BuildContext { context, project } = self::context(topology, root);
    let command = |(service, crates): (&Service, ServiceCrates)| {
        let (binary, called) = (&crates.binary, image(pattern, topology, service));
        let file = if context == "." { "" } else { "--file Dockerfile " };
        format!("#   docker build {file}--build-arg SERVICE={binary} --tag {called} {context}")
    };
    let commands: Vec<String> = topology.generated_services().zip(service_crates(topology)).map(command).collect();
    let text = TEXT.replace("{{name}}", topology.name.value.as_str()).replace("{{commands}}", &commands.join("\n"));
    let folder = Path::new(ROOT).join(project).display().to_string();
    File::new("Dockerfile", text.replace("{{folder}}", folder.trim_end_matches('/')))
}

/// Renders the `.dockerignore` file that accompanies the Dockerfile.
pub fn ignore_file() -> File {
    File::new("Dockerfile.dockerignore", IGNORED)
}
