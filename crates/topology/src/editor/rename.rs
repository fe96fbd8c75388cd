//! Renames a topic, a schema, a service or a stage in all files.
//!
//! A rename that cannot update every reference is refused. The edited project is loaded and checked before the edits
//! are returned.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;
use thiserror::Error;

use super::index::{Index, Name, Occurrence, Role, entry};
use super::{Project, was};
use crate::check::check;
use crate::diagnostic::{Diagnostic, Fix, Severity};
use crate::grammar::Symbol;
use crate::internal::load::ProjectFiles;
use crate::name::{SchemaName, ServiceName, StageName, TopicName};
use crate::source::{FileId, Location};
use crate::syntax::{Kind, Tree, walk};

/// Why a rename is refused, and what to do about it.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{0}")]
pub struct RenameError(String);

type Trees<'t> = [(Tree<'t>, bool)];

impl Project {
    /// The location and text of the name at an offset, if that name can be renamed.
    pub fn prepare_rename(&self, file: FileId, offset: usize) -> Result<(Location, String), RenameError> {
        let trees = self.trees();
        let (location, name) = self.renamed(&Index::of(&trees), file, offset)?;
        Ok((location, name.text.to_owned()))
    }

    /// The edits that rename the name at an offset to `new`. The edits do not overlap.
    pub fn rename(
        &self,
        (file, offset): (FileId, usize),
        new: &str,
        files: &dyn ProjectFiles,
    ) -> Result<Vec<Fix>, RenameError> {
        let trees = self.trees();
        let index = Index::of(&trees);
        let (_, old) = self.renamed(&index, file, offset)?;
        if new == old.text {
            return Ok(Vec::new());
        }
        let new = Name { text: new, ..old };
        self.check_name(&index, new)?;
        self.check_topic_patterns(&index, old, new)?;
        let mut edits = self.replacements(&trees, &index, old, new)?;
        let (declaration, value) = index.declaration(old).ok_or_else(|| undeclared(old))?;
        let is_external = entry(value, "external").is_some_and(|(_, flag)| flag.text().eq_ignore_ascii_case("true"));
        let mut origin = None;
        if old.symbol != Symbol::Schema && !(old.symbol == Symbol::Topic && is_external) {
            let edit = was::edit(self.text(declaration.scalar.file), (declaration.scalar, value), old.text, new.text);
            let (edit, was) = edit.ok_or_else(|| self.refusal(declaration.location, &was::shared(old)))?;
            edits.extend(edit);
            origin = was;
        }
        let edited = self.edited(&edits, files);
        let edited = edited.map_err(|error| RenameError(format!("the project cannot be read: {error}")))?;
        self.check_result(&edited, new, origin)?;
        self.check_principal(&trees, &edited, old, new)?;
        Ok(edits)
    }

