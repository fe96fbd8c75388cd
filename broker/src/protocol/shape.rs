//! Checks the layout of a request before it is decoded.
//!
//! The codec trusts array lengths, so a malicious frame of fifty bytes could make it allocate without limit. This check
//! follows the layouts ("shapes") of Kafka's message schemas, rejects every length that exceeds the frame, and limits
//! the number of elements. It ignores values: the codec rejects invalid enums and invalid UTF-8.

use std::collections::HashMap;
use std::sync::LazyLock;

/// The maximum number of array elements and tagged fields in one request. A decoded element takes a few hundred bytes,
/// so this limits the memory for one frame. A request for every partition of a large cluster is far below the limit.
const MAX_ELEMENTS: usize = 400_000;

/// A mismatch between a frame and the layout of its API version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ShapeError {
    #[error("a field extends {beyond} bytes beyond the end of the request")]
    Truncated { beyond: usize },
    #[error("{0} is not a valid length")]
    Length(i64),
    #[error("a non-nullable field is null")]
    Null,
    #[error("a varint is longer than five bytes")]
    Varint,
    #[error("there are more than {MAX_ELEMENTS} elements")]
    TooMany,
    #[error("there is no schema for version {version} of API {key}")]
    Unknown { key: i16, version: i16 },
}

/// The encoding of a length prefix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Length {
    Short,
    Int,
    Compact,
}

#[derive(Debug)]
pub(super) enum Shape {
    Fixed(usize),
    Bytes {
        length: Length,
        nullable: bool,
    },
    Array {
        length: Length,
        nullable: bool,
        element: Box<Shape>,
    },
    Struct(Vec<Shape>),
    NullableStruct(Vec<Shape>),
    Tags(Vec<(u32, Shape)>),
    /// A field that the codec does not support. See [`version_shims`](super::version_shims).
    Newer {
        digit: u8,
        shape: Box<Shape>,
    },
    /// A string that only the codec's older version has.
    Absent,
}

impl Shape {
    /// Returns the default value of a fixed-size field, which is all zeros.
    pub(super) fn zeros(&self) -> Vec<u8> {
        if let Self::Fixed(size) = self { vec![0; *size] } else { Vec::new() }
    }
}

/// The first and last version that share a shape, and that shape.
type Versions = (i16, i16, Shape);

/// Version ranges and their shapes, by API key.
static SHAPES: LazyLock<HashMap<i16, Vec<Versions>>> = LazyLock::new(|| {
    let mut all: HashMap<i16, Vec<Versions>> = HashMap::new();
    for line in include_str!("shapes.txt").lines().filter(|line| !line.starts_with('#')) {
        let mut message = line.split(' ');
        let mut number =
            || message.next().and_then(|word| word.parse().ok()).expect("shapes.txt: expected a key and two versions");
        let (key, from, to) = (number(), number(), number());
        let text = message.next().expect("shapes.txt: every line has a shape");
        all.entry(key).or_default().push((from, to, parse(&mut text.as_bytes())));
    }
    all
});

/// Checks that a request body matches the layout of its API version. A body that fails must not be decoded.
pub(crate) fn check(key: i16, version: i16, body: &[u8]) -> Result<(), ShapeError> {
    let fits = |(from, to, _): &&Versions| (*from..=*to).contains(&version);
    let known = SHAPES.get(&key).and_then(|shapes| shapes.iter().find(fits));
    let (_, _, shape) = known.ok_or(ShapeError::Unknown { key, version })?;
    Walk::new(body).walk(shape)
}

/// Checks the layout of a request header, including its tagged fields.
pub(crate) fn check_header(header: &[u8], version: i16) -> Result<(), ShapeError> {
    let mut walk = Walk::new(header);
    walk.walk(&Shape::Fixed(8))?;
    walk.walk(&Shape::Bytes { length: Length::Short, nullable: true })?;
    if version >= 2 { walk.walk(&Shape::Tags(Vec::new())) } else { Ok(()) }
}

/// A cursor that skips over the fields of a frame.
pub(super) struct Walk<'a> {
    rest: &'a [u8],
    elements: usize,
}

impl<'a> Walk<'a> {
    pub(super) fn new(body: &'a [u8]) -> Self {
        Self { rest: body, elements: 0 }
    }

