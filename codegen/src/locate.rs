//! Maps compiler errors back to the manifest.
//!
//! Each manifest expression is compiled as the tail of its own function. When rustc rejects it, the span points into
//! that function. This module translates the span to the YAML, so that users never read generated code to fix their
//! own.
//!
//! * `rustc`: the compiler's JSON messages.
//! * `advice`: help texts for them.
//! * `align`: maps generated tokens to manifest tokens.

mod align;
mod rustc;
mod unresolved;
mod advice;

use std::ops::Range;

use serde::Deserialize;
use serde_json::Value;
use syn::spanned::Spanned as _;
use topology::diagnostic::{Diagnostic, Severity};
use topology::internal::ir::Topology;
use topology::source::Location;

use crate::internal::services::expressions::{self, Site};
use crate::internal::services::names::{Names, StageNames};
use rustc::{Envelope, Message, RustcSpan};
pub use unresolved::unresolved_dependency;

/// The code of diagnostics that come from rustc.
pub const CODE: &str = "expression::rejected";

/// The compiler's messages, split by whether they concern the manifest.
#[derive(Clone, Debug, Default)]
pub struct Located {
    /// Diagnostics for manifest expressions, with spans in the manifest.
    pub diagnostics: Vec<Diagnostic>,
    /// Everything else, as rustc rendered it.
    pub others: Vec<String>,
}

/// Classifies the messages of `cargo build --message-format=json`. `read` returns the contents of a project file.
pub fn compiler_diagnostics(topology: &Topology, messages: &[Value], read: &dyn Fn(&str) -> Option<String>) -> Located {
    let topology = topology.with_environment(None);
    let names = Names::new(&topology);
    let mut located = Located::default();
    for message in messages.iter().filter_map(|value| Envelope::deserialize(value).ok()) {
        let message = message.message;
        if message.is_summary() {
            continue;
        }
        match ExpressionMessage::of(&names, &message, read) {
            Some(found) => {
                let diagnostic = found.diagnostic(&names, &message);
                if !located.diagnostics.contains(&diagnostic) {
                    located.diagnostics.push(diagnostic);
                }
            }
            None => located.others.extend(message.rendered),
        }
    }
    located
}

/// The manifest location of a byte range in a generated file: the exact tokens if they can be found, otherwise the
/// whole expression. `None` outside the functions of expressions.
pub fn locate(topology: &Topology, path: &str, generated: &str, range: Range<usize>) -> Option<Location> {
    let topology = topology.with_environment(None);
    let names = Names::new(&topology);
    let text = generated.to_owned();
    let function = Function::at(&names, path, text, range.start)?;
    Some(function.tokens(range).unwrap_or(function.site.expression.location))
}

/// The function of an expression in a generated file.
struct Function<'a> {
    site: Site<'a>,
    text: String,
    /// The byte range of the expression.
    body: Range<usize>,
}

impl<'a> Function<'a> {
    fn at(names: &Names<'a>, path: &str, text: String, offset: usize) -> Option<Self> {
        let processor = expressions::processor_at(names.topology, path)?;
        let file = syn::parse_file(&text).ok()?;
        let function = file.items.iter().find_map(|item| match item {
            syn::Item::Fn(function) if function.span().byte_range().contains(&offset) => Some(function),
            _ => None,
        })?;
        let body = expressions::body(function)?;
        let sites = expressions::sites(names, processor, &StageNames::new(processor));
        let site = sites.into_iter().find(|site| site.function == function.sig.ident)?;
        let body = body.span().byte_range();
        Some(Self { site, text, body })
    }

    /// The location of the manifest tokens that these bytes came from.
    fn tokens(&self, range: Range<usize>) -> Option<Location> {
        if range.start < self.body.start || range.end > self.body.end {
            return None;
        }
        let body = self.text.get(self.body.clone())?;
        let relative = range.start - self.body.start..range.end - self.body.start;
        let range = align::align(&self.site.expression.text, body, relative)?;
        Some(self.site.expression.locate(range))
    }
}

/// A compiler message about a manifest expression.
struct ExpressionMessage<'a, 'm> {
    function: Function<'a>,
    primary: &'m RustcSpan,
}

impl<'a, 'm> ExpressionMessage<'a, 'm> {
    fn of(names: &Names<'a>, message: &'m Message, read: &dyn Fn(&str) -> Option<String>) -> Option<Self> {
        let primary = message.spans.iter().find(|span| span.is_primary)?.source_span();
        let path = primary.path();
        expressions::processor_at(names.topology, &path)?;
        let function = Function::at(names, &path, read(&path)?, primary.range().start)?;
        Some(Self { function, primary })
    }

    fn diagnostic(&self, names: &Names<'_>, message: &Message) -> Diagnostic {
        let (location, label) = self.location_and_label(message);
        let severity = if message.level == "error" { Severity::Error } else { Severity::Warning };
        let stripper = advice::PathStripper::new(names);
        Diagnostic {
            code: CODE,
            severity,
            message: stripper.strip(&message.text),
            labels: Vec::new(),
            note: Some(self.note(&stripper, message)),
            help: advice::help(names, &self.function, self.primary, message),
            fix: None,
        }
        .label(location, stripper.strip(&label))
    }

    /// The exact location and its label. If rustc's primary span is the generated signature, a secondary span inside
    /// the expression is preferred.
    fn location_and_label(&self, message: &Message) -> (Location, String) {
        let labelled = |span: &RustcSpan| span.label.clone().filter(|label| !label.is_empty());
        let first = message.spans.iter().find(|span| span.is_primary).and_then(labelled);
        let first = first.unwrap_or_else(|| "the compiler rejects this".to_owned());
        if let Some(location) = self.function.tokens(self.primary.range()) {
            return (location, first);
        }
        let mut others = message.spans.iter().filter(|span| !span.is_primary && span.path() == self.primary.path());
        let better = others.find_map(|span| Some((self.function.tokens(span.range())?, labelled(span)?)));
        better.unwrap_or((self.function.site.expression.location, first))
    }

    fn note(&self, stripper: &advice::PathStripper, message: &Message) -> String {
        let mut notes = vec![format!("This is {}.", self.function.site.title)];
        let children = message.children.iter().filter(|child| child.level == "note" && child.spans.is_empty());
        notes.extend(children.map(|child| stripper.sentence(&child.text)));
        if let Some(code) = &message.code {
            notes.push(format!("For more information, run `rustc --explain {}`.", code.code));
        }
        notes.join("\n")
    }
}
