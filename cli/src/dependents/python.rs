//! Updates the Python services and their `pyproject.toml` files when the generated package gets another name.

use std::path::Path;

use codegen::internal::languages::layout::{self, PYTHON_SOURCES};
use codegen::internal::project::PYPROJECT;
use topology::internal::ir::{Language, Topology};
use worktree::Files;

use crate::disk::{self, Written};
use crate::failure::Failure;

/// Call it before the package is written, because the one on disk has the old names.
pub(crate) fn update(root: &Path, topology: &Topology, written: &mut Written) -> Result<(), Failure> {
    let files = Files::of(root);
    let metadata = format!("{}/{PYPROJECT}", layout::package_folder(Language::Python));
    let Some(old) = files.read_text(metadata).ok().and_then(|text| PythonNames::read(&text)) else { return Ok(()) };
    let new =
        PythonNames { distribution: layout::python_distribution(topology), module: layout::python_module(topology) };
    if old == new || !topology.package_languages().contains(&Language::Python) {
        return Ok(());
    }
    let mut paths = vec![PYPROJECT.to_owned()];
    for service in topology.package_services(Language::Python) {
        paths.extend(disk::files(root, &layout::service_folder(&service.name))?);
    }
    let mut edits = Vec::new();
    for path in paths.iter().map(Path::new) {
        let is_source = path.extension().is_some_and(|extension| extension == "py");
        if (is_source || path.ends_with(PYPROJECT))
            && let Ok(text) = files.read_text(path)
        {
            let edited = if is_source { old.in_source(&new, path, &text)? } else { old.in_project(&new, &text) };
            edits.extend((edited != text).then_some((path, edited)));
        }
    }
    edits.iter().try_for_each(|(path, text)| super::rewrite(root, path, text, written))
}

/// The directories on the import path. That of a former name may still have bytecode, and so be importable.
pub(crate) fn package_folders(root: &Path) -> Vec<String> {
    let entries = Files::of(root).list(PYTHON_SOURCES).unwrap_or_default();
    entries.iter().map(|entry| format!("{PYTHON_SOURCES}/{}", entry.name.display())).collect()
}

#[derive(PartialEq)]
struct PythonNames {
    distribution: String,
    module: String,
}

impl PythonNames {
    /// The names in the generated `pyproject.toml`.
    fn read(text: &str) -> Option<Self> {
        let name_in = |table: &str| {
            let (_, rest) = text.split_once(table)?;
            rest.lines().find_map(|line| line.strip_prefix("name = \"")?.strip_suffix('"')).map(str::to_owned)
        };
        Some(Self { distribution: name_in("[project]")?, module: name_in("[tool.flit.module]")? })
    }

    /// Replaces the distribution where it is a requirement, or the key of a source.
    fn in_project(&self, new: &Self, text: &str) -> String {
        let old = &self.distribution;
        let quoted = format!("\"{}\"", new.distribution);
        let edit = |line: &str| match line.split_once(" = ") {
            Some((key, source)) if key.trim_matches('"') == old && source.starts_with('{') => {
                format!("{quoted} = {source}")
            }
            None | Some(("dependencies", _)) => line.replace(&format!("\"{old}\""), &quoted),
            Some(_) => line.to_owned(),
        };
        text.split_inclusive('\n').map(edit).collect()
    }

    /// Replaces the module in `from` imports. Fails for a plain `import`, whose name the rest of the code uses.
    fn in_source(&self, new: &Self, path: &Path, text: &str) -> Result<String, Failure> {
        let old = &self.module;
        let new = &new.module;
        let imports =
            |line: &str, keyword: &str| line.trim().split([' ', '.', ',']).take(2).eq([keyword, old.as_str()]);
        if old != new && text.lines().any(|line| imports(line, "import")) {
            let message = format!("`{}` imports `{old}`, but the generated package is now `{new}`", path.display());
            return Err(Failure::findings(message).help(format!("use `{new}` there, then run the same command again")));
        }
        let edit = |line: &str| {
            if imports(line, "from") {
                line.replacen(&format!("from {old}"), &format!("from {new}"), 1)
            } else {
                line.to_owned()
            }
        };
        Ok(text.split_inclusive('\n').map(edit).collect())
    }
}
