//! Renders diagnostics as source excerpts with labels, a note and help.

use std::fmt;

use miette::{GraphicalReportHandler, GraphicalTheme, LabeledSpan, NamedSource, SourceCode};
use topology::internal::by_cause;
use topology::source::{FileId, Sources};
use topology::{Diagnostic, Severity};

use super::clip::Clipped;

/// The maximum number of causes to print.
const MAX_SHOWN: usize = 100;

/// How many further places of one cause are listed: for an error, and for any other finding.
const MAX_PLACES: (usize, usize) = (10, 3);

/// A label that spans more lines marks only its first line.
const MAX_LABEL_LINES: usize = 6;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Style {
    pub(crate) color: bool,
    pub(crate) width: usize,
    /// Whether every finding is shown in full.
    pub(crate) is_verbose: bool,
}

/// Renders one entry for each cause. Errors come last, where they stay visible in a terminal.
pub(crate) fn render(sources: &Sources, diagnostics: &[Diagnostic], style: Style) -> String {
    let mut causes: Vec<Vec<&Diagnostic>> = if style.is_verbose {
        diagnostics.iter().map(|finding| vec![finding]).collect()
    } else {
        by_cause(diagnostics)
    };
    causes.sort_by_key(|cause| cause[0].severity != Severity::Error);
    let omitted = if style.is_verbose { Vec::new() } else { causes.split_off(causes.len().min(MAX_SHOWN)) };
    causes.sort_by_key(|cause| cause[0].severity == Severity::Error);
    let mut text = String::new();
    for cause in causes {
        text += &render_one(sources, cause[0], style);
        text += &other_places(sources, &cause[1..]);
        text.push('\n');
    }
    if !omitted.is_empty() {
        let count: usize = omitted.iter().map(Vec::len).sum();
        text += &format!("... and {count} more; `--verbose` shows all of them\n\n");
    }
    text
}

/// Counts the other findings of a cause, and lists the first ones.
fn other_places(sources: &Sources, others: &[&Diagnostic]) -> String {
    let Some(first) = others.first() else { return String::new() };
    let limit = if first.severity == Severity::Error { MAX_PLACES.0 } else { MAX_PLACES.1 };
    let mut text = format!("  {} more like it; `--verbose` shows each in full:\n", others.len());
    for other in others.iter().take(limit) {
        let place = other.labels.first().map(|label| {
            format!("{}:{}: ", sources.get(label.location.file).name, sources.line_column(label.location).line)
        });
        text += &format!("    {}{}\n", place.unwrap_or_default(), other.message);
    }
    if others.len() > limit {
        text += "    ...\n";
    }
    text
}

fn render_one(sources: &Sources, diagnostic: &Diagnostic, style: Style) -> String {
    let theme = if style.color { GraphicalTheme::unicode() } else { GraphicalTheme::unicode_nocolor() };
    let mut handler = GraphicalReportHandler::new_themed(theme).with_width(style.width).with_links(false);
    handler = handler.with_primary_span_start();
    let (reports, mut text) = (Report::all(sources, diagnostic, style), String::new());
    for (index, report) in reports.iter().enumerate() {
        if let Some(note) = diagnostic.note.as_ref().filter(|_| index + 1 == reports.len()) {
            handler = handler.with_footer(format!("  why: {note}"));
        }
        let mut part = String::new();
        // Writing to a `String` cannot fail, and miette fails only for spans outside the text, which `Excerpt` clamps.
        // If it fails anyway, the finding must still be readable.
        if handler.render_report(&mut part, report).is_err() {
            return format!("{}: {}\n", diagnostic.code, diagnostic.message);
        }
        let rest = part.split_once(CONTINUED).filter(|_| index > 0).and_then(|(_, rest)| rest.split_once('\n'));
        text += rest.map_or(part.as_str(), |(_, excerpt)| excerpt);
    }
    text
}

/// The message of a report that continues a finding in another file. It is removed, so the excerpts read as one.
const CONTINUED: &str = "continued";

/// The part of a finding that is in one file, as a miette diagnostic.
#[derive(Debug)]
struct Report {
    code: &'static str,
    severity: Severity,
    message: String,
    help: Option<String>,
    excerpt: Option<Excerpt>,
}

#[derive(Debug)]
struct Excerpt {
    source: NamedSource<String>,
    labels: Vec<LabeledSpan>,
}

impl Report {
    /// A report for each file of a finding. The first has the message, and the last has the help.
    fn all(sources: &Sources, diagnostic: &Diagnostic, style: Style) -> Vec<Self> {
        let mut files: Vec<FileId> = Vec::new();
        for label in &diagnostic.labels {
            if !files.contains(&label.location.file) {
                files.push(label.location.file);
            }
        }
        let last = files.len().saturating_sub(1);
        let report = |index: usize| Self {
            code: if index == 0 { diagnostic.code } else { "" },
            severity: diagnostic.severity,
            message: if index == 0 { diagnostic.message.clone() } else { CONTINUED.to_owned() },
            help: diagnostic.help.clone().filter(|_| index == last),
            excerpt: files.get(index).map(|file| Excerpt::new(sources, diagnostic, *file, style)),
        };
        (0..=last).map(report).collect()
    }
}

impl Excerpt {
    fn new(sources: &Sources, diagnostic: &Diagnostic, file: FileId, style: Style) -> Self {
        let source = sources.get(file);
        let of_file: Vec<_> = diagnostic.labels.iter().filter(|label| label.location.file == file).collect();
        let starts: Vec<usize> = of_file.iter().map(|label| label.location.span.start as usize).collect();
        let clipped = Clipped::new(&source.text, &starts);
        let labels = of_file.into_iter().enumerate().map(|(position, label)| {
            let span = label.location.span;
            let start = clipped.locate(span.start as usize);
            let mut end = clipped.locate(span.end as usize).max(start);
            let marked = clipped.text.get(start..end).unwrap_or_default();
            if !style.is_verbose && marked.lines().nth(MAX_LABEL_LINES).is_some() {
                end = start + marked.lines().next().map_or(0, str::len);
            }
            let text = if clipped.is_cut(span.start as usize) {
                let column = sources.line_column(label.location).column;
                format!("{} (column {column} of the whole line)", label.text)
            } else {
                label.text.clone()
            };
            // The header shows the location of the first label.
            let new = if position == 0 { LabeledSpan::new_primary_with_span } else { LabeledSpan::new_with_span };
            new(Some(text), (start, end - start))
        });
        let labels = labels.collect();
        Self { labels, source: NamedSource::new(&source.name, clipped.text) }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Report {}

impl miette::Diagnostic for Report {
    fn code<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        (!self.code.is_empty()).then(|| Box::new(self.code) as Box<dyn fmt::Display>)
    }

    fn severity(&self) -> Option<miette::Severity> {
        Some(match self.severity {
            Severity::Error => miette::Severity::Error,
            Severity::Warning => miette::Severity::Warning,
            Severity::Advice => miette::Severity::Advice,
        })
    }

    fn help<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        self.help.as_ref().map(|help| Box::new(help) as Box<dyn fmt::Display>)
    }

    fn source_code(&self) -> Option<&dyn SourceCode> {
        self.excerpt.as_ref().map(|excerpt| &excerpt.source as &dyn SourceCode)
    }

    fn labels(&self) -> Option<Box<dyn Iterator<Item = LabeledSpan> + '_>> {
        self.excerpt.as_ref().map(|excerpt| Box::new(excerpt.labels.iter().cloned()) as Box<dyn Iterator<Item = _>>)
    }
}
