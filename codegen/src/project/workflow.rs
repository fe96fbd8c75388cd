//! The GitHub workflow of a new or imported project, which checks pull requests and applies the main branch.
//!
//! Its jobs share a local action, which installs `topology`.

use std::collections::BTreeSet;

use topology::name::TopologyName;

use crate::file::File;

/// The variables of the commented environment `prod` in a new manifest.
const NEW_VARIABLES: [&str; 5] =
    ["KAFKA_BROKERS", "KAFKA_USER", "KAFKA_PASSWORD", "REGISTRY_USER", "REGISTRY_PASSWORD"];

/// The workflow of a project without services. It passes on each `${VARIABLE}` in the text of the manifest.
pub fn provisioning_workflow(name: &TopologyName, environment: &str, manifest: &str) -> [File; 2] {
    render(name, environment, variables(manifest), "")
}

/// The workflow of `topology new`, which also tests the services.
pub(super) fn of_new_project(name: &TopologyName) -> [File; 2] {
    render(name, "prod", NEW_VARIABLES, include_str!("new/ci-services.yml"))
}

fn render<'a>(
    name: &TopologyName,
    environment: &str,
    variables: impl IntoIterator<Item = &'a str>,
    service_steps: &str,
) -> [File; 2] {
    let line = |variable| format!("          {variable}: ${{{{ secrets.{variable} || vars.{variable} }}}}\n");
    let lines: Vec<String> = variables.into_iter().map(line).collect();
    let text = include_str!("new/ci.yml")
        .replace("{{name}}", name.as_str())
        .replace("{{environment}}", environment)
        .replace("{{services}}\n", service_steps)
        .replace("{{variables}}\n", &lines.concat());
    [
        File::scaffold(".github/workflows/ci.yml", text),
        File::scaffold(".github/actions/install-topology/action.yml", include_str!("new/install.yml")),
    ]
}

/// The variables that a manifest needs. A worker's `${env:NAME}` and an escaped `$${NAME}` are not variables.
fn variables(manifest: &str) -> BTreeSet<&str> {
    let starts =
        manifest.match_indices("${").map(|(start, _)| start).filter(|start| !manifest[..*start].ends_with('$'));
    let names = starts.filter_map(|start| Some(manifest[start + 2..].split_once('}')?.0));
    let is_name = |name: &&str| !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
    names.filter(is_name).collect()
}
