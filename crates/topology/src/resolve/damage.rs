//! Finds the declarations that resolution errors have affected: those with an error, and those that refer to a broken
//! declaration.
//!
//! An unknown key normally affects nothing, because it is either read as the valid key that it resembles or ignored. In
//! a flow it does count as an error, because it may be the operation of a stage.

use std::collections::{BTreeMap, BTreeSet};

use super::include::Included;
use crate::diagnostic::{Diagnostic, Label};
use crate::findings::Findings;
use crate::internal::ir::{Damage, Schema, Topology};
use crate::source::{FileId, Location, Sources};
use crate::syntax::{Kind, Tree, Value, walk};

const SERVICES: [&str; 4] = ["producers", "consumers", "processors", "aggregates"];
/// The service keys whose loss cannot cause a false warning.
const NEUTRAL_KEYS: [&str; 7] = ["doc", "owner", "tests", "instances", "image", "ports", "resources"];
/// The keys of a service that name topics or schemas.
const REFERRING_KEYS: [&str; 5] = ["topics", "produces", "flow", "state", "upcast"];
/// The keys of a topic on which the types and the state of a flow depend.
const STRUCTURAL_KEYS: [&str; 4] = ["key", "value", "partitions", "cleanup"];

type Entry<'t> = (Value<'t>, Value<'t>);

/// The start positions of findings.
type Starts = BTreeSet<(FileId, u32)>;

struct Assessor<'a, 't> {
    topology: &'a Topology,
    sources: &'a Sources,
    roots: Vec<Value<'t>>,
    /// The errors other than unknown keys.
    errors: Starts,
    /// The unknown keys that resemble no valid key.
    unknown: Starts,
    /// For each misspelt key, the valid key that it resembles.
    meant: BTreeMap<Location, &'t str>,
    /// The broken schemas and topics, which affect the declarations that name them.
    broken_names: BTreeSet<&'t str>,
    damage: Damage,
}

/// The damage that the errors in `findings` have done to a topology.
pub(super) fn assess<'t>(
    (manifest, included): (&'t Tree<'t>, &'t [Included<'t>]),
    topology: &Topology,
    sources: &Sources,
    findings: &'t Findings,
) -> Damage {
    if findings.errors().next().is_none() {
        return Damage::default();
    }
    let (mut errors, mut unknown, mut meant) = (Starts::new(), Starts::new(), BTreeMap::new());
    for (error, label) in findings.errors().filter_map(|error| Some((error, place(error)?))) {
        let start = (label.location.file, label.location.span.start);
        match (error.code, &error.fix) {
            ("manifest::unknown-key", Some(fix)) => drop(meant.insert(label.location, fix.replacement.as_str())),
            ("manifest::unknown-key", None) => drop(unknown.insert(start)),
            _ => drop(errors.insert(start)),
        }
    }
    let roots = [manifest].into_iter().chain(included.iter().map(|file| &file.tree)).filter_map(Tree::root).collect();
    let (broken_names, damage) = (BTreeSet::new(), Damage::default());
    let mut assessor = Assessor { topology, sources, roots, errors, unknown, meant, broken_names, damage };
    assessor.damage.truncated.extend(findings.truncated());
    assessor.damage.lacks_references = !findings.truncated().is_empty();
    assessor.damage.is_total = findings.may_lack_errors() || assessor.lacks_sections() || assessor.may_lack_anything();
    assessor.environments();
    assessor.schemas();
    assessor.topics();
    assessor.services();
    assessor.connectors();
    assessor.others();
    assessor.damage
}

/// The label by which an error belongs to a declaration. The last one of an error in a `.sql` file is in the manifest.
fn place(error: &Diagnostic) -> Option<&Label> {
    if error.code.starts_with("sql::") { error.labels.last() } else { error.labels.first() }
}