    fn renamed<'t>(&self, index: &Index<'t>, file: FileId, offset: usize) -> Result<(Location, Name<'t>), RenameError> {
        if let Some(error) = self.loaded.diagnostics.iter().find(|finding| finding.severity == Severity::Error) {
            let message = format!("{}; fix this error first, because it may hide a reference", error.message);
            return Err(match error.labels.first() {
                Some(label) => self.refusal(label.location, &message),
                None => RenameError(message),
            });
        }
        let found = index.at(file, offset);
        if found.as_ref().is_some_and(|found| found.name.symbol == Symbol::Connector) {
            let message =
                "a connector's offsets belong to its name; rename it by hand, and review the risks of the plan";
            return Err(RenameError(message.into()));
        }
        let found = found.filter(|found| !matches!(found.name.symbol, Symbol::Environment | Symbol::Policy));
        let found =
            found.ok_or_else(|| RenameError("only topics, schemas, services and stages can be renamed".into()))?;
        if let Some(table) = self.implied_at(found.name) {
            return Err(self.refusal(table, "the name follows from this table and its connector"));
        }
        index.declaration(found.name).ok_or_else(|| undeclared(found.name))?;
        Ok((found.location, found.name))
    }

    fn check_name<'t>(&self, index: &Index<'t>, new: Name<'t>) -> Result<(), RenameError> {
        let Name { symbol, text, .. } = new;
        let parsed = match symbol {
            Symbol::Topic => text.parse::<TopicName>().map(drop),
            Symbol::Schema => text.parse::<SchemaName>().map(drop),
            Symbol::Stage => text.parse::<StageName>().map(drop),
            Symbol::Service | Symbol::Environment | Symbol::Policy | Symbol::Connector => {
                text.parse::<ServiceName>().map(drop)
            }
        };
        parsed.map_err(|error| RenameError(format!("{} name `{text}` {error}", symbol.noun())))?;
        index.declaration(new).map_or(Ok(()), |(other, _)| {
            Err(self.refusal(other.location, &format!("{} `{text}` is already declared", symbol.noun())))
        })
    }

    /// Refuses to rename a topic if a `choose` expression computes its name, or if the new name changes which ACL
    /// prefixes match it.
    fn check_topic_patterns(&self, index: &Index<'_>, old: Name<'_>, new: Name<'_>) -> Result<(), RenameError> {
        let (Symbol::Topic, old, new) = (old.symbol, old.text, new.text) else { return Ok(()) };
        if let Some((_, choice)) = index.computed.iter().find(|(topic, _)| *topic == old) {
            let message =
                format!("`choose` computes the name `{old}`; make it return string literals, or rename by hand");
            return Err(self.refusal(*choice, &message));
        }
        let differs = index.prefixes.iter().find(|(prefix, _)| old.starts_with(prefix) != new.starts_with(prefix));
        differs.map_or(Ok(()), |(prefix, location)| {
            let message = format!(
                "the prefix `{prefix}` matches only one of `{old}` and `{new}`, so the rename would change who has access; \
                 choose another name, or rename by hand"
            );
            Err(self.refusal(*location, &message))
        })
    }

    fn replacements<'t>(
        &self,
        trees: &'t Trees<'t>,
        index: &Index<'t>,
        old: Name<'t>,
        new: Name<'_>,
    ) -> Result<Vec<Fix>, RenameError> {
        // A YAML alias can reuse a scalar for another purpose, which an edit would change too. To detect that, compare
        // the scalar's uses as this name with all its uses.
        let mut places = BTreeMap::new();
        for occurrence in index.of_name(old) {
            places.entry(occurrence.location).or_insert((occurrence, 0)).1 += 1;
        }
        let mut uses: BTreeMap<Location, usize> = places.values().map(|(found, _)| (found.scalar, 0)).collect_map();
        for root in trees.iter().filter_map(|(tree, _)| tree.root()) {
            walk(root, &mut |value| {
                uses.entry(value.location()).and_modify(|count| *count += 1);
            });
        }
        let edit = |(location, (occurrence, count)): (Location, (&Occurrence<'_>, usize))| {
            let written = |name: &str| match occurrence.role {
                Role::Identifier => name.replace('-', "_"),
                Role::Declaration(_) | Role::Reference => name.to_owned(),
            };
            if uses[&occurrence.scalar] != count {
                return Err(
                    self.refusal(location, "an alias also uses this name for something else; expand that alias")
                );
            }
            if self.text(location.file).get(location.span.range()) != Some(&written(old.text)) {
                return Err(self.refusal(location, "the name is written with escapes here; write it literally"));
            }
            Ok(Fix { location, replacement: written(new.text) })
        };
        places.into_iter().map(edit).collect()
    }

    /// Fails if the edited project has a new error, or lacks the expected `was`.
    fn check_result(&self, edited: &Self, new: Name<'_>, origin: Option<&str>) -> Result<(), RenameError> {
        let errors = |project: &Self| -> Vec<Diagnostic> {
            check(&project.loaded).into_iter().filter(|finding| finding.severity == Severity::Error).collect()
        };
        let mut known: Vec<&str> = errors(self).iter().map(|error| error.code).collect();
        for error in errors(edited) {
            let Some(position) = known.iter().position(|code| *code == error.code) else {
                return Err(RenameError(format!("the rename would cause an error: {}", error.message)));
            };
            known.swap_remove(position);
        }
        let trees = edited.trees();
        let was = Index::of(&trees).declaration(new).map(|(_, value)| entry(value, "was").map(|(_, was)| was.text()));
        if was == Some(origin) {
            return Ok(());
        }
        Err(RenameError("`was` cannot be updated in this declaration; rename it by hand".to_owned()))
    }

    /// Refuses a rename that changes the default principal of a service while `access` names that principal, such as in
    /// an ACL or a quota.
    fn check_principal(
        &self,
        trees: &Trees<'_>,
        edited: &Self,
        old: Name<'_>,
        new: Name<'_>,
    ) -> Result<(), RenameError> {
        let principal = |project: &Self, name: Name<'_>| {
            let topology = project.loaded.topology.as_ref().filter(|_| name.symbol == Symbol::Service)?;
            let service = topology.services.iter().find(|service| service.name.as_str() == name.text)?;
            Some(topology.principal(service).to_string())
        };
        let (Some(before), Some(after)) = (principal(self, old), principal(edited, new)) else { return Ok(()) };
        let mut named = None;
        let mut parents: Vec<_> = trees.iter().filter_map(|(tree, _)| tree.root()).collect();
        for (_, section) in trees.iter().filter_map(|(tree, _)| entry(tree.root()?, "environments")) {
            if let Kind::Mapping(environments) = section.kind() {
                parents.extend(environments.iter().map(|(_, environment)| environment));
            }
        }
        for (_, access) in parents.into_iter().filter_map(|parent| entry(parent, "access")) {
            walk(access, &mut |value| {
                if value.text() == before || before.strip_prefix("User:") == Some(value.text()) {
                    named = Some(value.location());
                }
            });
        }
        named.filter(|_| before != after).map_or(Ok(()), |location| {
            let message =
                format!("the service's principal would become `{after}`; first add `principal: {before}` to it");
            Err(self.refusal(location, &message))
        })
    }

    fn refusal(&self, location: Location, message: &str) -> RenameError {
        let line = self.loaded.sources.line_column(location).line;
        RenameError(format!("{}:{line}: {message}", self.path(location.file)))
    }
}

fn undeclared(name: Name<'_>) -> RenameError {
    RenameError(format!("{} `{}` is not declared in this manifest", name.symbol.noun(), name.text))
}
