//! The initial files of a new project.
//!
//! The project is small but complete: it has a producer, a processor and a consumer, and `topology up` runs it.

use topology::json_schema;
use topology::name::TopologyName;

use super::scaffold::GITIGNORE;
use super::workflow;
use crate::file::File;

/// The files that `topology new` writes, all of which the user owns. `generate` then derives the crates from the
/// manifest.
pub fn new_project(name: &TopologyName) -> Vec<File> {
    let namespace = name.as_str().replace('-', "_");
    let named = |text: &str| text.replace("{{name}}", name.as_str()).replace("{{namespace}}", &namespace);
    vec![
        File::scaffold("topology.yaml", named(include_str!("new/topology.yaml"))),
        File::scaffold(json_schema::FILE_NAME, json_schema::text()),
        File::scaffold("schemas/order.avsc", named(include_str!("new/order.avsc"))),
        File::scaffold("schemas/payment.avsc", named(include_str!("new/payment.avsc"))),
        File::scaffold("README.md", named(include_str!("new/README.md"))),
        File::scaffold(".gitignore", GITIGNORE),
        workflow::of_new_project(name),
    ]
}
