//! Parses a file and its transitive imports, and links them.
//!
//! This module traverses the imports itself instead of leaving that to the compiler. Every file is therefore parsed
//! even if another has an error, and a long import chain cannot overflow the stack. `imports` reports errors in the
//! imports themselves.

mod imports;

use std::collections::BTreeMap;

use prost_reflect::{DescriptorPool, FileDescriptor};
use prost_types::FileDescriptorProto;
use prost_types::source_code_info::Location;
use protox::file::File;

use super::serialized::Serialized;
use super::spans::Spans;
use super::{errors, limits, validity, well_known};
use crate::span::{Place, Span};
use crate::{Finding, Source, Strictness};

/// Parses and links a schema. Returns `None` if and only if it adds an error to `findings`.
pub(super) fn load(source: &Source, strictness: Strictness, findings: &mut Vec<Finding>) -> Option<FileDescriptor> {
    let mut loader = Loader {
        source,
        strictness,
        findings: Vec::new(),
        units: Vec::new(),
        positions: BTreeMap::new(),
        suggestions: 0,
    };
    let order = loader.read_all();
    let file = if loader.has_error() { None } else { loader.link(&order) };
    findings.append(&mut loader.findings);
    file
}

/// A file name for the schema itself that differs from the name of every reference.
pub(super) fn root_name(source: &Source) -> String {
    let mut name = "schema.proto".to_owned();
    while source.references.iter().any(|reference| *reference.name == *name) {
        name.insert(0, '_');
    }
    name
}

/// Parses one file without linking it.
pub(super) fn parse(name: &str, text: &str, file: usize) -> Result<FileDescriptorProto, Vec<Finding>> {
    limits::check_text(text, file).map_err(|finding| vec![*finding])?;
    if let Some(finding) = edition(text, file) {
        return Err(vec![finding]);
    }
    let parsed = match text.strip_prefix('\u{feff}') {
        // Three spaces are as long as the byte order mark, so the spans stay correct.
        Some(rest) => File::from_source(name, &format!("   {rest}")),
        None => File::from_source(name, text),
    };
    let descriptor = parsed.map_err(|error| errors::parse_errors(&error, file, text))?.into();
    limits::check_file(&descriptor, file).map_err(|finding| vec![*finding])?;
    Ok(descriptor)
}

/// Reports an `edition` declaration with a clear message. The compiler would only report an unexpected token.
fn edition(text: &str, file: usize) -> Option<Finding> {
    let edition = crate::imports::edition(text)?;
    let place = Place { file, span: edition.span };
    Some(
        Finding::error("schema::edition", place, format!("edition `{}` is not supported", edition.name))
            .label("the edition is declared here")
            .note(
                "Editions replace proto2 and proto3 with per-field features, which the compiler does not support \
                yet.",
            )
            .help("write `syntax = \"proto3\";`, and `optional` where a field's presence matters"),
    )
}

struct Loader<'a> {
    source: &'a Source,
    strictness: Strictness,
    findings: Vec<Finding>,
    units: Vec<LoadedFile>,
    positions: BTreeMap<String, usize>,
    /// The number of missing imports for which a suggestion was searched.
    suggestions: usize,
}

struct LoadedFile {
    /// 0 for the schema, `n` for the reference at index `n - 1`, and `None` for a well-known import.
    file: Option<usize>,
    descriptor: FileDescriptorProto,
    spans: Spans,
    /// For each dependency, the index of its `import` statement. The two indexes differ once an import is dropped.
    imports: Vec<usize>,
    /// The indexes of unresolved dependencies in ascending order, which are dropped after all imports are visited.
    missing: Vec<usize>,
    state: State,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// The file's imports are being loaded, so importing it now would close a cycle.
    Open,
    Done,
}

