//! One Protobuf file with its imports, as a registry stores it.

use std::sync::{Arc, OnceLock};

use prost_reflect::{FileDescriptor, MessageDescriptor};
use prost_types::FileDescriptorProto;

use super::print::Printer;
use super::serialized::{self, Serialized};
use super::spans::Spans;
use super::{limits, load, well_known};
use crate::span::{Place, Span};
use crate::{Finding, Source, Strictness};

/// A parsed Protobuf file.
#[derive(Clone, Debug)]
pub struct Document {
    source: Source,
    /// The generated source text, if the schema was submitted as a serialized descriptor.
    printed: Option<Arc<str>>,
    file: FileDescriptor,
    /// The spans of each file. They are computed on demand by reparsing, because most comparisons need none.
    spans: Arc<Vec<OnceLock<Spans>>>,
}

impl Document {
    pub(crate) fn parse(source: &Source, strictness: Strictness, findings: &mut Vec<Finding>) -> Option<Self> {
        let (file, printed) = match Serialized::decode(&source.text) {
            Some(descriptor) => {
                let (file, text) = load_serialized(&descriptor, source, strictness, findings)?;
                (file, Some(text))
            }
            None => (load::load(source, strictness, findings)?, None),
        };
        let spans = (0..=source.references.len()).map(|_| OnceLock::new()).collect();
        Some(Self { source: source.clone(), printed, file, spans: Arc::new(spans) })
    }

    /// The source text of the schema and of its references.
    pub fn source(&self) -> &Source {
        &self.source
    }

    /// The file, linked with its imports.
    pub fn file(&self) -> &FileDescriptor {
        &self.file
    }

    /// The source location of the element at `path` in `file`. `path` is a `SourceCodeInfo.Location` path, as defined
    /// in `descriptor.proto`. Returns `None` for a file without source text, such as a well-known type or a serialized
    /// descriptor.
    pub fn place(&self, file: &str, path: &[i32]) -> Option<Place> {
        let (number, text) = if file == self.file.name() {
            (0, &self.source.text)
        } else {
            let reference = self.source.references.iter().position(|reference| *reference.name == *file)?;
            (reference + 1, &self.source.references[reference].text)
        };
        let spans = self.spans.get(number)?.get_or_init(|| {
            let parsed = load::parse(file, text, number).ok();
            parsed.map_or_default(|descriptor| Spans::new(&descriptor, text))
        });
        Some(Place { file: number, span: spans.exact(path)? })
    }

    /// The output of Confluent's printer, which drops comments and preserves the order.
    pub fn canonical(&self) -> String {
        self.print(false)
    }

    /// Confluent's normalized form, with fully qualified names, and with everything sorted whose order is irrelevant.
    pub fn normalized(&self) -> String {
        serialized::normalized(&self.file)
    }

    /// The text that a registry stores for a serializer, which sends the compiled descriptor: names are fully qualified,
    /// and the order of fields is preserved.
    pub fn compiled(&self) -> String {
        serialized::compiled(&self.file)
    }

    /// The [compiled](Self::compiled) form of a direct or transitive import.
    pub fn compiled_import(&self, name: &str) -> Option<String> {
        self.file.parent_pool().get_file_by_name(name).as_ref().map(serialized::compiled)
    }

    /// The [compiled](Self::compiled) forms of the file and of all that it imports, which are equal for schemas that
    /// differ only in notation. The well-known files are omitted, because some clients register copies of them.
    pub fn resolved(&self) -> Vec<String> {
        let imports = self.file.parent_pool().files().filter(|file| *file != self.file);
        let imports = imports.filter(|file| well_known::names().all(|name| name != file.name()));
        let mut texts: Vec<String> = imports.map(|file| serialized::compiled(&file)).collect();
        texts.sort_unstable();
        texts.push(self.compiled());
        texts
    }

