//! The state of a comparison: the two files, the pending messages and the differences found so far.

use std::collections::{BTreeSet, VecDeque};

use prost_reflect::{EnumDescriptor, FieldDescriptor, FileDescriptor, MessageDescriptor};

use super::rules::Kind;
use crate::compatibility::{Difference, Direction, Effect};
use crate::protobuf::Document;
use crate::span::Place;

/// The reader's and the writer's version of an element.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sides<T> {
    pub(super) reader: T,
    pub(super) writer: T,
}

impl<T> Sides<T> {
    pub(super) fn map<'a, U>(&'a self, function: impl Fn(&'a T) -> U) -> Sides<U> {
        Sides { reader: function(&self.reader), writer: function(&self.writer) }
    }
}

impl<T: PartialEq> Sides<T> {
    pub(super) fn differ(&self) -> bool {
        self.reader != self.writer
    }
}

/// The path of an element, as an index into `Comparison::paths`, where paths share their prefixes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Path(usize);

impl Path {
    pub(super) const ROOT: Self = Self(0);
}

pub(super) struct Comparison<'a> {
    documents: Sides<&'a Document>,
    pub(super) direction: Direction,
    paths: Vec<(Path, String)>,
    found: Vec<Difference>,
    /// Pairs of field types that the walk over the two files does not visit, and that remain to be compared.
    pending: VecDeque<(Path, Sides<MessageDescriptor>)>,
    /// The pairs of messages that were already compared, by full name. Message types can be recursive.
    seen: BTreeSet<(String, String)>,
}

impl<'a> Comparison<'a> {
    pub(super) fn new(reader: &'a Document, writer: &'a Document, direction: Direction) -> Self {
        Self {
            direction,
            documents: Sides { reader, writer },
            paths: vec![(Path::ROOT, "#".to_owned())],
            found: Vec::new(),
            pending: VecDeque::new(),
            seen: BTreeSet::new(),
        }
    }

    pub(super) fn run(mut self) -> Vec<Difference> {
        let files = self.documents.map(|document| document.file().clone());
        self.compare_packages(&files);
        self.compare_types(
            Path::ROOT,
            &files.map(|file| file.messages().collect()),
            &files.map(|file| file.enums().collect()),
        );
        while let Some((path, messages)) = self.pending.pop_front() {
            self.compare_messages(path, &messages);
        }
        self.compare_services(&files);
        self.found
    }

    fn compare_packages(&mut self, files: &Sides<FileDescriptor>) {
        let packages = files.map(|file| file.package_name().to_owned());
        if packages.differ() {
            let places = files.map(|file| Locator::new(file, &[2]));
            let [new, old] = self.new_and_old(packages);
            let shown = |package: &str| if package.is_empty() { "absent".to_owned() } else { format!("`{package}`") };
            let what = format!("the package is {} and was {}", shown(&new), shown(&old));
            let kept = if old.is_empty() { "leave out `package`".to_owned() } else { format!("keep `package {old};`") };
            let help = format!("{kept}, and use another subject for a new package");
            self.report(Kind::PackageChanged, Path::ROOT, what).help(help).at(&places);
        }
    }

    /// Queues the message types of a pair of fields, unless the walk over the two files compares them anyway.
    pub(super) fn queue_field_types(&mut self, path: Path, messages: Sides<MessageDescriptor>) {
        let own = Sides {
            reader: messages.reader.parent_file() == *self.documents.reader.file(),
            writer: messages.writer.parent_file() == *self.documents.writer.file(),
        };
        let local = messages.map(|message| local_name(message.full_name(), message.package_name()).to_owned());
        let walked = own.reader && own.writer && !local.differ();
        if !walked && self.mark_seen(&messages) {
            self.pending.push_back((path, messages));
        }
    }

    /// Marks the pair as seen, and returns whether it is new.
    pub(super) fn mark_seen(&mut self, messages: &Sides<MessageDescriptor>) -> bool {
        self.seen.insert((messages.reader.full_name().to_owned(), messages.writer.full_name().to_owned()))
    }

    pub(super) fn enter(&mut self, path: Path, segment: &(impl ToString + ?Sized)) -> Path {
        self.paths.push((path, segment.to_string()));
        Path(self.paths.len() - 1)
    }

    fn render(&self, path: Path) -> String {
        let mut segments = Vec::new();
        let mut at = path;
        while at.0 != 0 {
            let (parent, segment) = &self.paths[at.0];
            segments.push(segment.as_str());
            at = *parent;
        }
        segments.push(if segments.is_empty() { "#/" } else { "#" });
        segments.reverse();
        segments.join("/")
    }

