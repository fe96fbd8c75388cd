//! Renders one Dockerfile for the services of each language, one for the console, and one for Kafka Connect.

pub(crate) mod connect;

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

use codegen::internal::crates::{ServiceCrates, service_crates};
use codegen::internal::project::OLDEST_PYTHON;
use topology::internal::ir::{Language, RuntimeSource, Service, Topology};

pub use self::connect::connect;
use crate::image::{ImagePattern, image, named};
use crate::login::{self, FileKind, LoginFile};
use crate::shell::quoted;
use crate::{Error, File, console, text};

const TEXT: &str = include_str!("Dockerfile");
/// Build output, local state and secrets, which are excluded from the build context.
const IGNORED: &str = "**/target\n**/.topology\n**/.git\n**/.env\n**/.venv\n**/.netrc\n**/__pycache__\n";
/// The workspace directory in the build stage.
const ROOT: &str = "/build";

/// The Docker build context of a project.
#[derive(Clone, Debug)]
pub struct BuildContext {
    /// The context, relative to the manifest. It is a parent directory if the runtime's path is outside the project.
    pub(crate) context: String,
    /// The project directory, relative to the context; empty if they are the same.
    pub(crate) project: PathBuf,
    /// The project directory as the caller has named it.
    root: PathBuf,
}

impl BuildContext {
    /// The directory of the context, relative to the manifest.
    pub fn directory(&self) -> &str {
        &self.context
    }
}

/// The build context of the project in `root`.
pub fn context(topology: &Topology, root: &Path) -> BuildContext {
    match &topology.runtime {
        RuntimeSource::Vendored => containing(root, &[]),
        RuntimeSource::Path(path) => containing(root, &[path]),
    }
}

/// The build context of the console's image, which includes `sources` from the project in `root`.
///
/// Fails for a path that cannot be written on one line of a Dockerfile.
pub fn console_context(root: &Path, sources: &[&str]) -> Result<BuildContext, Error> {
    sources.iter().try_for_each(|path| text::check_line(path, || format!("the path `{}`", path.escape_default())))?;
    Ok(containing(root, sources))
}

/// The smallest context that contains `root` and `paths`, which are relative to `root`.
fn containing(root: &Path, paths: &[&str]) -> BuildContext {
    let levels = |path| Path::new(path).components().take_while(|part| matches!(part, Component::ParentDir)).count();
    let above = paths.iter().map(levels).max().unwrap_or(0);
    let parts: Vec<_> = root.components().collect();
    let context = if above == 0 { ".".to_owned() } else { vec![".."; above].join("/") };
    BuildContext {
        context,
        project: parts[parts.len().saturating_sub(above)..].iter().collect(),
        root: root.to_owned(),
    }
}

