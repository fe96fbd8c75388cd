//! Maps the descriptor paths of a file's elements to their spans.

use prost_types::FileDescriptorProto;

use crate::span::Span;

/// The spans of one file, sorted by path.
#[derive(Clone, Debug, Default)]
pub(super) struct Spans {
    spans: Vec<(Box<[i32]>, Span)>,
}

impl Spans {
    /// Converts the source locations of a parsed file. `text` is the source that it was parsed from.
    pub(super) fn new(file: &FileDescriptorProto, text: &str) -> Self {
        let mut starts = vec![0];
        starts.extend(text.match_indices('\n').map(|(newline, _)| newline + 1));
        let offset = |line: i32, column: i32| -> Option<usize> {
            let start = starts.get(usize::try_from(line).ok()?)?;
            Some((start + usize::try_from(column).ok()?).min(text.len()))
        };
        let mut spans: Vec<_> = file
            .source_code_info
            .iter()
            .flat_map(|info| &info.location)
            .filter_map(|location| {
                let (start, end) = match *location.span {
                    [line, start, end] => (offset(line, start)?, offset(line, end)?),
                    [line, start, last, end] => (offset(line, start)?, offset(last, end)?),
                    _ => return None,
                };
                Some((location.path.clone().into(), Span::from(start..end)))
            })
            .collect();
        spans.sort();
        Self { spans }
    }

    /// The span of exactly this path.
    pub(super) fn exact(&self, path: &[i32]) -> Option<Span> {
        let found = self.spans.partition_point(|(known, _)| **known < *path);
        self.spans.get(found).filter(|(known, _)| **known == *path).map(|(_, span)| *span)
    }

    /// The span of this path, or of the nearest enclosing element that has one.
    pub(super) fn enclosing(&self, mut path: &[i32]) -> Option<Span> {
        loop {
            if let Some(span) = self.exact(path) {
                return Some(span);
            }
            (_, path) = path.split_last()?;
        }
    }

    /// The span at this index, in path order.
    pub(super) fn nth(&self, position: usize) -> Option<Span> {
        self.spans.get(position).map(|(_, span)| *span)
    }

    pub(super) fn len(&self) -> usize {
        self.spans.len()
    }

    /// The paths, in order.
    pub(super) fn paths(&self) -> impl Iterator<Item = &[i32]> {
        self.spans.iter().map(|(path, _)| &**path)
    }
}
