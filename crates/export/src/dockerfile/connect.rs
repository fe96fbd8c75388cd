//! Renders the Dockerfile of the Kafka Connect workers, which adds the plugins of all connectors to an image of Kafka.

use std::collections::BTreeSet;
use std::path::Path;

use topology::internal::ir::{Connect, MavenArtifact, Plugin, Topology};

use super::{BuildContext, containing, pattern};
use crate::connect::unsupported;
use crate::image::{ImagePattern, named};
use crate::shell::quoted;
use crate::{Error, File, text};

pub(crate) const NAME: &str = "connect.Dockerfile";

const KAFKA_VERSION: &str = "4.3.1";
const STRIMZI_VERSION: &str = "1.2.0";

/// The last version of Strimzi that has an image for each older version of Kafka.
const OLDER_STRIMZI: [(&str, &str); 2] = [("4.0.", "0.50.1"), ("4.1.", "1.0.1")];

/// Renders the Dockerfile of the workers of the project in `root`, and its ignore file, which admits only the plugins.
pub fn connect(topology: &Topology, root: &Path, image: Option<&ImagePattern>) -> Result<[File; 2], Error> {
    let base =
        base_image(topology.worker_image_version().filter(|version| !is_too_old(version)).unwrap_or(KAFKA_VERSION));
    let topology = topology.as_declared();
    let paths = paths(topology);
    if let Some(path) = paths.iter().find(|path| Path::new(path).is_absolute()) {
        let problem =
            format!("an image cannot include the plugin `{}`, because its path is absolute", path.escape_default());
        return Err(unsupported(problem, "write the path relative to the manifest"));
    }
    paths.iter().try_for_each(|path| text::check_line(path, || format!("the path `{}`", path.escape_default())))?;
    let BuildContext { context, project, .. } = containing(root, &paths);
    let command = |(plugin, number): (&Plugin, usize)| match plugin {
        Plugin::Maven(MavenArtifact { group, artifact, version, extension, classifier }) if extension == "jar" => {
            let classifier = classifier.as_ref().map_or_default(|classifier| format!(" {classifier}"));
            format!("library /plugins/{number} {group} {artifact} {version}{classifier}\n")
        }
        Plugin::Maven(coordinates) => format!("archive /plugins/{number} {coordinates}\n"),
        Plugin::Path(path) => {
            let path = Path::new("/context").join(&project).join(path);
            format!("copy /plugins/{number} {}\n", quoted(&path.to_string_lossy()))
        }
    };
    let text = include_str!("../connect.Dockerfile")
        .replace("{{base}}", &base)
        .replace("{{name}}", topology.name.value.as_str())
        .replace("{{image}}", &named(image, topology, Connect::PROCESS))
        .replace("{{context}}", &context)
        .replace("{{plugins}}", &plugins(topology).into_iter().zip(1..).map(command).collect::<String>());
    let admitted: String = paths.iter().filter_map(|path| pattern(path)).map(|pattern| format!("!{pattern}")).collect();
    Ok([File::new(NAME, text), File::new(&format!("{NAME}.dockerignore"), format!("*\n{admitted}"))])
}

/// Whether a version of Kafka is older than all that Strimzi 0.49 runs, which is the first with the exported API.
pub(crate) fn is_too_old(kafka: &str) -> bool {
    matches!(kafka.split_once('.'), Some(("0" | "1" | "2" | "3", _)))
}

/// Strimzi's image of a version of Kafka. The image decides which version runs, whatever the `KafkaConnect` says.
fn base_image(kafka: &str) -> String {
    let older = OLDER_STRIMZI.into_iter().find(|(minor, _)| kafka.starts_with(minor));
    format!("quay.io/strimzi/kafka:{}-kafka-{kafka}", older.map_or(STRIMZI_VERSION, |(_, strimzi)| strimzi))
}

/// The build context of the workers' image, given that of the project's services.
pub(crate) fn context(topology: &Topology, services: &BuildContext) -> BuildContext {
    containing(&services.root, &paths(topology.as_declared()))
}

/// The plugins of the connectors of all environments, so that one image runs everywhere.
fn plugins(topology: &Topology) -> BTreeSet<&Plugin> {
    topology.connectors.iter().flat_map(|connector| &connector.plugins).map(|plugin| &plugin.value).collect()
}

fn paths(topology: &Topology) -> Vec<&str> {
    plugins(topology)
        .into_iter()
        .filter_map(|plugin| if let Plugin::Path(path) = plugin { Some(path.as_str()) } else { None })
        .collect()
}