impl<'t> Assessor<'_, 't> {
    /// Whether a whole section or included file could not be read, or the topology's name is broken. The name matters
    /// because consumer groups and internal topics are named after it.
    fn lacks_sections(&self) -> bool {
        let keys = ["environments", "schemas", "topics", "connectors"].into_iter().chain(SERVICES);
        let mut sections = keys.flat_map(|key| self.at(&[key]));
        let mut own = self.at(&["topology"]).into_iter().chain(self.at(&["include"]));
        sections.any(|(_, value)| !matches!(value.kind(), Kind::Mapping(_) | Kind::Null))
            || self.at(&["topology"]).is_empty()
            || own.any(|(_, value)| starts_in(&self.errors, value))
            || self.meant.values().any(|key| *key == "include")
    }

    /// Whether a file with a syntax error may affect any declaration. That is the case for the root manifest, and for a
    /// file whose text suggests that it includes files or defines an environment.
    fn may_lack_anything(&self) -> bool {
        self.damage.truncated.iter().any(|file| {
            let text = &self.sources.get(*file).text;
            *file == self.topology.root_file() || text.contains("include") || text.contains("cluster")
        })
    }

    /// Whether a file with a syntax error declares or may override the topic or service `name`. The caller then marks
    /// its `external` key as broken, which withholds every policy check and comparison, because they all depend on that
    /// key.
    fn may_lack_values(&self, name: Value<'t>) -> bool {
        self.damage.truncated.iter().any(|file| {
            let text = &self.sources.get(*file).text;
            *file == name.location().file || (text.contains("environments") && text.contains(name.text()))
        })
    }

    fn environments(&mut self) {
        for entry in self.at(&["environments", "*"]) {
            let is_own = |key: &&str| {
                !["defaults", "topics", "services", "connectors", "schemas", "access", "settings"].contains(key)
            };
            if starts_in(&self.errors, entry.0) || self.broken_keys(entry).iter().any(is_own) {
                self.damage.has_broken_environment = true;
                self.damage.add(extent(entry));
            }
        }
        for entry in [self.at(&["defaults", "topics"]), self.at(&["environments", "*", "defaults", "topics"])].concat()
        {
            let keys = self.broken_keys(entry);
            self.damage.default_keys.extend(owned(&keys));
        }
        for entry in self.at(&["environments", "*", "topics", "*"]) {
            self.add_topic_keys(entry, &self.broken_keys(entry));
        }
    }

    fn schemas(&mut self) {
        let files: BTreeSet<FileId> = self.errors.iter().map(|(file, _)| *file).collect();
        let parses =
            |schema: &&Schema| !schema.document_files.iter().chain([&schema.source]).any(|id| files.contains(id));
        let sound: BTreeSet<Location> = self.topology.schemas.iter().filter(parses).map(|it| it.declared).collect();
        let mut overridden: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for entry in self.at(&["environments", "*", "schemas", "*"]) {
            overridden.entry(entry.0.text()).or_default().extend(self.broken_keys(entry));
        }
        for entry @ (name, _) in self.at(&["schemas", "*"]) {
            let mut keys = self.broken_keys(entry);
            keys.extend(overridden.get(name.text()).into_iter().flatten());
            if !sound.contains(&name.location()) {
                self.broken_names.insert(name.text());
                self.damage.lacks_references = true;
            } else if keys.is_empty() {
                continue;
            }
            self.damage.broken_keys.insert(name.location(), owned(&keys));
            self.damage.add(extent(entry));
        }
    }

    fn topics(&mut self) {
        let resolved: BTreeSet<Location> = self.topology.topics.iter().map(|topic| topic.declared).collect();
        let mut broken_names = Vec::new();
        for entry @ (name, value) in self.at(&["topics", "*"]) {
            if !resolved.contains(&name.location()) {
                self.damage.omitted_topics.insert(name.text().to_owned());
                self.damage.lacks_references = true;
                broken_names.push(name.text());
                continue;
            }
            let mut keys = self.broken_keys(entry);
            self.damage.lacks_references |= keys.contains(&"key") || keys.contains(&"value");
            let dependent = children(value).filter(|(_, value)| self.names_broken(*value));
            keys.extend(dependent.map(|(key, _)| self.name(key)).filter(|key| ["key", "value"].contains(key)));
            if self.may_lack_values(name) {
                keys.extend(["partitions", "external"]);
            }
            self.add_topic_keys(entry, &keys);
            let own = self.damage.topic_keys.get(name.text()).into_iter().flatten();
            let keys: BTreeSet<String> = own.chain(&self.damage.default_keys).cloned().collect();
            if keys.iter().any(|key| STRUCTURAL_KEYS.contains(&key.as_str())) {
                broken_names.push(name.text());
            }
            if !keys.is_empty() {
                self.damage.broken_keys.insert(name.location(), keys);
                self.damage.add(extent(entry));
            }
        }
        self.broken_names.extend(broken_names);
    }

    fn services(&mut self) {
        let resolved: BTreeSet<Location> = self.topology.services.iter().map(|service| service.declared).collect();
        let mut overridden: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for entry in self.at(&["environments", "*", "services", "*"]) {
            overridden.entry(entry.0.text()).or_default().extend(self.broken_keys(entry));
        }
        for entry in self.at(&["environments", "*", "settings", "*"]) {
            overridden.entry(entry.0.text()).or_default().extend(self.has_error(entry).then_some("settings"));
        }
        let mut defaults = self.at(&["defaults"]).into_iter().chain(self.at(&["environments", "*", "defaults"]));
        let has_broken_default = defaults.any(|entry| self.broken_keys(entry).contains(&"internal_topics"));
        let entries: Vec<Entry<'t>> = SERVICES.into_iter().flat_map(|key| self.at(&[key, "*"])).collect();
        for entry @ (name, value) in entries {
            let mut keys = self.broken_keys(entry);
            let fields = children(value).map(|(key, value)| (self.name(key), value));
            let fields: Vec<_> = fields.filter(|(key, _)| !NEUTRAL_KEYS.contains(key)).collect();
            if fields.iter().any(|(key, value)| *key == "flow" && starts_in(&self.unknown, *value)) {
                keys.push("flow");
            }
            self.damage.lacks_references |=
                !resolved.contains(&name.location()) || keys.iter().any(|key| REFERRING_KEYS.contains(key));
            keys.extend(overridden.get(name.text()).into_iter().flatten());
            keys.extend(has_broken_default.then_some("internal_topics"));
            let may_lack_values = self.may_lack_values(name);
            keys.extend(may_lack_values.then_some("external"));
            self.damage.broken_keys.insert(name.location(), owned(&keys));
            if may_lack_values || fields.iter().any(|(key, value)| keys.contains(key) || self.names_broken(*value)) {
                self.damage.add(extent(entry));
            }
        }
    }

    fn connectors(&mut self) {
        let overrides = self.at(&["environments", "*", "connectors", "*"]);
        let overridden: BTreeSet<&str> =
            overrides.into_iter().filter(|entry| self.has_error(*entry)).map(|(name, _)| name.text()).collect();
        for entry @ (name, value) in self.at(&["connectors", "*"]) {
            let keys = self.broken_keys(entry);
            let is_resolved = self.topology.connectors.iter().any(|connector| connector.declared == name.location());
            self.damage.lacks_references |=
                !is_resolved || keys.iter().any(|key| ["reads", "writes", "dead_letters"].contains(key));
            if !keys.is_empty() || overridden.contains(name.text()) || self.names_broken(value) {
                self.damage.add(extent(entry));
            }
            self.damage.broken_keys.insert(name.location(), owned(&keys));
        }
    }

    fn others(&mut self) {
        let access = [self.at(&["access"]), self.at(&["environments", "*", "access"])].concat();
        for entry in [access.clone(), self.at(&["policies", "*"]), self.at(&["cost"])].concat() {
            if self.has_error(entry) && !self.damage.covers(entry.0.location()) {
                self.damage.add(extent(entry));
            }
        }
        self.damage.lacks_references |= access.into_iter().any(|entry| self.has_error(entry));
    }

    fn add_topic_keys(&mut self, (name, _): Entry<'t>, keys: &[&str]) {
        for key in keys {
            self.damage.topic_keys.entry(name.text().to_owned()).or_default().insert((*key).to_owned());
        }
    }

    /// The entries of all files at a path of keys, in which `*` matches any key.
    fn at(&self, path: &[&str]) -> Vec<Entry<'t>> {
        let roots = self.roots.iter().map(|root| (*root, *root)).collect();
        path.iter().fold(roots, |parents: Vec<Entry<'t>>, wanted| {
            let entries = parents.into_iter().flat_map(|(_, value)| children(value));
            entries.filter(|(key, _)| *wanted == "*" || self.name(*key) == *wanted).collect()
        })
    }

    /// The name of a key, corrected if it is misspelt.
    fn name(&self, key: Value<'t>) -> &'t str {
        self.meant.get(&key.location()).copied().unwrap_or(key.text())
    }

    fn has_error(&self, (key, value): Entry<'t>) -> bool {
        starts_in(&self.errors, key) || starts_in(&self.errors, value)
    }

    fn broken_keys(&self, (_, value): Entry<'t>) -> Vec<&'t str> {
        let keys = children(value).filter(|entry| self.has_error(*entry)).map(|(key, _)| self.name(key));
        keys.filter(|key| *key != "allow").collect()
    }

    fn names_broken(&self, value: Value<'t>) -> bool {
        let mut is_found = false;
        walk(value, &mut |node| is_found |= self.broken_names.contains(node.text()));
        is_found
    }
}

pub(super) fn children(value: Value<'_>) -> impl Iterator<Item = Entry<'_>> {
    let entries = if let Kind::Mapping(entries) = value.kind() { Some(entries) } else { None };
    entries.into_iter().flat_map(crate::syntax::Entries::iter)
}

/// Whether any of `starts` lies inside a value, including the parts that the value takes from YAML aliases.
fn starts_in(starts: &Starts, value: Value<'_>) -> bool {
    let mut is_found = false;
    walk(value, &mut |node| {
        let Location { file, span } = node.location();
        is_found |= starts.range((file, span.start)..(file, span.end.max(span.start + 1))).next().is_some();
    });
    is_found
}

fn owned(keys: &[&str]) -> BTreeSet<String> {
    keys.iter().map(|key| (*key).to_owned()).collect()
}

fn extent((key, value): Entry<'_>) -> Location {
    key.location().to(value.alias().unwrap_or(value.location()))
}
