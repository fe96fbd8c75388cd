//! Reads rustdoc's JSON for several libraries, and follows the references between them.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};

use rustdoc_types::{Attribute, Crate, FORMAT_VERSION, Id, Item, ItemKind, ItemSummary, Visibility};

pub(crate) struct Libraries {
    list: Vec<Library>,
    /// Each item by the place of its definition, which is how other libraries refer to it.
    definitions: HashMap<(Vec<String>, ItemKind), ItemId>,
}

struct Library {
    docs: Crate,
    features: Vec<String>,
}

/// An id of rustdoc, with the index of the library in which it is valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ItemId(usize, Id);

impl ItemId {
    /// Another id of the same library.
    pub(crate) fn with(self, id: Id) -> Self {
        Self(self.0, id)
    }
}

impl Libraries {
    pub(crate) fn read(directory: &Path) -> Result<Self, String> {
        let list = files(directory, "json")?.iter().map(|file| Library::read(file)).collect::<Result<Vec<_>, _>>()?;
        let mut definitions = HashMap::new();
        for (index, Library { docs, .. }) in list.iter().enumerate() {
            let own = docs.paths.iter().filter(|(id, item)| item.crate_id == 0 && docs.index.contains_key(id));
            definitions.extend(own.map(|(id, item)| ((item.path.clone(), item.kind), ItemId(index, *id))));
        }
        Ok(Self { list, definitions })
    }

    /// The root module and the Cargo features of each library.
    pub(crate) fn roots(&self) -> impl Iterator<Item = (ItemId, &[String])> {
        self.list.iter().enumerate().map(|(index, library)| (ItemId(index, library.docs.root), &library.features[..]))
    }

    /// All items that the libraries define, in no particular order.
    pub(crate) fn items(&self) -> impl Iterator<Item = (ItemId, &Item)> {
        self.list.iter().enumerate().flat_map(|(index, library)| {
            let own = library.docs.index.values().filter(|item| item.crate_id == 0);
            own.map(move |item| (ItemId(index, item.id), item))
        })
    }

    /// The definition to which an id refers; `None` for an item of a third-party crate.
    pub(crate) fn resolve(&self, id: ItemId) -> Option<ItemId> {
        if self.list[id.0].docs.index.get(&id.1).is_some_and(|item| item.crate_id == 0) {
            return Some(id);
        }
        let summary = self.summary(id)?;
        self.definitions.get(&(summary.path.clone(), summary.kind)).copied()
    }

    pub(crate) fn summary(&self, id: ItemId) -> Option<&ItemSummary> {
        self.list[id.0].docs.paths.get(&id.1)
    }

    /// The item of an id that is resolved, or that its parent lists.
    pub(crate) fn item(&self, id: ItemId) -> &Item {
        &self.list[id.0].docs.index[&id.1]
    }

    pub(crate) fn name(&self, id: ItemId) -> &str {
        self.item(id).name.as_deref().unwrap_or_default()
    }

    pub(crate) fn crate_name(&self, id: ItemId) -> &str {
        self.name(id.with(self.list[id.0].docs.root))
    }
}

impl Library {
    fn read(file: &Path) -> Result<Self, String> {
        let unknown = |cause: String| {
            format!(
                "`{}` is not version {FORMAT_VERSION} of rustdoc's JSON: {cause}\n\
                 help: update `rustdoc-types` together with the toolchain",
                file.display()
            )
        };
        let docs: Crate = serde_json::from_str(&read(file)?).map_err(|error| unknown(error.to_string()))?;
        if docs.format_version != FORMAT_VERSION {
            return Err(unknown(format!("it has version {}", docs.format_version)));
        }
        let features = read(&file.with_extension("features"))?.lines().map(str::to_owned).collect();
        Ok(Self { docs, features })
    }
}

/// Whether an item is as visible as its parent. Variants, their fields and the items of traits have no `pub`.
pub(crate) fn is_public(item: &Item) -> bool {
    matches!(item.visibility, Visibility::Public | Visibility::Default)
}

pub(crate) fn is_hidden(item: &Item) -> bool {
    item.attrs.iter().any(|attribute| matches!(attribute, Attribute::Other(text) if text == "#[doc(hidden)]"))
}

/// The files of a directory that have this extension, in order.
pub(crate) fn files(directory: &Path, extension: &str) -> Result<Vec<PathBuf>, String> {
    let entries = fs::read_dir(directory).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut files: Vec<PathBuf> =
        entries.map_err(|error| format!("`{}` cannot be listed: {error}", directory.display()))?;
    files.retain(|file| file.extension().is_some_and(|own| own == extension));
    files.sort();
    Ok(files)
}

pub(crate) fn read(file: &Path) -> Result<String, String> {
    fs::read_to_string(file).map_err(|error| format!("`{}` cannot be read: {error}", file.display()))
}
