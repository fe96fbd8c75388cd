//! The public API as a set of properties for each path, and its files: one for each library, with a line for each path.
//!
//! ```text
//! shop::Order | exhaustive {id} | impl Clone | impl Send | struct
//! shop::Order::id | field u64
//! shop::Purchase | alias of shop::Order
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use crate::libraries::{files, read};

/// Precedes the path under which an item is described.
pub(crate) const ALIAS: &str = "alias of ";
/// Precedes the complete list of fields or variants.
pub(crate) const EXHAUSTIVE: &str = "exhaustive";
/// Precedes an item that every implementation of a trait must have.
pub(crate) const REQUIRES: &str = "requires ";
pub(crate) const SEALED: &str = "sealed";
pub(crate) const DEPRECATED: &str = "deprecated";

/// The hand-written file with the properties that more general ones have replaced, as a test of each proves.
const SUPERSEDED: &str = "superseded.txt";

const SEPARATOR: &str = " | ";

#[derive(Default)]
pub(crate) struct Api {
    pub(crate) properties: BTreeMap<String, BTreeSet<String>>,
}

impl Api {
    pub(crate) fn add(&mut self, path: &str, properties: impl IntoIterator<Item = String>) {
        self.properties.entry(path.to_owned()).or_default().extend(properties);
    }

    /// Whether an item is described under this path, which is then not only an alias or a module.
    pub(crate) fn describes(&self, path: &str) -> bool {
        self.properties
            .get(path)
            .into_iter()
            .flatten()
            .any(|property| !property.starts_with(ALIAS) && property != "mod")
    }

    /// Reads the API of a release, without the properties that its file [`SUPERSEDED`] lists.
    pub(crate) fn read(directory: &Path) -> Result<Self, String> {
        let mut api = Self::default();
        let mut superseded = Self::default();
        for file in files(directory, "txt")? {
            let target = if file.ends_with(SUPERSEDED) { &mut superseded } else { &mut api };
            for line in read(&file)?.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
                let mut parts = line.split(SEPARATOR);
                target.add(parts.next().unwrap_or_default(), parts.map(str::to_owned));
            }
        }
        for (path, properties) in &superseded.properties {
            let recorded = api.properties.get_mut(path).filter(|recorded| recorded.is_superset(properties));
            let recorded = recorded.ok_or_else(|| format!("{SUPERSEDED} lists a property that `{path}` never had"))?;
            recorded.retain(|property| !properties.contains(property));
        }
        Ok(api)
    }

    pub(crate) fn write(&self, directory: &Path) -> Result<(), String> {
        let mut texts: BTreeMap<&str, String> = BTreeMap::new();
        for (path, properties) in &self.properties {
            let properties: String = properties.iter().map(|property| format!("{SEPARATOR}{property}")).collect();
            *texts.entry(path.split("::").next().unwrap_or_default()).or_default() += &format!("{path}{properties}\n");
        }
        texts.iter().try_for_each(|(library, text)| {
            let file = directory.join(library).with_extension("txt");
            let written = fs::create_dir_all(directory).and_then(|()| fs::write(&file, text));
            written.map_err(|error| format!("`{}` cannot be written: {error}", file.display()))
        })
    }
}
