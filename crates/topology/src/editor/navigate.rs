//! Finds the definition of a name or a path, and the references to a name.

use schema::Span;

use super::Project;
use super::index::{Index, Occurrence, Role, touches};
use crate::source::{FileId, Location};

impl Project {
    /// The declaration of the name at an offset. For a path or a glob pattern, the start of each file that it names.
    pub fn definitions(&self, file: FileId, offset: usize) -> Vec<Location> {
        let named = self.named_files().into_iter().filter(|(_, path)| touches(*path, file, offset));
        let files: Vec<_> = named.map(|(file, _)| Location { file, span: Span::new(0, 0) }).collect();
        if files.is_empty() { self.occurrences(file, offset, is_declaration) } else { files }
    }

    /// Where the name at an offset is used, apart from its declaration.
    pub fn references(&self, file: FileId, offset: usize) -> Vec<Location> {
        self.occurrences(file, offset, |occurrence| !is_declaration(occurrence))
    }

    fn occurrences(&self, file: FileId, offset: usize, is_wanted: fn(&Occurrence<'_>) -> bool) -> Vec<Location> {
        let trees = self.trees();
        let index = Index::of(&trees);
        let all = index.at(file, offset).into_iter().flat_map(|at| index.of_name(at.name));
        let mut locations: Vec<_> = all.filter(|found| is_wanted(found)).map(|found| found.location).collect();
        locations.sort_unstable();
        locations.dedup();
        locations
    }

    /// The included files, schema files and function files, each with the place that names it.
    fn named_files(&self) -> Vec<(FileId, Location)> {
        let Some(topology) = &self.loaded.topology else { return Vec::new() };
        let includes = topology.includes.iter().map(|(file, named)| (*file, *named));
        let schemas = topology.schemas.iter().map(|schema| (schema.source, schema.file.location));
        let functions = topology.processors().filter_map(|(_, processor)| processor.functions.as_ref());
        let functions = functions.filter_map(|functions| Some((self.file(&functions.path)?, functions.declared)));
        includes.chain(schemas).chain(functions).collect()
    }
}

fn is_declaration(occurrence: &Occurrence<'_>) -> bool {
    matches!(occurrence.role, Role::Declaration(_))
}
