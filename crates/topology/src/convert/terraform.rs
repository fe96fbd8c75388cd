//! Converts Terraform configurations, plans and states that use the providers `Mongey/kafka` and
//! `confluentinc/confluent`.
//!
//! A configuration is evaluated as far as its files determine it. A value that needs a provider, a data source or an
//! unsupported function is unresolved; the output of `terraform show -json` has those values too.
//!
//! * `module`: the blocks of a directory, with override files merged.
//! * `instance`: a module with its inputs, and the resources that it expands to.
//! * `value`, `expression`, `functions`, `types`: the expression language.
//! * `show`: plans and states.
//! * `resources`: what each resource type declares.

mod module;
mod instance;
mod value;
mod expression;
mod functions;
mod types;
mod show;
mod resources;

use std::collections::{BTreeMap, BTreeSet};

use hcl_edit::structure::Body;
use schema::Span;
use schema::internal::CollectMap as _;

use self::instance::{Configuration, Instance};
use self::module::{Block, Module};
use self::value::Value;
use super::draft::Draft;
use super::node::{Kind, Node};
use super::{ReadFile, Tool, all, foreign, paths, start};
use crate::diagnostic::Diagnostic;
use crate::source::{FileId, Location, Sources};

/// Whether a JSON document is a plan or a state.
pub(super) fn recognizes(document: &Node) -> bool {
    document.get("terraform_version").is_some()
}

enum Input {
    Configuration(Body),
    Variables(Body),
    JsonVariables(serde_json::Value),
    Shown(serde_json::Value),
}

struct Variables {
    /// The sort key for Terraform's load order: `terraform.tfvars`, then `*.auto.tfvars` by name, then explicitly
    /// passed files in the given order.
    precedence: (u8, String),
    /// The directory of the root module that loads the file automatically. `None` for an explicitly passed file, which
    /// applies to every root module.
    directory: Option<String>,
    values: BTreeMap<String, Value>,
}

/// Reads all files. Each directory is a module, and a module that no other module calls is a root module.
pub(super) fn read(
    texts: &[(FileId, String)],
    sources: &Sources,
    read: ReadFile<'_>,
    draft: &mut Draft,
) -> Result<(), Vec<Diagnostic>> {
    let named = |(file, text): &(FileId, String)| {
        let name = sources.get(*file).name.as_str();
        parse(*file, name, text).map(|input| (*file, name, input)).map_err(|finding| vec![*finding])
    };
    let mut inputs = all(texts.iter().map(named))?;
    // Terraform merges override files last, in the order of their names.
    inputs.sort_by_key(|(_, name, _)| is_override(name).then_some(*name));
    let mut configuration = Configuration::new(read);
    let mut variables = Vec::new();
    for (file, name, input) in inputs {
        match input {
            Input::Shown(document) => show::read(&document, start(file), draft),
            Input::JsonVariables(document) => {
                let values = document.as_object().into_iter().flatten();
                variables
                    .push(Variables::new(name, values.map(|(key, value)| (key.clone(), value.into())).collect_map()));
            }
            Input::Variables(body) => {
                let values = Instance::constants(&configuration, &Block::of(start(file), &body));
                variables.push(Variables::new(name, values));
            }
            Input::Configuration(body) => {
                let module: &mut Module = configuration.modules.entry(paths::directory(name)).or_default();
                if is_override(name) { module.merge(file, &body, draft) } else { module.add(file, &body, draft) }
            }
        }
    }
    variables.sort_by(|left, right| left.precedence.cmp(&right.precedence));
    let modules = &configuration.modules;
    let called: BTreeSet<String> = modules.iter().flat_map(|(directory, module)| module.callees(directory)).collect();
    for (directory, module) in modules.iter().filter(|(directory, _)| !called.contains(*directory)) {
        let files = variables.iter().filter(|file| file.directory.as_ref().is_none_or(|own| own == directory));
        let inputs = files.flat_map(|file| file.values.clone()).collect_map();
        Instance::root(&configuration, directory, module, inputs).expand(draft);
    }
    for (name, place) in configuration.defaults_used.take() {
        let why = "no variable file sets it, so its default was used; pass the `.tfvars` file if you use one";
        draft.skip(place, "any other value", &format!("variable `{name}`"), why);
    }
    Ok(())
}

impl Variables {
    fn new(name: &str, values: BTreeMap<String, Value>) -> Self {
        let file = name.rsplit('/').next().unwrap_or(name).to_ascii_lowercase();
        let precedence = match file.trim_end_matches(".json") {
            "terraform.tfvars" => (0, file),
            stem if stem.ends_with(".auto.tfvars") => (1, file),
            _ => (2, String::new()),
        };
        Self { directory: (precedence.0 < 2).then(|| paths::directory(name)), precedence, values }
    }
}

fn is_override(name: &str) -> bool {
    ["/override.tf", "_override.tf"].iter().any(|ending| paths::ends_with(&format!("/{name}"), ending))
}

fn parse(file: FileId, name: &str, text: &str) -> Result<Input, Box<Diagnostic>> {
    if text.trim_start().starts_with('{') {
        return parse_json(name, text);
    }
    let body = hcl_edit::parser::parse_body(text).map_err(|error| {
        let start = error.location().offset().min(text.len());
        let width = text.get(start..).and_then(|rest| rest.chars().next()).map_or(0, char::len_utf8);
        Diagnostic::error("import::syntax", format!("HCL syntax error: {}", error.message()))
            .label(Location { file, span: Span::from(start..start + width) }, "here")
            .help("correct the file until `terraform validate` accepts it")
    })?;
    if paths::ends_with(name, ".tfvars") {
        Ok(Input::Variables(body))
    } else if body.attributes().next().is_some() {
        Err(Box::new(foreign(Tool::Terraform, &Node { place: start(file), kind: Kind::Null })))
    } else {
        Ok(Input::Configuration(body))
    }
}

fn parse_json(name: &str, text: &str) -> Result<Input, Box<Diagnostic>> {
    // These findings have no label, because a label prints its source line, and a state file can be a single line that
    // contains passwords.
    let help = "import the output of `terraform show -json` for the state or for a saved plan";
    let document: serde_json::Value = serde_json::from_str(text).map_err(|error| {
        Diagnostic::error("import::syntax", format!("`{name}` is not valid JSON: {error}")).help(help)
    })?;
    if paths::ends_with(name, ".tfvars.json") {
        Ok(Input::JsonVariables(document))
    } else if ["format_version", "terraform_version"].iter().any(|key| document.get(key).is_some()) {
        Ok(Input::Shown(document))
    } else {
        let message = format!("`{name}` is neither a Terraform plan nor a Terraform state");
        Err(Box::new(Diagnostic::error("import::other-tool", message).help(help)))
    }
}
