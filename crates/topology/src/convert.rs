//! Converts the files of other tools to a project.
//!
//! Each tool has a module that knows its format. All of them produce a `draft`, which [`import`] writes in the same way
//! as the contents of a cluster. Skipped items are reported with their location and the reason, and a value that cannot
//! be read is marked as unresolved in the manifest.
//!
//! * `node`: reads a file key by key, so that no key is silently ignored; `number`: parses numbers.
//! * `draft`: the result, and what a manifest cannot express.
//! * `acls`, `quotas`, `subjects`, `connectors`: parts that several tools share.
//! * `paths`: referenced files; `properties`: Java properties files.

mod node;
mod number;
mod draft;
mod acls;
mod quotas;
mod subjects;
mod connectors;
mod paths;
mod properties;
mod connect;
mod strimzi;
mod julie;
mod terraform;
mod kafka_gitops;
mod jikkou;
mod asyncapi;

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use self::draft::{Draft, Omission, Slot};
use self::node::{Kind, Node};
use crate::diagnostic::{Diagnostic, Severity};
use crate::encoding;
use crate::findings::Findings;
use crate::import::{self, Details, Gaps, Place};
use crate::name::TopologyName;
use crate::source::{FileId, Location, Sources};
use crate::syntax;

/// Shared with the other crates of the CLI. It is not a stable interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::convert::properties::property;
}

/// A tool whose files can be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tool {
    /// JulieOps, formerly Kafka Topology Builder.
    Julie,
    /// kafka-gitops.
    KafkaGitops,
    /// Jikkou.
    Jikkou,
    /// Terraform, with the Mongey or the Confluent provider.
    Terraform,
    /// Strimzi's topics, users and connectors.
    Strimzi,
    /// AsyncAPI 2 and 3.
    Asyncapi,
}

/// A project that was converted from another tool's files.
#[derive(Clone, Debug)]
pub struct Converted {
    /// The manifest and the schemas, by their paths.
    pub files: BTreeMap<String, String>,
    /// The number of topics.
    pub topics: usize,
    /// The number of ACLs.
    pub acls: usize,
    /// The number of users.
    pub users: usize,
    /// The number of quotas.
    pub quotas: usize,
    /// The skipped items, in source order.
    pub left_out: Vec<LeftOut>,
    /// The values that could not be read, in source order. Lint reports each of them as an error in the manifest.
    pub unresolved: Vec<LeftOut>,
}

/// An item that was skipped because it could not be converted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeftOut {
    /// The file that contains the item.
    pub file: String,
    /// The line, from 1.
    pub line: usize,
    /// A description of the item.
    pub what: String,
    /// The declaration that contains the item; empty for a top-level item.
    pub of: String,
    /// Why it was skipped.
    pub why: String,
}

/// The error for files that are not valid for the selected tool.
#[derive(Debug)]
pub struct Unreadable {
    /// The files.
    pub sources: Sources,
    /// The errors.
    pub diagnostics: Vec<Diagnostic>,
}

/// Converts the named files of another tool to a project.
///
/// `read` returns the bytes of a referenced file. It receives a path that is relative to the same directory as the
/// names in `files`.
///
/// # Errors
///
/// If a file cannot be parsed, or has no declarations of this tool.
pub fn convert(
    tool: Tool,
    name: &TopologyName,
    files: Vec<(String, Vec<u8>)>,
    read: &dyn Fn(&str) -> io::Result<Vec<u8>>,
) -> Result<Converted, Unreadable> {
    convert_detailed(tool, name, files, read).map(|conversion| conversion.converted)
}

/// The result of [`convert_detailed`].
#[derive(Debug)]
#[non_exhaustive]
pub struct Conversion {
    /// The project.
    pub converted: Converted,
    /// The number of its connectors.
    pub connectors: usize,
    /// Whether its manifest has skipped connectors as comments.
    pub has_skipped_connectors: bool,
}