    /// Renders the format `ignore_extensions`, which omits custom options, or `serialized`, which is the
    /// `FileDescriptorProto` in Base64.
    pub fn formatted(&self, format: &str) -> Option<String> {
        match format {
            "ignore_extensions" => Some(self.print(true)),
            "serialized" => Some(serialized::encode(&self.file)),
            _ => None,
        }
    }

    /// Prints the unlinked file. It must be parsed again, because linking has replaced its names and options.
    fn print(&self, without_extensions: bool) -> String {
        let text = self.printed.as_ref().unwrap_or(&self.source.text);
        let written = load::parse(self.file.name(), text, 0).expect("this source has been parsed before");
        let info = written.source_code_info.as_ref();
        let is_proto2 = written.syntax().is_empty() || written.syntax() == "proto2";
        let printer = Printer { linked: None, info, normalized: false, is_proto2, without_extensions };
        printer.file(&written, declared_syntax(&written))
    }

    /// The full name of the first message.
    pub fn record_name(&self) -> Option<String> {
        self.file.messages().next().map(|message| message.full_name().to_owned())
    }

    /// The direct imports of the file, in order.
    pub fn imports(&self) -> impl Iterator<Item = &str> {
        self.file.file_descriptor_proto().dependency.iter().map(String::as_str)
    }

    /// The message indexes of Confluent's wire format: the position of each enclosing message, outermost first. Returns
    /// `None` if this file does not define the message.
    pub fn message_indexes(&self, full_name: &str) -> Option<Vec<i32>> {
        let message = self.file.parent_pool().get_message_by_name(full_name)?;
        (message.parent_file() == self.file).then(|| indexes(&message))
    }
}

/// The declared syntax. A descriptor does not distinguish `proto2` from no declaration, but its source locations do.
fn declared_syntax(file: &FileDescriptorProto) -> Option<&str> {
    let is_declared = || file.source_code_info.iter().flat_map(|info| &info.location).any(|one| one.path == [12]);
    file.syntax.as_deref().or_else(|| is_declared().then_some("proto2"))
}

/// Loads a serialized descriptor twice: first to resolve its imports, then with the custom options that they define.
fn load_serialized(
    descriptor: &Serialized,
    source: &Source,
    strictness: Strictness,
    findings: &mut Vec<Finding>,
) -> Option<(FileDescriptor, Arc<str>)> {
    let mut text: Arc<str> = descriptor.text(&prost_reflect::DescriptorPool::new()).into();
    let load = |text: &Arc<str>| {
        let mut found = Vec::new();
        let printed = Source { text: text.clone(), ..source.clone() };
        let file = load::load(&printed, strictness, &mut found);
        (file, found)
    };
    let (mut file, mut found) = load(&text);
    if let Some(first) = &file {
        let complete = descriptor.text(first.parent_pool());
        if complete != *text {
            text = complete.into();
            (file, found) = load(&text);
        }
    }
    findings.extend(found.into_iter().map(|finding| in_descriptor(finding, source)));
    Some((file?, text))
}

/// Points a finding in the generated text at the whole descriptor, because the user never sees that text.
fn in_descriptor(mut finding: Finding, source: &Source) -> Finding {
    let length = source.text.len().min(limits::MAX_BYTES);
    let whole = |place: &mut Place| {
        if place.file == 0 {
            place.span = Span::from(0..length);
        }
    };
    whole(&mut finding.place);
    finding.secondary.iter_mut().for_each(|(place, _)| whole(place));
    finding
}

/// The position of a message and of each enclosing message among its siblings, outermost first. Generated map entries
/// are not counted, because Confluent's serializers count the messages in the source text.
fn indexes(message: &MessageDescriptor) -> Vec<i32> {
    let mut indexes = Vec::new();
    let mut inner = message.clone();
    while let Some(outer) = inner.parent_message() {
        let written = outer.child_messages().filter(|sibling| !sibling.is_map_entry());
        indexes.extend(written.zip(0..).find(|(sibling, _)| *sibling == inner).map(|(_, position)| position));
        inner = outer;
    }
    indexes.extend(inner.path().get(1));
    indexes.reverse();
    indexes
}
