//! A schema in the form in which `apply` registers it, and in which services look up its id.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use schema::Format;
use topology::internal::ir::{SchemaId, SchemaKind, SubjectReference, Topology, subject_relative_to};
use topology::source::FileId;

/// Stands for the prefix of the environment, which a service knows only when it runs.
const PREFIX: &str = "${prefix}";

/// A registered schema.
#[derive(Clone, Debug)]
pub struct Contract<'t> {
    /// Its format.
    pub format: Format,
    /// The full name of the Avro record or Protobuf message, or the title of the JSON Schema, which may be empty.
    pub name: String,
    /// The registered text.
    pub text: Arc<str>,
    /// The names of its direct references.
    pub refers_to: Vec<&'t str>,
    /// Its transitive references, each after those that it refers to.
    pub references: Vec<Reference<'t>>,
    /// The message indexes of a Protobuf message in the wire format; empty for other formats.
    pub indexes: &'t [u32],
    /// An Avro schema with all its types inlined; empty for other formats.
    pub definition: String,
}

/// A schema that another schema refers to.
#[derive(Clone, Debug)]
pub struct Reference<'t> {
    /// The name of the reference, with its subject if that differs; see `topology_codec::Reference::name`.
    pub name: &'t str,
    /// The registered text.
    pub text: Arc<str>,
    /// The names of its direct references.
    pub refers_to: Vec<&'t str>,
}

impl<'t> Contract<'t> {
    pub(crate) fn new(topology: &'t Topology, id: SchemaId) -> Self {
        let schema = &topology[id];
        let indexes = match &schema.kind {
            SchemaKind::Protobuf { indexes, .. } => indexes.as_slice(),
            SchemaKind::Avro { .. } | SchemaKind::Json { .. } => &[],
        };
        let definition = schema.avro_root().map(|root| topology.avro.self_contained(&schema::avro::Type::Named(root)));
        let direct = links(topology, schema.source, topology.topic_context(id), PREFIX);
        Self {
            format: schema.format(),
            name: topology.record_name(id).unwrap_or_default(),
            text: topology.registered_text(id),
            refers_to: names(&direct),
            references: transitive(topology, direct),
            indexes,
            definition: definition.unwrap_or_default(),
        }
    }
}

/// A reference, with its [`Reference::name`].
type Link<'t> = (&'t str, SubjectReference<'t>);

fn links<'t>(topology: &'t Topology, file: FileId, referrer: &str, prefix: &'t str) -> Vec<Link<'t>> {
    let links = topology.subject_references(file, referrer, prefix).into_iter().map(|to| {
        let subject = &to.subject;
        let name = to.reference.name.as_str();
        let relative = subject_relative_to(subject, referrer);
        let version = to.version.map_or_default(|version| version.to_string());
        let name = if relative != *subject {
            format!("{name}\t{subject}\t{version}\t{relative}")
        } else if to.version.is_some() {
            format!("{name}\t{subject}\t{version}")
        } else if subject.strip_prefix(PREFIX) == Some(name) {
            return (name, to);
        } else {
            format!("{name}\t{subject}")
        };
        (interned(name), to)
    });
    links.collect()
}

/// The released [`Reference`] can only borrow its name, so each name that the topology does not contain is leaked once.
fn interned(name: String) -> &'static str {
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    let name = names.get(name.as_str()).copied().unwrap_or_else(|| name.leak());
    names.insert(name);
    name
}

fn names<'t>(links: &[Link<'t>]) -> Vec<&'t str> {
    links.iter().map(|(name, _)| *name).collect()
}

/// These references and all that they lead to, in dependency order.
fn transitive<'t>(topology: &'t Topology, direct: Vec<Link<'t>>) -> Vec<Reference<'t>> {
    let mut found = Vec::new();
    let mut seen = BTreeSet::new();
    let mut work: Vec<_> = direct.into_iter().rev().map(|link| (link, None)).collect();
    while let Some(((name, to), expanded)) = work.pop() {
        if let Some(refers_to) = expanded {
            let text = to.schema.map(|id| topology.registered_text(id));
            let text = text.or_else(|| topology.registered_file_text(to.reference.file));
            found.extend(text.map(|text| Reference { name, text, refers_to }));
        } else if seen.insert(name) {
            let inner = links(topology, to.reference.file, &to.subject, to.prefix);
            work.push(((name, to), Some(names(&inner))));
            work.extend(inner.into_iter().rev().map(|link| (link, None)));
        }
    }
    found
}
