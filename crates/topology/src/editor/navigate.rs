//! Finds the definition of a name or a path, and the references to a name.

use schema::Span;

use super::Project;
use super::index::{Index, Name, Occurrence, Role, touches};
use crate::grammar::Symbol;
use crate::source::{FileId, Location};

impl Project {
    /// The declaration of the name at an offset. For a path or a glob pattern, the start of each file that it names.
    pub fn definitions(&self, file: FileId, offset: usize) -> Vec<Location> {
        let named = self.named_files().into_iter().filter(|(_, path)| touches(*path, file, offset));
        let files: Vec<_> = named.map(|(file, _)| Location { file, span: Span::new(0, 0) }).collect();
        let mut found = if files.is_empty() { self.occurrences(file, offset, is_declaration) } else { files };
        if found.is_empty() {
            let trees = self.trees();
            found.extend(Index::of(&trees).at(file, offset).and_then(|at| self.implied_at(at.name)));
        }
        found
    }

    /// The topics and schemas of the `tables` of sources, each with the location of its table.
    pub(super) fn implied_names(&self) -> Vec<(Symbol, &str, Location)> {
        let Some(topology) = &self.loaded.topology else { return Vec::new() };
        let mut names = Vec::new();
        for table in topology.captured_tables() {
            let location = table.name.location;
            let schemas = topology.schemas.iter().filter(|schema| schema.declared == location);
            names.extend(schemas.map(|schema| (Symbol::Schema, schema.name.as_str(), location)));
            names.push((Symbol::Topic, topology[table.topic].name.as_str(), location));
        }
        names
    }

    /// The table that implies a name.
    pub(super) fn implied_at(&self, name: Name<'_>) -> Option<Location> {
        let mut names = self.implied_names().into_iter();
        names.find_map(|(symbol, text, location)| (symbol == name.symbol && text == name.text).then_some(location))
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

    /// The included files, schema files, function files and queries, each with the place that names it.
    fn named_files(&self) -> Vec<(FileId, Location)> {
        let Some(topology) = &self.loaded.topology else { return Vec::new() };
        let includes = topology.includes.iter().map(|(file, named)| (*file, *named));
        let schemas = topology.schemas.iter().filter(|schema| !schema.is_built_in());
        let schemas = schemas.map(|schema| (schema.source, schema.file.location));
        let queries = topology.processors().flat_map(|(_, processor)| &processor.queries);
        let queries = queries.filter_map(|query| Some((query.file?, query.location)));
        let functions = topology.processors().filter_map(|(_, processor)| processor.functions.as_ref());
        let functions = functions.filter_map(|functions| Some((self.file(&functions.path)?, functions.declared)));
        includes.chain(schemas).chain(functions).chain(queries).collect()
    }
}

fn is_declaration(occurrence: &Occurrence<'_>) -> bool {
    matches!(occurrence.role, Role::Declaration(_))
}
