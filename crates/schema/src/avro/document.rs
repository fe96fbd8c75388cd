//! One Avro schema with its references, as a registry stores it.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt::Write;
use std::sync::{Arc, OnceLock};

use md5::{Digest, Md5};
use sha2::Sha256;

use super::model::{Place, Schemas, Type, TypeId};
use super::parse::{Linked, Validation, link};
use super::text::{self, Style};
use super::tree::{Duplicates, Notation, Tree, read_tree};
use super::versions::Pins;
use crate::document::MAX_BYTES;
use crate::json::Json;
use crate::{Finding, Severity, Source, Strictness};

/// A parsed Avro schema.
///
/// Cloning is cheap.
#[derive(Clone, Debug)]
pub struct Document {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    source: Source,
    notations: Box<[Notation]>,
    strictness: Strictness,
    /// Empty in an [unloaded](Document::unloaded) document until it is used.
    model: OnceLock<Box<Model>>,
}

#[derive(Debug)]
struct Model {
    /// The named types of the schema and of its references.
    schemas: Schemas,
    root: Type,
}

/// How referenced schemas are serialized.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum References {
    /// The root type of each reference is written as a name.
    ByName,
    /// Every type is inlined, so the output is self-contained.
    Inlined,
}

/// The fingerprints of a schema's Parsing Canonical Form (Avro 1.12 specification, "Schema Fingerprints").
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fingerprints {
    /// CRC-64-AVRO, the fingerprint of single-object encoding.
    pub crc_64_avro: u64,
    /// MD5.
    pub md5: [u8; 16],
    /// SHA-256.
    pub sha_256: [u8; 32],
}

impl Document {
    pub(crate) fn parse(source: &Source, strictness: Strictness, findings: &mut Vec<Finding>) -> Option<Self> {
        Self::parse_notations(source, &[], strictness, findings)
    }

    /// The notation of the schema (file 0) or of one of its references.
    pub(super) fn notation(&self, file: usize) -> Notation {
        self.schemas().tree(file).map_or(Notation::Json, |tree| tree.notation)
    }

    /// Parses a schema whose files may have different notations. `notations` lists the schema first and then its
    /// references; files beyond the end of the list are JSON.
    pub(crate) fn parse_notations(
        source: &Source,
        notations: &[Notation],
        strictness: Strictness,
        findings: &mut Vec<Finding>,
    ) -> Option<Self> {
        let model = OnceLock::from(Model::parse(source, notations, strictness, findings)?);
        Some(Self { inner: Arc::new(Inner { source: source.clone(), notations: notations.into(), strictness, model }) })
    }

    /// Returns a copy that holds only the source, and parses it again on first use. A parsed schema takes about ten
    /// times the memory of its source, and a command uses few of a large project's documents.
    #[must_use]
    pub fn unloaded(&self) -> Self {
        let Inner { source, notations, strictness, .. } = &*self.inner;
        let (source, notations, strictness) = (source.clone(), notations.clone(), *strictness);
        Self { inner: Arc::new(Inner { source, notations, strictness, model: OnceLock::new() }) }
    }

    fn model(&self) -> &Model {
        let Inner { source, notations, strictness, model } = &*self.inner;
        model.get_or_init(|| {
            Model::parse(source, notations, *strictness, &mut Vec::new()).expect("this source has been parsed before")
        })
    }

    /// The source text of the schema and of its references.
    pub fn source(&self) -> &Source {
        &self.inner.source
    }

    /// The top-level type of the schema.
    pub fn root(&self) -> &Type {
        &self.model().root
    }

    /// The named types of the schema and of its references.
    pub fn schemas(&self) -> &Schemas {
        &self.model().schemas
    }

    /// The output of Java's `Schema.toString(referencedSchemas, false)`, in which referenced schemas appear as names.
    pub fn canonical(&self) -> String {
        self.serialize(Style::Plain, self.references())
    }

    /// Confluent's normalized form: the canonical text with sorted aliases and properties, with defaults formatted
    /// according to their types, and without empty docs on types.
    pub fn normalized(&self) -> String {
        self.serialize(Style::Normalized, self.references())
    }

    /// Renders the format `resolved`: the canonical text with each reference inlined at its first use.
    pub fn formatted(&self, format: &str) -> Option<String> {
        (format == "resolved").then(|| self.serialize(Style::Plain, References::Inlined))
    }

    /// A text that is equal for two schemas if and only if they satisfy Java's `Schema.equals` and have the same docs
    /// and aliases. The order of attributes, aliases and object keys in defaults is irrelevant.
    pub(crate) fn equivalence_text(&self) -> String {
        self.serialize(Style::Equivalence, References::Inlined)
    }

    fn serialize(&self, style: Style, references: References) -> String {
        let known = match references {
            References::ByName => self.referenced_roots().collect(),
            References::Inlined => BTreeSet::new(),
        };
        text::write(self.schemas(), (self.root(), self.tree()), style, known)
    }

