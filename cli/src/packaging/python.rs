//! Writes the wheels, from the table `project` of each `pyproject.toml` and the files in `src`.
//!
//! A build backend would put its own version into a wheel. Without one, the runtime's wheel has the same hash in every
//! project, and `uv publish` skips it if the index already has it.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use codegen::File;
use sha2::{Digest as _, Sha256};
use toml_edit::{Item, TableLike, Value};

use super::{Bundle, FileTree, OutputDirectory, Package, Role, archive, below, toml};
use crate::args::PackageLanguage;
use crate::failure::Failure;
use crate::shell::quoted;

const TAG: &str = "py3-none-any";
/// The shell refuses an unset variable, so nothing is uploaded to the public index by default.
const PUBLISH: &str = r#"uv publish --publish-url "${PYTHON_UPLOAD_URL:?}" --check-url "${PYTHON_INDEX_URL:?}""#;
/// The keys of `project` that have one value, with their names in a wheel's metadata.
const FIELDS: [(&str, &str); 5] = [
    ("name", "Name"),
    ("version", "Version"),
    ("description", "Summary"),
    ("license", "License"),
    ("requires-python", "Requires-Python"),
];

pub(super) fn bundle(generated: &[File], output: &OutputDirectory) -> Result<Bundle, Failure> {
    let runtime = codegen::internal::project::python_runtime_project();
    let mut bundle = Bundle::new(PackageLanguage::Python);
    for (role, files, prefix) in
        [(Role::Runtime, runtime.as_slice(), ""), (Role::Generated, generated, "generated/python/")]
    {
        let pyproject = toml(&below(files, prefix)["pyproject.toml"]);
        let project = &pyproject["project"];
        let field = |key: &str| project[key].as_str().expect("the field is a string").to_owned();
        let stem = format!("{}-{}", escaped(&field("name")), field("version"));
        let file = format!("{stem}-{TAG}.whl");
        let path = output.shown(PackageLanguage::Python, &file);
        let publish = format!("{PUBLISH} {}", quoted(&path));
        bundle.packages.push(Package {
            name: field("name"),
            version: field("version"),
            role,
            paths: vec![path],
            publish,
        });
        bundle.files.insert(file, wheel(&stem, project, below(files, &format!("{prefix}src/")))?);
    }
    Ok(bundle)
}

/// The name of a distribution as file names spell it.
fn escaped(name: &str) -> String {
    name.split(['-', '_', '.']).filter(|part| !part.is_empty()).collect::<Vec<_>>().join("_").to_lowercase()
}

fn wheel(stem: &str, project: &Item, mut files: FileTree) -> Result<Vec<u8>, Failure> {
    let format = format!("Wheel-Version: 1.0\nGenerator: topology\nRoot-Is-Purelib: true\nTag: {TAG}\n");
    files.insert(format!("{stem}.dist-info/WHEEL"), format.into_bytes());
    files.insert(format!("{stem}.dist-info/METADATA"), metadata(project).into_bytes());
    let mut record = String::new();
    for (path, bytes) in &files {
        record += &format!("{path},sha256={},{}\n", URL_SAFE_NO_PAD.encode(Sha256::digest(bytes)), bytes.len());
    }
    record += &format!("{stem}.dist-info/RECORD,,\n");
    files.insert(format!("{stem}.dist-info/RECORD"), record.into_bytes());
    archive(&files)
}

/// The core metadata, in a version that older package indexes accept too.
fn metadata(project: &Item) -> String {
    let mut text = "Metadata-Version: 2.1\n".to_owned();
    for (key, field) in FIELDS {
        text.extend(project.get(key).and_then(Item::as_str).map(|value| format!("{field}: {value}\n")));
    }
    for requirement in project.get("dependencies").into_iter().flat_map(strings) {
        text += &format!("Requires-Dist: {requirement}\n");
    }
    let extras = project.get("optional-dependencies").and_then(Item::as_table_like);
    for (extra, requirements) in extras.into_iter().flat_map(TableLike::iter) {
        text += &format!("Provides-Extra: {extra}\n");
        for requirement in strings(requirements) {
            text += &format!("Requires-Dist: {requirement}; extra == \"{extra}\"\n");
        }
    }
    text
}

fn strings(array: &Item) -> impl Iterator<Item = &str> {
    array.as_array().into_iter().flatten().filter_map(Value::as_str)
}