    /// Orders the two sides as `[new, old]`.
    pub(super) fn new_and_old<T>(&self, sides: Sides<T>) -> [T; 2] {
        self.direction.new_and_old(sides.reader, sides.writer)
    }

    /// The phrase for an element that only the reader has.
    pub(super) fn reader_only_change(&self) -> &'static str {
        match self.direction {
            Direction::Backward => "is added",
            Direction::Forward => "is removed",
        }
    }

    /// The phrase for an element that only the writer has.
    pub(super) fn writer_only_change(&self) -> &'static str {
        match self.direction {
            Direction::Backward => "is removed",
            Direction::Forward => "is added",
        }
    }

    /// Records a difference. The returned builder adds its help and locations.
    pub(super) fn report(&mut self, kind: Kind, path: Path, what: String) -> DifferenceBuilder<'_> {
        let rule = kind.rule();
        let path = self.render(path);
        let [reader, writer] = self.direction.roles();
        let description =
            format!("At path '{path}' of the {reader} schema, compared with the {writer} schema: {what}.");
        self.found.push(Difference {
            rule,
            effect: rule.effect,
            message: format!("{{errorType:\"{}\", description:\"{description}\"}}", rule.name),
            path,
            what,
            help: None,
            reader: None,
            writer: None,
        });
        let difference = self.found.last_mut().expect("a difference was just pushed");
        DifferenceBuilder { difference, documents: self.documents }
    }
}

/// Adds details to a recorded difference.
pub(super) struct DifferenceBuilder<'n> {
    difference: &'n mut Difference,
    documents: Sides<&'n Document>,
}

impl DifferenceBuilder<'_> {
    pub(super) fn help(self, help: impl Into<String>) -> Self {
        self.difference.help = Some(help.into());
        self
    }

    /// Overrides the rule's effect with `Safe` if this reader can read all of this writer's data.
    pub(super) fn safe_if(self, is_safe: bool) -> Self {
        if is_safe {
            self.difference.effect = Effect::Safe;
        }
        self
    }

    pub(super) fn at(self, written: &Sides<Locator>) {
        self.reader(&written.reader).writer(&written.writer);
    }

    pub(super) fn reader(self, written: &Locator) -> Self {
        self.difference.reader = written.place(self.documents.reader);
        self
    }

    pub(super) fn writer(self, written: &Locator) -> Self {
        self.difference.writer = written.place(self.documents.writer);
        self
    }
}

/// An element of a file, with the parts of it that a diagnostic should point at, in order of preference.
#[derive(Debug)]
pub(super) struct Locator {
    file: String,
    path: Vec<i32>,
    parts: Vec<i32>,
}

impl Locator {
    fn new(file: &FileDescriptor, path: &[i32]) -> Self {
        Self { file: file.name().to_owned(), path: path.to_vec(), parts: Vec::new() }
    }

    /// An element by its descriptor path.
    pub(super) fn element(file: &FileDescriptor, path: &[i32], parts: &[i32]) -> Self {
        Self { parts: parts.to_vec(), ..Self::new(file, path) }
    }

    pub(super) fn message(message: &MessageDescriptor) -> Self {
        Self::element(&message.parent_file(), message.path(), &[1])
    }

    pub(super) fn enumeration(enum_type: &EnumDescriptor) -> Self {
        Self::element(&enum_type.parent_file(), enum_type.path(), &[1])
    }

    pub(super) fn number(field: &FieldDescriptor) -> Self {
        Self::element(&field.parent_file(), field.path(), &[3])
    }

    pub(super) fn name(field: &FieldDescriptor) -> Self {
        Self::element(&field.parent_file(), field.path(), &[1])
    }

    pub(super) fn kind(field: &FieldDescriptor) -> Self {
        Self::element(&field.parent_file(), field.path(), &[6, 5, 1])
    }

    /// A field's label, or its type if it has no label.
    pub(super) fn label(field: &FieldDescriptor) -> Self {
        Self::element(&field.parent_file(), field.path(), &[4, 6, 5])
    }

    fn place(&self, document: &Document) -> Option<Place> {
        let part = |&part: &i32| {
            let mut path = self.path.clone();
            path.push(part);
            document.place(&self.file, &path)
        };
        self.parts.iter().find_map(part).or_else(|| document.place(&self.file, &self.path))
    }
}

/// A full name without its package, which does not change when the file moves to another package.
pub(super) fn local_name<'n>(full_name: &'n str, package: &str) -> &'n str {
    full_name.strip_prefix(package).map_or(full_name, |rest| rest.trim_start_matches('.'))
}