/// Like [`convert`], and also counts the connectors.
///
/// # Errors
///
/// As for [`convert`].
pub fn convert_detailed(
    tool: Tool,
    name: &TopologyName,
    files: Vec<(String, Vec<u8>)>,
    read: &dyn Fn(&str) -> io::Result<Vec<u8>>,
) -> Result<Conversion, Unreadable> {
    let (mut sources, mut draft) = (Sources::default(), Draft::default());
    let beginning = match read_all(tool, files, (&mut sources, read), &mut draft) {
        Ok(beginning) => beginning,
        Err(diagnostics) => return Err(Unreadable { sources, diagnostics }),
    };
    Ok(finish(name, draft, (&sources, read), beginning))
}

/// Converts connectors in Kafka Connect's own JSON or in properties files to a project.
///
/// # Errors
///
/// If a file cannot be parsed, or has no connector.
pub fn convert_connectors(name: &TopologyName, files: Vec<(String, Vec<u8>)>) -> Result<Conversion, Unreadable> {
    let mut sources = Sources::default();
    let mut draft = Draft::default();
    let starts = all(files.into_iter().map(|(path, bytes)| {
        let (file, text) = decode(path.clone(), bytes, &mut sources).map_err(|_| {
            vec![Diagnostic::error("import::other-tool", format!("`{path}` is not UTF-8")).help("save it as UTF-8")]
        })?;
        connect::read(file, &path, &text, &mut draft).map(|()| start(file))
    }));
    let read = |_: &str| Err(io::ErrorKind::NotFound.into());
    match starts {
        Ok(starts) => Ok(finish(name, draft, (&sources, &read), starts.first().copied())),
        Err(diagnostics) => Err(Unreadable { sources, diagnostics }),
    }
}