/// Renders the Dockerfile of the Rust services of the project in `root`.
pub fn file(topology: &Topology, root: &Path, pattern: Option<&ImagePattern>) -> File {
    let topology = topology.as_declared();
    let BuildContext { context, project, .. } = self::context(topology, root);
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

/// The name of the Dockerfile for the services in a language.
pub(crate) fn name(language: Language) -> String {
    format!("{}.Dockerfile", language.as_str())
}

/// Renders the Dockerfile of the services in a language. Its build context is the project directory.
pub fn of_language(topology: &Topology, language: Language, pattern: Option<&ImagePattern>) -> (File, BuildContext) {
    internal::of_language_with(topology, language, pattern, OLDEST_PYTHON)
}

/// Renders the ignore file that accompanies the Dockerfile of a project without a `.dockerignore`.
pub fn ignore_file(topology: &Topology) -> File {
    ignore_file_for("Dockerfile", topology, None)
}

/// Renders the ignore file of a Dockerfile. Docker reads it instead of the context's `.dockerignore`, so the `existing`
/// patterns are copied. Secrets come last, so that no `!` pattern can include them again.
pub fn ignore_file_for(dockerfile: &str, topology: &Topology, existing: Option<&str>) -> File {
    let existing = existing.map(|text| {
        format!(
            "# From .dockerignore, which Docker does not read beside this file. Export again after you change it.\n{}\n\n\
             # Build output, local state and secrets.\n",
            text.trim_start_matches('\u{feff}').trim_end()
        )
    });
    let patterns: BTreeSet<String> = secret_files(topology).iter().filter_map(|path| pattern(path)).collect();
    File::new(
        &format!("{dockerfile}.dockerignore"),
        existing.unwrap_or_default() + IGNORED + &String::from_iter(patterns),
    )
}

/// The relative paths of the keys, tokens and passwords that the manifest names.
pub fn secret_files(topology: &Topology) -> BTreeSet<String> {
    let logins = topology
        .environments
        .iter()
        .flat_map(|own| [login::cluster(own, ""), login::registry(own, ""), login::connect(own)]);
    let variables: Vec<_> = logins.flatten().collect();
    let secret = login::files(&variables).filter(|file| matches!(file.kind, FileKind::Key | FileKind::Token));
    let passwords = topology.password_files().into_iter().map(str::to_owned);
    secret.filter_map(LoginFile::literal_source).chain(passwords).filter(|path| !path.starts_with('/')).collect()
}

/// The ignore pattern that excludes a file, whichever directory is the build context.
fn pattern(path: &str) -> Option<String> {
    let mut parts = Vec::new();
    for part in path.split('/').filter(|part| !matches!(*part, "" | ".")) {
        if part == ".." {
            parts.pop();
        } else {
            parts.push(part);
        }
    }
    // Docker trims each line, and has no escape for a line break. `?` matches any character.
    let path = parts.join("/");
    let end = path.trim_end().len();
    let escaped = |(index, character): (usize, char)| match character {
        _ if index >= end || !text::is_visible(character) => "?".to_owned(),
        '*' | '?' | '[' | ']' | '\\' | '^' => format!("\\{character}"),
        _ => character.to_string(),
    };
    (!path.is_empty()).then(|| format!("**/{}\n", path.char_indices().map(escaped).collect::<String>()))
}

/// Renders the Dockerfile of the console. `sources` are the manifest and the files that it reads, relative to `root`.
pub fn console(topology: &Topology, root: &Path, sources: &[&str], pattern: Option<&ImagePattern>) -> File {
    let BuildContext { context, project, .. } = containing(root, sources);
    let below = |parent: &str| quoted(format!("{parent}/{}", project.display()).trim_end_matches('/'));
    let files: BTreeSet<String> = sources.iter().map(|path| quoted(path)).collect();
    let text = include_str!("console.Dockerfile")
        .replace("{{image}}", &named(pattern, topology, &console::client(topology).name))
        .replace("{{context}}", &context)
        .replace("{{source}}", &below("/context"))
        .replace("{{folder}}", &below("/project"))
        .replace("{{files}}", &Vec::from_iter(files).join(" \\\n    "));
    File::new("console.Dockerfile", text)
}

/// For the crates of this workspace. It may change in any release.
#[doc(hidden)]
pub mod internal {
    use super::{BuildContext, File, ImagePattern, Language, Path, Service, Topology, containing, image, name};

    /// As [`super::of_language`], for a project that declares the minor version `python`.
    pub fn of_language_with(
        topology: &Topology,
        language: Language,
        pattern: Option<&ImagePattern>,
        python: &str,
    ) -> (File, BuildContext) {
        let topology = topology.as_declared();
        let file = name(language);
        let command = |service: &Service| {
            let called = image(pattern, topology, service);
            format!("#   docker build --file {file} --build-arg SERVICE={} --tag {called} .", service.name)
        };
        let commands: Vec<String> = topology.services_in(language).map(command).collect();
        let text = match language {
            Language::Python => include_str!("python.Dockerfile").replace("{{python}}", python),
            Language::Java => include_str!("java.Dockerfile").to_owned(),
        };
        let text = text.replace("{{name}}", topology.name.value.as_str()).replace("{{commands}}", &commands.join("\n"));
        (File::new(&file, text), containing(Path::new(""), &[]))
    }
}