    /// The full name of the root, if it is a named type.
    pub fn record_name(&self) -> Option<String> {
        match self.root() {
            Type::Named(id) => Some(self.schemas().get(*id).name.to_string()),
            _ => None,
        }
    }

    /// The Parsing Canonical Form, which has only the attributes that affect the binary encoding.
    pub fn parsing_canonical_form(&self) -> String {
        self.schemas().canonical_form(self.root())
    }

    /// The fingerprints of the Parsing Canonical Form.
    pub fn fingerprints(&self) -> Fingerprints {
        let form = self.parsing_canonical_form();
        Fingerprints {
            crc_64_avro: super::canonical::crc_64_avro(form.as_bytes()),
            md5: Md5::digest(form.as_bytes()).into(),
            sha_256: Sha256::digest(form.as_bytes()).into(),
        }
    }

    /// The JSON of the top-level type.
    pub(super) fn tree(&self) -> &Json {
        self.schemas().tree(0).and_then(Tree::root).expect("a document has a main schema")
    }

    /// IDL imports refer to files rather than subjects, so an IDL schema is registered with its references inlined.
    fn references(&self) -> References {
        if self.notation(0) == Notation::Json { References::ByName } else { References::Inlined }
    }

    /// The source text of the schema (file 0) or of a reference. `None` for IDL, whose spans do not contain JSON.
    pub(super) fn json_text(&self, file: usize) -> Option<&str> {
        let source = &self.inner.source;
        let text = match file.checked_sub(1) {
            None => &source.text,
            Some(position) => &source.references.get(position)?.text,
        };
        (self.schemas().tree(file)?.notation != Notation::Idl).then_some(text)
    }

    /// The top-level types of the references.
    fn referenced_roots(&self) -> impl Iterator<Item = TypeId> + '_ {
        self.schemas().roots.iter().skip(1).filter_map(|root| match root {
            Some(Type::Named(id)) => Some(*id),
            _ => None,
        })
    }
}

impl Model {
    fn parse(
        source: &Source,
        notations: &[Notation],
        strictness: Strictness,
        findings: &mut Vec<Finding>,
    ) -> Option<Box<Self>> {
        let validation = Validation::from(strictness);
        let mut found = Vec::new();
        let texts = std::iter::once(&source.text).chain(source.references.iter().map(|reference| &reference.text));
        let read = |(file, text): (usize, &Arc<str>)| {
            let notation = notations.get(file).copied().unwrap_or_default();
            read(file, &source.file_name(file), (text, notation), &mut found)
        };
        let trees: Vec<Option<Tree>> = texts.enumerate().map(read).collect();
        let distinct: Vec<usize> = (0..trees.len()).collect();
        let Linked { mut schemas, findings: found } = link(trees, (&distinct, &Pins::default()), validation, found);
        let is_usable = found.iter().all(|finding| finding.severity != Severity::Error);
        findings.extend(found);
        if is_usable && schemas.tree(0).is_some_and(|tree| tree.root.is_none()) {
            findings.push(no_type());
        }
        let root = schemas.roots.first_mut()?.take()?;
        is_usable.then(|| Box::new(Self { schemas, root }))
    }
}

impl Fingerprints {
    /// The fingerprint in hexadecimal, in Java's byte order. `algorithm` is Java's name: `CRC-64-AVRO`, `MD5` or
    /// `SHA-256`.
    pub fn hexadecimal(&self, algorithm: &str) -> Option<String> {
        match algorithm {
            "CRC-64-AVRO" => Some(hexadecimal(&self.crc_64_avro.to_le_bytes())),
            "MD5" => Some(hexadecimal(&self.md5)),
            "SHA-256" => Some(hexadecimal(&self.sha_256)),
            _ => None,
        }
    }
}

impl Source {
    /// The name of a reference, or an empty string for the schema itself.
    fn file_name(&self, file: usize) -> String {
        let reference = file.checked_sub(1).and_then(|position| self.references.get(position));
        reference.map_or_default(|reference| reference.name.to_string())
    }
}

fn hexadecimal(bytes: &[u8]) -> String {
    bytes.iter().fold(String::with_capacity(2 * bytes.len()), |mut out, byte| {
        write!(out, "{byte:02x}").expect("writing to a string cannot fail");
        out
    })
}

fn read(file: usize, name: &str, (text, notation): (&Arc<str>, Notation), findings: &mut Vec<Finding>) -> Option<Tree> {
    if text.len() > MAX_BYTES {
        let place = Place { file, span: crate::Span::default() };
        let message = format!("schema of {} bytes; the limit is {MAX_BYTES}", text.len());
        findings.push(Finding::error("schema::too-large", place, message).label("this schema"));
        return None;
    }
    read_tree((file, name), text, (notation, Duplicates::LastWins), findings)
}

fn no_type() -> Finding {
    let place = Place { file: 0, span: crate::Span::default() };
    Finding::error("schema::no-type", place, "file defines no type")
        .label("the file contains only imports")
        .note("The schema of an IDL file is its `schema` declaration, or else the last type that it defines.")
        .help("define a record, or declare an imported type as the main one: `schema NAME;`")
}
