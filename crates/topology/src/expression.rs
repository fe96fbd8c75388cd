//! A Rust expression written in the manifest.
//!
//! The expression is parsed here, so that a syntax error is reported at its location in the YAML. It is compiled in the
//! generated crate, and [`Expression::locate`] maps compiler errors back to the manifest.

mod depth;
mod items;
pub(crate) mod paths;
mod used;
mod variable;

use std::ops::Range;

use crate::source::Location;
use crate::verbatim::Verbatim;
pub(crate) use items::{parse_items, words};
pub use used::Used;
pub(crate) use variable::state_variable;

/// A Rust expression and where it was written.
#[derive(Clone, Debug, PartialEq)]
pub struct Expression {
    /// The Rust source: the YAML scalar with its escapes and folds resolved.
    pub text: String,
    /// The whole scalar in the manifest, with its quotes.
    pub location: Location,
    /// The positions of the characters of `text` in the file. If they cannot be determined (escapes such as `\x20`),
    /// findings point at the whole scalar.
    pub verbatim: Option<Verbatim>,
}

impl Expression {
    /// Parses the expression. Fails if it is not valid Rust or is nested too deeply.
    pub fn parse(&self) -> syn::Result<syn::Expr> {
        match self.excess() {
            Some(excess) => Err(syn::Error::new(proc_macro2::Span::call_site(), excess)),
            None => syn::parse_str(&self.text),
        }
    }

    /// The text of the expression without whitespace, for comparisons that ignore formatting.
    pub fn words(&self) -> String {
        self.text.split_whitespace().collect()
    }

    /// The subexpression in a byte range of `text`.
    pub(crate) fn part(&self, range: Range<usize>) -> Self {
        Self {
            text: self.text.get(range.clone()).unwrap_or_default().to_owned(),
            location: self.locate(range.clone()),
            verbatim: self.verbatim.as_ref().map(|verbatim| verbatim.part(range)),
        }
    }

    /// Maps a byte range of `text` to its location in the manifest.
    pub fn locate(&self, range: Range<usize>) -> Location {
        let Some(verbatim) = &self.verbatim else {
            return self.location;
        };
        Location { file: self.location.file, span: verbatim.span(range) }
    }
}