impl Loader<'_> {
    fn has_error(&self) -> bool {
        self.findings.iter().any(|finding| finding.severity == crate::Severity::Error)
    }

    /// Parses the schema and its imports, and returns them in link order.
    fn read_all(&mut self) -> Vec<usize> {
        let mut order = Vec::new();
        let name = root_name(self.source);
        let text = self.source.text.clone();
        let Some(root) = self.read(&name, &text, Some(0)) else {
            // The imports are unknown, so parse every reference in order to report all errors at once.
            for (position, reference) in self.source.references.iter().enumerate() {
                self.read(&reference.name, &reference.text, Some(position + 1));
            }
            return order;
        };
        let mut stack = vec![(root, 0)];
        while let Some((unit, next)) = stack.pop() {
            let Some(import) = self.units[unit].descriptor.dependency.get(next).cloned() else {
                self.units[unit].close();
                order.push(unit);
                continue;
            };
            stack.push((unit, next + 1));
            match self.positions.get(&import).copied() {
                Some(other) if self.units[other].state == State::Open => self.circular(&stack, other, next, &import),
                Some(_) => {}
                None => match self.open(&import) {
                    Opened::LoadedFile(opened) => stack.push((opened, 0)),
                    Opened::Broken => {}
                    Opened::Missing => self.missing(unit, next, &import),
                },
            }
        }
        order
    }

    fn open(&mut self, import: &str) -> Opened {
        let reference = self.source.references.iter().position(|reference| *reference.name == *import);
        if let Some(reference) = reference {
            let mut text = self.source.references[reference].text.clone();
            if let Some(descriptor) = Serialized::decode(&text) {
                // Custom options are omitted, because they do not affect the importing file.
                text = descriptor.text(&DescriptorPool::new()).into();
            }
            return self.read(import, &text, Some(reference + 1)).map_or(Opened::Broken, Opened::LoadedFile);
        }
        match well_known::open(import) {
            Some(file) => Opened::LoadedFile(self.add(import, None, file.into(), Spans::default())),
            None => Opened::Missing,
        }
    }

    fn read(&mut self, name: &str, text: &str, file: Option<usize>) -> Option<usize> {
        match parse(name, text, file.unwrap_or_default()) {
            Ok(mut descriptor) => {
                let spans = Spans::new(&descriptor, text);
                descriptor.source_code_info = None;
                if self.strictness == Strictness::Strict {
                    self.findings.extend(validity::check(&descriptor, &spans, file.unwrap_or_default()));
                }
                let unit = self.add(name, file, descriptor, spans);
                self.check_repeated_imports(unit);
                Some(unit)
            }
            Err(mut findings) => {
                self.findings.append(&mut findings);
                None
            }
        }
    }

    fn add(&mut self, name: &str, file: Option<usize>, descriptor: FileDescriptorProto, spans: Spans) -> usize {
        let unit = self.units.len();
        self.positions.insert(name.to_owned(), unit);
        let imports = (0..descriptor.dependency.len()).collect();
        self.units.push(LoadedFile { file, descriptor, spans, imports, missing: Vec::new(), state: State::Open });
        unit
    }

    fn link(&mut self, order: &[usize]) -> Option<FileDescriptor> {
        let mut pool = DescriptorPool::new();
        for &unit in order {
            let unit = &self.units[unit];
            if pool.add_file_descriptor_proto(unit.descriptor.clone()).is_err() {
                // The pool is unchanged. Locating errors is slow, so only a file that fails is linked again.
                self.findings.extend(link_errors(&mut pool, unit));
                return None;
            }
        }
        pool.get_file_by_name(&root_name(self.source))
    }
}

enum Opened {
    LoadedFile(usize),
    Broken,
    Missing,
}

/// The maximum number of elements for which every link error is located, rather than only the first. The compiler's
/// time is proportional to the number of errors times the number of elements.
const MAX_LABELLED: usize = 20_000;

fn link_errors(pool: &mut DescriptorPool, unit: &LoadedFile) -> Vec<Finding> {
    let file = unit.file.unwrap_or_default();
    let mut labelled = unit.descriptor.clone();
    if unit.spans.len() <= MAX_LABELLED {
        let location = |(at, path): (i32, &[i32])| Location {
            path: path.to_vec(),
            span: vec![0, at, at + 1],
            ..Default::default()
        };
        let location = (0..).zip(unit.spans.paths()).map(location).collect();
        labelled.source_code_info = Some(prost_types::SourceCodeInfo { location });
    }
    let Err(error) = pool.add_file_descriptor_proto(labelled) else { return Vec::new() };
    let path = error.path().map(<[i32]>::to_vec);
    let mut findings =
        errors::link_errors(&error.with_source_code(&" ".repeat(unit.spans.len() + 1)), file, &unit.spans);
    if let (Some(path), Some(first)) = (path, findings.first_mut())
        && let Some(span) = unit.spans.enclosing(&path)
        && first.place.span == Span::default()
    {
        first.place.span = span;
    }
    findings
}