/// Writes a draft as a project. `beginning` is the start of the first file.
fn finish(
    name: &TopologyName,
    mut draft: Draft,
    (sources, read): (&Sources, ReadFile<'_>),
    beginning: Option<Location>,
) -> Conversion {
    let acls = acls::to_bindings(&mut draft);
    let places = subjects::read_schemas(&mut draft, sources, read);
    let most = draft.found.topics.values().map(|topic| topic.replication_factor).max();
    let (gaps, unresolved) = gaps(std::mem::take(&mut draft.unresolved), sources);
    let (connectors, incomplete) = connectors::select(&mut draft);
    let details = Details { acls, connectors, ..Details::default() };
    let mut imported =
        import::import_with_gaps(name, &Place::Here { brokers: most.unwrap_or(0) }, (&draft.found, &details), &gaps);
    imported.files.entry("topology.yaml".to_owned()).or_default().push_str(&incomplete);
    for (subject, why) in imported.left_out {
        if let Some(place) = places.get(&subject) {
            draft.skip(*place, &format!("subject `{subject}`"), "", &why);
        }
    }
    for (place, (who, why)) in beginning.into_iter().cycle().zip(imported.unnamed) {
        draft.skip(place, &who, "", &why);
    }
    draft.omissions.sort_by_key(|omission| omission.place);
    let access = &draft.found.access;
    let converted = Converted {
        files: imported.files,
        topics: draft.found.topics.len(),
        acls: details.acls.len(),
        users: access.users.len(),
        quotas: access.quotas.len(),
        left_out: draft.omissions.into_iter().map(|omission| to_skipped(omission, sources)).collect(),
        unresolved,
    };
    Conversion { converted, connectors: details.connectors.len(), has_skipped_connectors: !incomplete.is_empty() }
}

/// Reads a file that another one refers to.
type ReadFile<'a> = &'a dyn Fn(&str) -> io::Result<Vec<u8>>;

/// Parses all files and reads them into the draft. Returns the start of the first file.
fn read_all(
    tool: Tool,
    files: Vec<(String, Vec<u8>)>,
    (sources, read): (&mut Sources, ReadFile<'_>),
    draft: &mut Draft,
) -> Result<Option<Location>, Vec<Diagnostic>> {
    let mut names = BTreeSet::new();
    let files = files.into_iter().filter(|(name, _)| names.insert(paths::normal(name)));
    let texts = all(files.map(|(name, bytes)| decode(name, bytes, sources)))?;
    let beginning = texts.first().map(|(file, _)| start(*file));
    let documents = |sources: &Sources| {
        all(texts.iter().map(|(file, text)| parse(tool, *file, &sources.get(*file).name, text))).map(|all| all.concat())
    };
    match tool {
        Tool::Terraform => terraform::read(&texts, sources, read, draft)?,
        Tool::Julie => julie::read(documents(sources)?, draft),
        Tool::Jikkou => jikkou::read(documents(sources)?, draft),
        Tool::Strimzi => strimzi::read(documents(sources)?, draft),
        Tool::Asyncapi => asyncapi::read(documents(sources)?, draft),
        Tool::KafkaGitops => {
            let mut documents = documents(sources)?;
            for (place, path) in kafka_gitops::included(&documents) {
                let name = paths::beside(&sources.get(place.file).name, &path);
                match names.insert(name.clone()).then(|| read(&name)) {
                    Some(Ok(bytes)) => {
                        let (file, text) = decode(name.clone(), bytes, sources)?;
                        documents.extend(parse(tool, file, &name, &text)?);
                    }
                    Some(Err(error)) => draft.unresolved(place, &format!("the file `{name}`"), "", &error.to_string()),
                    None => {}
                }
            }
            kafka_gitops::read(documents, draft);
        }
    }
    Ok(beginning)
}

/// Collects all values, or all findings if any result is an error.
fn all<T>(results: impl Iterator<Item = Result<T, Vec<Diagnostic>>>) -> Result<Vec<T>, Vec<Diagnostic>> {
    let mut findings = Vec::new();
    let values = results.filter_map(|result| result.map_err(|more| findings.extend(more)).ok()).collect();
    if findings.is_empty() { Ok(values) } else { Err(findings) }
}

fn to_skipped(Omission { place, what, of, why }: Omission, sources: &Sources) -> LeftOut {
    LeftOut { file: sources.get(place.file).name.clone(), line: sources.line_column(place).line, what, of, why }
}

/// Returns the unresolved values in two forms: as markers to write into the manifest, and as a list for the report.
fn gaps(mut unresolved: Vec<(Slot, Omission)>, sources: &Sources) -> (Gaps, Vec<LeftOut>) {
    unresolved.sort_by_key(|(_, omission)| omission.place);
    let (mut gaps, mut list, mut seen) = (Gaps::default(), Vec::new(), BTreeSet::new());
    for (slot, omission) in unresolved {
        let one = to_skipped(omission, sources);
        let of = if one.of.is_empty() { String::new() } else { format!(" of {}", one.of) };
        let text = format!("{}:{}: {}{of}: {}", one.file, one.line, one.what, one.why);
        let is_new = seen.insert(text.clone());
        match slot {
            Slot::Field(topic, key) => drop(gaps.topics.entry(topic).or_default().fields.insert(key, text)),
            Slot::Setting(topic, key) => drop(gaps.topics.entry(topic).or_default().settings.insert(key, text)),
            Slot::Cluster => gaps.cluster = Some(text),
            Slot::Acl => gaps.acls.extend(is_new.then_some(text)),
            Slot::Other => gaps.others.extend(is_new.then_some(text)),
            Slot::Implicit => {}
        }
        list.extend(is_new.then_some(one));
    }
    (gaps, list)
}

/// Adds a file to the sources, and returns its contents without a byte order mark.
fn decode(name: String, bytes: Vec<u8>, sources: &mut Sources) -> Result<(FileId, String), Vec<Diagnostic>> {
    let (text, fault) = encoding::decode(bytes);
    let text = without_bom(text);
    let file = sources.add(name, text.clone());
    match fault {
        Some(fault) => Err(vec![fault.finding(file)]),
        None => Ok((file, text)),
    }
}

/// Strips the byte order mark that Windows editors write, because the HCL and JSON parsers reject it.
fn without_bom(text: String) -> String {
    text.strip_prefix('\u{feff}').map(str::to_owned).unwrap_or(text)
}

/// Parses the documents of a YAML, JSON or properties file.
fn parse(tool: Tool, file: FileId, name: &str, text: &str) -> Result<Vec<Node>, Vec<Diagnostic>> {
    if tool == Tool::Julie && paths::ends_with(name, ".properties") {
        return Ok(vec![julie::properties(file, text)]);
    }
    // Jikkou renders a file as a template before parsing it, so a `{% … %}` statement takes effect even in a YAML
    // comment.
    if let Some(offset) = text.find("{%").filter(|_| tool == Tool::Jikkou) {
        return Err(vec![template(file, offset)]);
    }
    let documents = yaml(file, text)?;
    match documents.first() {
        None => Err(vec![empty(file)]),
        Some(_) if documents.iter().any(|document| tool.recognizes(document)) => Ok(documents),
        Some(first) => Err(vec![foreign(tool, first)]),
    }
}

fn start(file: FileId) -> Location {
    Location { file, span: schema::Span::new(0, 0) }
}

fn yaml(file: FileId, text: &str) -> Result<Vec<Node>, Vec<Diagnostic>> {
    let mut findings = Findings::new();
    let tree = syntax::parse_all(file, text, &mut findings);
    let documents = tree.documents().map(Node::of).filter(|document| !matches!(document.kind, Kind::Null)).collect();
    let errors: Vec<Diagnostic> =
        findings.finish().into_iter().filter(|finding| finding.severity == Severity::Error).collect();
    if errors.is_empty() {
        return Ok(documents);
    }
    Err(text.find("{{").or_else(|| text.find("{%")).map_or(errors, |offset| vec![template(file, offset)]))
}

fn template(file: FileId, offset: usize) -> Diagnostic {
    let place = Location { file, span: schema::Span::from(offset..offset + 2) };
    Diagnostic::error("import::template", "the file is a template")
        .label(place, "this placeholder is filled in by another program")
        .help("render the template first, for example with `jikkou prepare` or `helm template`, and import the output")
}

fn empty(file: FileId) -> Diagnostic {
    Diagnostic::error("import::empty", "the file is empty")
        .label(start(file), "nothing is declared")
        .help("omit this file")
}

fn foreign(tool: Tool, document: &Node) -> Diagnostic {
    let finding = Diagnostic::error("import::other-tool", format!("the file contains no {} resources", tool.name()))
        .label(
            Location {
                span: schema::Span::new(document.place.span.start, document.place.span.start),
                ..document.place
            },
            "the document begins here",
        );
    let likely = Tool::ALL.into_iter().find(|other| other.recognizes(document));
    match likely {
        Some(other) => finding.help(format!("it looks like a {} file: use `--from {}`", other.name(), other.as_str())),
        None if document.get("config").unwrap_or(document).get("connector.class").is_some() => {
            finding.help("it looks like a Kafka Connect file: use `--from connect`")
        }
        None if document.get("topology").is_some() => finding.help("it is already a topology manifest"),
        None => finding.help("select the file's tool with `--from`"),
    }
}

impl Tool {
    /// Every tool.
    pub const ALL: [Self; 6] =
        [Self::Julie, Self::KafkaGitops, Self::Jikkou, Self::Terraform, Self::Strimzi, Self::Asyncapi];

    /// The value for `--from`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Julie => "julie",
            Self::KafkaGitops => "kafka-gitops",
            Self::Jikkou => "jikkou",
            Self::Terraform => "terraform",
            Self::Strimzi => "strimzi",
            Self::Asyncapi => "asyncapi",
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Julie => "JulieOps",
            Self::KafkaGitops => "kafka-gitops",
            Self::Jikkou => "Jikkou",
            Self::Terraform => "Terraform",
            Self::Strimzi => "Strimzi",
            Self::Asyncapi => "AsyncAPI",
        }
    }

    fn recognizes(self, document: &Node) -> bool {
        match self {
            Self::Julie => julie::recognizes(document),
            Self::KafkaGitops => kafka_gitops::recognizes(document),
            Self::Jikkou => jikkou::recognizes(document),
            Self::Terraform => terraform::recognizes(document),
            Self::Strimzi => strimzi::recognizes(document),
            Self::Asyncapi => asyncapi::recognizes(document),
        }
    }
}
