//! The parts of rustc's JSON diagnostic format that this crate reads.

use std::ops::Range;

use serde::Deserialize;

/// One line of cargo's output.
#[derive(Debug, Deserialize)]
pub(super) struct Envelope {
    pub(super) message: Message,
}

/// A diagnostic of rustc, or one of its children.
#[derive(Debug, Deserialize)]
pub(super) struct Message {
    #[serde(rename = "message")]
    pub(super) text: String,
    pub(super) code: Option<Code>,
    pub(super) level: String,
    pub(super) spans: Vec<RustcSpan>,
    pub(super) children: Vec<Message>,
    pub(super) rendered: Option<String>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Code {
    pub(super) code: String,
}

#[derive(Debug, Deserialize)]
pub(super) struct RustcSpan {
    file_name: String,
    byte_start: usize,
    byte_end: usize,
    pub(super) is_primary: bool,
    pub(super) label: Option<String>,
    suggested_replacement: Option<String>,
    expansion: Option<Box<Expansion>>,
}

/// The macro invocation that a span was expanded from.
#[derive(Debug, Deserialize)]
struct Expansion {
    span: RustcSpan,
}

impl Message {
    /// Whether this is a summary such as `aborting due to 2 previous errors`.
    pub(super) fn is_summary(&self) -> bool {
        self.spans.is_empty() && (self.level == "failure-note" || self.text.starts_with("aborting due to"))
    }

    /// The byte ranges with rustc's suggested replacements.
    pub(super) fn replacements(&self) -> Vec<(Range<usize>, &str)> {
        let spans = self.spans.iter();
        spans.filter_map(|span| Some((span.range(), span.suggested_replacement.as_deref()?))).collect()
    }
}

impl RustcSpan {
    /// The span in the source: for expanded code, the outermost macro invocation.
    pub(super) fn source_span(&self) -> &Self {
        let mut source_span = self;
        while let Some(expansion) = &source_span.expansion {
            source_span = &expansion.span;
        }
        source_span
    }

    /// The `/`-separated path of the file, relative to the project.
    pub(super) fn path(&self) -> String {
        self.file_name.replace('\\', "/")
    }

    pub(super) fn range(&self) -> Range<usize> {
        self.byte_start..self.byte_end
    }
}
