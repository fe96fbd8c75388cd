//! The source files of a topology, and locations in them.

use std::fmt;
use std::sync::{Arc, OnceLock};

use schema::Span;

/// The interval, in bytes, at which character counts are cached.
const STRIDE: usize = 1024;

/// One file of the project: its display name and its contents.
#[derive(Clone, Debug)]
pub struct Source {
    /// The path as given or as written in the manifest, for messages.
    pub name: String,
    /// The path relative to the manifest, if it is not `name`.
    path: Option<String>,
    /// The file contents.
    pub text: String,
    /// The offset of each line's first byte, computed on first use.
    line_starts: OnceLock<Vec<usize>>,
    /// The number of characters before every [`STRIDE`]th byte. This keeps column lookups fast in a line that is
    /// megabytes long and has thousands of findings.
    characters: OnceLock<Vec<usize>>,
}

/// The identity of a [`Source`] in [`Sources`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FileId(u32);

/// All source files. The first is the manifest. Clones share the texts.
#[derive(Clone, Debug, Default)]
pub struct Sources(Vec<Arc<Source>>);

/// A range in one of the [`Sources`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Location {
    /// The file.
    pub file: FileId,
    /// The bytes in it.
    pub span: Span,
}

/// A value with its source location. A default value has the location of the declaration that it belongs to.
#[derive(Clone, Debug, PartialEq)]
pub struct Spanned<T> {
    /// The value.
    pub value: T,
    /// Its location.
    pub location: Location,
}

/// A line and a column, both from 1; columns count characters, as editors do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LineColumn {
    /// The line, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
}

impl Sources {
    /// Adds a file.
    ///
    /// # Panics
    ///
    /// After 4 billion files.
    pub fn add(&mut self, name: impl Into<String>, text: impl Into<String>) -> FileId {
        let id = FileId(u32::try_from(self.0.len()).expect("a project has fewer than 2^32 files"));
        let mut text: String = text.into();
        text.shrink_to_fit();
        self.0.push(Arc::new(Source {
            name: name.into(),
            path: None,
            text,
            line_starts: OnceLock::new(),
            characters: OnceLock::new(),
        }));
        id
    }

    /// Adds a file whose name in messages differs from its path relative to the manifest.
    pub(crate) fn add_at(&mut self, name: String, path: String, text: impl Into<String>) -> FileId {
        let id = self.add(name, text);
        Arc::make_mut(&mut self.0[id.0 as usize]).path = Some(path);
        id
    }

    /// Adds a file by its path relative to the manifest. Its name in messages is that path, prefixed with the directory
    /// in the manifest's name.
    pub(crate) fn add_relative(&mut self, path: &str, text: impl Into<String>) -> FileId {
        let directory = self.0.first().and_then(|manifest| manifest.name.strip_suffix(manifest.path()));
        self.add_at(format!("{}{path}", directory.unwrap_or_default()), path.to_owned(), text)
    }

    /// The file with this id.
    pub fn get(&self, id: FileId) -> &Source {
        &self.0[id.0 as usize]
    }

    /// Every file with its id.
    pub fn iter(&self) -> impl Iterator<Item = (FileId, &Source)> {
        (0..).map(FileId).zip(self.0.iter().map(Arc::as_ref))
    }

    /// The source text at a location; empty if the location is out of bounds.
    pub fn slice(&self, location: Location) -> &str {
        let text = &self.get(location.file).text;
        text.get(location.span.range()).unwrap_or_default()
    }

    /// Replaces a secret with asterisks, so that no excerpt shows it. Line numbers and byte offsets are preserved.
    pub(crate) fn conceal(&mut self, location: Location) {
        let source = Arc::make_mut(&mut self.0[location.file.0 as usize]);
        let hidden: String = self::hidden(source.text.get(location.span.range()).unwrap_or_default());
        if !hidden.is_empty() {
            source.text.replace_range(location.span.range(), &hidden);
        }
    }

    /// The line and column of the start of a location.
    pub fn line_column(&self, location: Location) -> LineColumn {
        self.get(location.file).line_column(location.span.start as usize)
    }

    /// The line and column after the end of a location.
    pub fn end_line_column(&self, location: Location) -> LineColumn {
        self.get(location.file).line_column(location.span.end as usize)
    }
}

fn hidden(text: &str) -> String {
    text.bytes().map(|byte| if byte == b'\n' { '\n' } else { '*' }).collect()
}

impl Source {
    /// The path relative to the directory of the manifest, with `/` as the separator.
    pub fn path(&self) -> &str {
        self.path.as_deref().unwrap_or(&self.name)
    }

    /// The directory of [`Source::path`]; empty if it is the manifest's directory.
    pub fn directory(&self) -> &str {
        self.path().rsplit_once('/').map_or("", |(directory, _)| directory)
    }

    /// The line and column of a byte offset, clamped to the end of the file.
    pub fn line_column(&self, byte: usize) -> LineColumn {
        let mut byte = byte.min(self.text.len());
        while !self.text.is_char_boundary(byte) {
            byte -= 1;
        }
        let starts = self.line_starts.get_or_init(|| {
            std::iter::once(0).chain(self.text.match_indices('\n').map(|(newline, _)| newline + 1)).collect()
        });
        let line = starts.partition_point(|start| *start <= byte);
        LineColumn { line, column: self.characters_before(byte) - self.characters_before(starts[line - 1]) + 1 }
    }

    /// The number of characters that start before a byte offset.
    fn characters_before(&self, byte: usize) -> usize {
        let bytes = self.text.as_bytes();
        let count = |bytes: &[u8]| bytes.iter().filter(|byte| !matches!(byte, 0x80..=0xBF)).count();
        let sums = self.characters.get_or_init(|| {
            let mut total = 0;
            let before = bytes.chunks(STRIDE).map(|chunk| {
                let before = total;
                total += count(chunk);
                before
            });
            before.collect()
        });
        let stride = byte / STRIDE;
        match sums.get(stride) {
            Some(before) => before + count(&bytes[stride * STRIDE..byte]),
            // The offset is the end of a file whose length is a multiple of `STRIDE`.
            None => sums.last().map_or(0, |before| before + count(&bytes[(stride - 1) * STRIDE..byte])),
        }
    }
}

impl Location {
    /// Whether this location contains another.
    pub fn contains(self, other: Self) -> bool {
        self.file == other.file && self.span.start <= other.span.start && other.span.end <= self.span.end
    }

    /// The range from the start of this location to the end of a later one in the same file.
    pub(crate) fn to(self, end: Self) -> Self {
        Self { file: self.file, span: self.span.to(end.span) }
    }
}

impl<T> Spanned<T> {
    /// Pairs a value with its location.
    pub fn new(value: T, location: Location) -> Self {
        Self { value, location }
    }
}

impl<T: fmt::Display> fmt::Display for Spanned<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}
