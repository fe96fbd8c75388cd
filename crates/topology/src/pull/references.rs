//! Gives a copy exactly the references of its registered version, because producers find the schema id by them.

use super::declarations::PullError;
use super::placement::Placement;
use crate::import::internal::VersionKey;
use crate::internal::ir::subject_context;

/// One reference of a placed file.
struct Link<'l, 'a> {
    name: &'l str,
    target: VersionKey<'a>,
    /// The prefix that it inherits from the referring subject.
    prefix: &'l str,
    /// Whether its name implies its subject, so that the file needs no `subject`.
    is_implied: bool,
    /// The file that it led to before the pull.
    previous: Option<String>,
    /// The manifest file for new entries.
    manifest: &'l str,
}

impl<'a> Placement<'a> {
    /// Places the references of a placed file, and lists them unless they already resolve to those files.
    pub(super) fn link(&mut self, path: &str, manifest: &str) -> Result<(), PullError> {
        let declarations = self.copies.declarations;
        let catalog = self.copies.catalog;
        let key = self.placed[path];
        let prefix = declarations.prefix_in(key.0);
        let mut files = Vec::new();
        for (name, target) in catalog.references(key).unwrap_or_default() {
            let is_implied = target.0 == format!("{}{prefix}{name}", subject_context(key.0).0);
            let link =
                Link { name, target, prefix, is_implied, previous: declarations.referenced(path, name), manifest };
            files.push((name.to_owned(), self.file_of(&link)?));
        }
        if files == declarations.references(path) {
            return Ok(());
        }
        let mut references = Vec::new();
        for (name, file) in files {
            // One of the project's own files that has no entry is found as an import.
            let entry = if self.placed.contains_key(&file) {
                Some(self.entry_of(&file, manifest)?)
            } else {
                self.existing_entry(&file)
            };
            references.extend(entry.map(|entry| (name, entry)));
        }
        self.entry_of(path, manifest)?;
        let names: Vec<String> =
            self.entries.iter().filter(|(_, it)| it.path == path).map(|(name, _)| name.clone()).collect();
        names.iter().try_for_each(|name| self.set_references(name, &references))
    }

    /// The file for a reference: one that declares its subject, another existing one, or a new one.
    fn file_of(&mut self, link: &Link<'_, 'a>) -> Result<String, PullError> {
        let (subject, number) = link.target;
        let is_current = self.current.get(subject).is_none_or(|current| *current == number);
        let declaring = self.entries.values().filter(|it| it.subject_with(link.prefix).as_deref() == Some(subject));
        let mut declaring: Vec<_> = declaring.cloned().collect();
        declaring.sort_by_key(|entry| Some(&entry.path) != link.previous.as_ref());
        let catalog = self.copies.catalog;
        for entry in &declaring {
            let fits = match self.placed.get(&entry.path) {
                Some(placed) => catalog.version(*placed).id == catalog.version(link.target).id,
                None if entry.is_external => entry.version.map_or(is_current, |pinned| pinned == number),
                None => self.copies.is_complete_copy(&entry.path, link.target),
            };
            if fits {
                if entry.is_external {
                    self.place(&entry.path, link.target, &entry.manifest)?;
                }
                return Ok(entry.path.clone());
            }
        }
        let needs_version = !is_current || declaring.iter().any(|entry| entry.version.is_none() || !entry.is_external);
        if declaring.is_empty()
            && let Some(path) = self.own_file(link)?
        {
            return Ok(path);
        }
        match self.undeclared_copy(link).filter(|_| !needs_version) {
            Some(path) => self.adopt(path, link),
            None => self.new_file(link, needs_version.then_some(number)),
        }
    }

    /// The file that the project itself registers under a subject that no entry declares. An external entry for that
    /// subject would end its management.
    fn own_file(&self, link: &Link<'_, 'a>) -> Result<Option<String>, PullError> {
        let declarations = self.copies.declarations;
        let topology = &declarations.topology;
        let subjects = topology.subjects().into_iter().chain(topology.as_declared().subjects());
        let mut paths = subjects.filter(|it| it.name == link.target.0).map(|it| declarations.schema_path(it.file));
        match paths.find(|path| declarations.owned.contains(*path)) {
            None => Ok(None),
            Some(path) if !self.copies.is_complete_copy(path, link.target) => Err(self.owned_file(path, link.target)),
            Some(path) if link.is_implied => Ok(Some(path.to_owned())),
            Some(path) => Err(PullError::new(
                format!(
                    "an external schema references `{}`, which this project registers from `{path}`",
                    link.target.0
                ),
                format!("add `subject: {}` to the schema of that file", self.declared_name(link.target.0).0),
            )),
        }
    }

    /// A file without a `subject` that has or can get the version.
    fn undeclared_copy(&self, link: &Link<'_, 'a>) -> Option<String> {
        let placed = self.placed.iter().filter(|(_, key)| **key == link.target).map(|(path, _)| path);
        let previous = link.previous.iter().filter(|path| self.placed.get(*path).is_none_or(|key| *key == link.target));
        let is_free = |path: &&String| {
            !self.copies.declarations.owned.contains(*path)
                && self.entries.values().all(|entry| entry.path != **path || entry.subject.is_none())
        };
        previous.chain(placed).find(is_free).cloned()
    }

    fn adopt(&mut self, path: String, link: &Link<'_, 'a>) -> Result<String, PullError> {
        self.place(&path, link.target, link.manifest)?;
        if !link.is_implied {
            let name = self.entry_of(&path, link.manifest)?;
            self.set_subject(&name, link.target.0, None)?;
        }
        Ok(path)
    }

    fn new_file(&mut self, link: &Link<'_, 'a>, version: Option<u32>) -> Result<String, PullError> {
        let key = link.target;
        let suffix = version.map_or_default(|number| format!("-v{number}"));
        let name = self.free_name(self.document(key)?.record_name().as_deref(), key.0, &suffix);
        // An imported file is where other tools look for it.
        let import = link.name.strip_suffix(self.copies.catalog.version(key).extension()).filter(|_| version.is_none());
        let path = self.free_path(link.manifest, &[import.unwrap_or(&name), &name], key);
        self.add_entry(&name, link.manifest, &path, key)?;
        self.set_subject(&name, key.0, version)?;
        self.place(&path, key, link.manifest)?;
        Ok(path)
    }
}