    /// Runs `step`, and returns the bytes that it consumed.
    pub(super) fn capture(
        &mut self,
        step: impl FnOnce(&mut Self) -> Result<(), ShapeError>,
    ) -> Result<&'a [u8], ShapeError> {
        let before = self.rest;
        step(self)?;
        Ok(&before[..before.len() - self.rest.len()])
    }

    pub(super) fn walk(&mut self, shape: &Shape) -> Result<(), ShapeError> {
        match shape {
            Shape::Fixed(size) => self.take(*size).map(drop),
            Shape::Bytes { length, nullable } => match self.length(*length, *nullable)? {
                Some(size) => self.take(size).map(drop),
                None => Ok(()),
            },
            Shape::Array { length, nullable, element } => {
                let count = self.length(*length, *nullable)?.unwrap_or(0);
                self.count(count)?;
                (0..count).try_for_each(|_| self.walk(element))
            }
            Shape::Struct(fields) => fields.iter().try_for_each(|field| self.walk(field)),
            Shape::NullableStruct(fields) => match self.take(1)? {
                [128..=255] => Ok(()),
                _ => fields.iter().try_for_each(|field| self.walk(field)),
            },
            Shape::Tags(known) => self.tags(known),
            Shape::Newer { shape, .. } => self.walk(shape),
            Shape::Absent => Ok(()),
        }
    }

    fn tags(&mut self, known: &[(u32, Shape)]) -> Result<(), ShapeError> {
        let count = usize::try_from(self.varint()?).unwrap_or(usize::MAX);
        self.count(count)?;
        for _ in 0..count {
            let tag = self.varint()?;
            let size = usize::try_from(self.varint()?).unwrap_or(usize::MAX);
            let field = self.take(size)?;
            if let Some((_, shape)) = known.iter().find(|(number, _)| *number == tag) {
                let mut inside = Walk { rest: field, elements: self.elements };
                inside.walk(shape)?;
                self.elements = inside.elements;
            }
        }
        Ok(())
    }

    /// Counts elements towards the limit. Each takes at least one byte, so a count cannot exceed the remaining bytes.
    fn count(&mut self, count: usize) -> Result<(), ShapeError> {
        self.elements = self.elements.saturating_add(count);
        if count > self.rest.len() {
            return Err(ShapeError::Truncated { beyond: count - self.rest.len() });
        }
        if self.elements > MAX_ELEMENTS { Err(ShapeError::TooMany) } else { Ok(()) }
    }

    pub(super) fn take(&mut self, size: usize) -> Result<&'a [u8], ShapeError> {
        let Some((taken, rest)) = self.rest.split_at_checked(size) else {
            return Err(ShapeError::Truncated { beyond: size - self.rest.len() });
        };
        self.rest = rest;
        Ok(taken)
    }

    pub(super) fn length(&mut self, length: Length, nullable: bool) -> Result<Option<usize>, ShapeError> {
        let declared = match length {
            Length::Short => self.signed::<2>()?,
            Length::Int => self.signed::<4>()?,
            Length::Compact => i64::from(self.varint()?) - 1,
        };
        match usize::try_from(declared) {
            Ok(size) => Ok(Some(size)),
            Err(_) if declared == -1 && nullable => Ok(None),
            Err(_) if declared == -1 => Err(ShapeError::Null),
            Err(_) => Err(ShapeError::Length(declared)),
        }
    }

    fn signed<const N: usize>(&mut self) -> Result<i64, ShapeError> {
        let bytes = self.take(N)?;
        let first = bytes.first().map_or(0, |byte| i64::from(byte.cast_signed()));
        Ok(bytes.iter().skip(1).fold(first, |value, byte| value << 8 | i64::from(*byte)))
    }

    pub(super) fn varint(&mut self) -> Result<u32, ShapeError> {
        let mut value = 0;
        for index in 0..5 {
            let byte = u64::from(*self.take(1)?.first().unwrap_or(&0));
            value |= (byte & 0x7f) << (7 * index);
            if byte & 0x80 == 0 {
                return u32::try_from(value).map_err(|_| ShapeError::Varint);
            }
        }
        Err(ShapeError::Varint)
    }
}

/// Parses one shape in the notation of `shapes.txt`, and advances `text`.
pub(super) fn parse(text: &mut &[u8]) -> Shape {
    let array = |length, nullable, text: &mut &[u8]| Shape::Array { length, nullable, element: Box::new(parse(text)) };
    match next(text) {
        b'1' => Shape::Fixed(1),
        b'2' => Shape::Fixed(2),
        b'4' => Shape::Fixed(4),
        b'8' => Shape::Fixed(8),
        b'u' => Shape::Fixed(16),
        symbol @ (b's' | b'S') => Shape::Bytes { length: Length::Short, nullable: symbol == b'S' },
        symbol @ (b'b' | b'B') => Shape::Bytes { length: Length::Int, nullable: symbol == b'B' },
        symbol @ (b'c' | b'C' | b'y' | b'Y') => {
            Shape::Bytes { length: Length::Compact, nullable: symbol.is_ascii_uppercase() }
        }
        symbol @ (b'a' | b'A') => array(Length::Int, symbol == b'A', text),
        symbol @ (b'k' | b'K') => array(Length::Compact, symbol == b'K', text),
        b'(' => Shape::Struct(fields(text)),
        b'n' => {
            next(text);
            Shape::NullableStruct(fields(text))
        }
        b't' => Shape::Tags(Vec::new()),
        b'T' => Shape::Tags(tags(text)),
        b'+' => Shape::Newer { digit: next(text) - b'0', shape: Box::new(parse(text)) },
        b'-' => Shape::Absent,
        symbol => panic!("shapes.txt: unknown symbol {:?}", char::from(symbol)),
    }
}

fn fields(text: &mut &[u8]) -> Vec<Shape> {
    let mut fields = Vec::new();
    while text.first() != Some(&b')') {
        fields.push(parse(text));
    }
    next(text);
    fields
}

/// Parses the known tagged fields of a struct. Each tag is a single digit.
fn tags(text: &mut &[u8]) -> Vec<(u32, Shape)> {
    let mut tags = Vec::new();
    next(text);
    while text.first() != Some(&b'}') {
        let tag = u32::from(next(text) - b'0');
        tags.push((tag, parse(text)));
    }
    next(text);
    tags
}

fn next(text: &mut &[u8]) -> u8 {
    let (first, rest) = text.split_first().expect("shapes.txt: every shape is complete");
    *text = rest;
    *first
}

#[cfg(test)]
pub(super) mod tests;
