//! Reads a stage that has `sql`, and replaces it with the stages of its query.
//!
//! A query needs the types of its inputs, so it has a placeholder until [`inference`](super::super::inference) has lowered
//! it. Its stages are then read from a tree of their own, like those of the manifest.

use serde_json::{Map, Value, json};

use super::super::contract::{Project, file};
use super::super::fields::{Field, Fields, Subject};
use super::super::outputs::OpenQuery;
use super::super::time;
use super::Scope;
use super::output::{Output, Owner};
use super::stage::{self, Draft};
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::findings::Findings;
use crate::internal::ir::{Emit, Mapping, Operation, Query};
use crate::source::Location;
use crate::sql::{self, Options};
use crate::syntax::{Entries, Kind, Tree};

/// The stages that stand for a query in this pass.
pub(super) struct Expansion {
    tree: Tree<'static>,
    /// `None` while the tree has only the inputs of a placeholder.
    pub(super) lowered: Option<Query>,
}

/// The text of a query, and where it is.
struct Text {
    inline: Expression,
    /// The contents of the file that the manifest names instead.
    file: Option<(crate::source::FileId, String)>,
}

/// Reads the query of a stage. `stages` are the names of all stages of its flow.
pub(super) fn expand<'t>(
    (entry, fields): (&Field<'t>, &Fields<'t>),
    stages: &[&str],
    (scope, owner, project): (&Scope<'_, 't>, Owner<'_>, &mut Project<'_>),
    findings: &mut Findings,
) -> Option<Expansion> {
    let (name, field) = (entry.key.text(), fields.get("sql")?);
    let (text, options) = (Text::read(&field, project, findings)?, options(name, fields, findings));
    let (key, mut queries) = ((owner.name.to_owned(), name.to_owned()), scope.outputs.queries.borrow_mut());
    if !queries.contains_key(&key) {
        let syntax = sql::Query::parse(text.sql()).map_err(|it| findings.push(text.finding(&it, it.range()))).ok()?;
        queries.insert(key.clone(), OpenQuery { syntax, options, lowered: None });
    }
    let OpenQuery { syntax, lowered, .. } = &queries[&key];
    let mut report = |error: &sql::Error| findings.push(text.finding(error, syntax.balanced(error.at)));
    let place = |at| if text.file.is_some() { text.inline.location } else { text.inline.locate(syntax.balanced(at)) };
    let Some(lowered) = lowered else {
        let topics: Vec<&str> = scope.topics.iter().map(|topic| topic.name.as_str()).collect();
        let inputs = syntax.inputs(stages, &topics).map_err(|error| report(&error)).ok()?;
        let inputs = inputs.into_iter().map(|(stage, at)| (stage.to_owned(), json!(stage), place(at).span));
        return Some(Expansion { tree: Tree::of_entries(field.location().file, inputs), lowered: None });
    };
    let stages = &lowered.as_ref().map_err(report).ok()?.stages;
    let mut written: Vec<(String, Map<String, Value>)> =
        stages.iter().map(|it| (it.name.clone(), it.keys.clone())).collect();
    if let Some((into, (_, last))) =
        fields.get("into").zip(written.last_mut().filter(|(_, last)| last.contains_key("map")))
    {
        last.insert("into".to_owned(), into.value.text().into());
    }
    let entries =
        written.iter().zip(stages).map(|((name, keys), it)| (name.clone(), keys.clone().into(), place(it.at).span));
    let tree = Tree::of_entries(field.location().file, entries);
    let file = text.file.as_ref().map(|(file, _)| *file);
    let query = Query { stage: name.to_owned(), location: text.inline.location, file, stages: written };
    Some(Expansion { tree, lowered: Some(query) })
}

fn options(stage: &str, fields: &Fields<'_>, findings: &mut Findings) -> Options {
    let was = fields.get("was").and_then(|field| field.name::<crate::name::StageName>("stage", findings));
    Options {
        stage: stage.to_owned(),
        was: was.map(|was| was.value.to_string()),
        grace: fields.get("grace").and_then(|field| time::duration(&field, findings)),
        is_final: fields.get("emit").and_then(|field| field.word(findings)).is_some_and(|it| Emit::Final == it.value),
        ttl: fields.get("ttl").and_then(|field| time::duration(&field, findings)),
    }
}

impl Expansion {
    /// The stages, each with the entry that declares it.
    pub(super) fn drafts<'t>(
        &'t self,
        (entry, fields): (&Field<'t>, &Fields<'t>),
        (scope, owner): (&Scope<'_, 't>, Owner<'_>),
        findings: &mut Findings,
    ) -> Vec<(Field<'t>, Option<Draft<'t>>)> {
        let subject = Subject { noun: "stage", name: Some(entry.key.text()) };
        let entries =
            self.tree.documents().filter_map(|root| if let Kind::Mapping(it) = root.kind() { Some(it) } else { None });
        let entries = entries.flat_map(Entries::iter).map(|(key, value)| Field { subject, key, value });
        if self.lowered.is_none() {
            let output = Output::new(scope, owner, entry.key.text());
            return vec![(*entry, placeholder((entry, fields), entries.collect(), &output, findings))];
        }
        let draft = |own: Field<'t>| {
            // The last stage is the one that the manifest declares.
            let own = if own.key.text() == entry.key.text() { Field { key: entry.key, ..own } } else { own };
            let output = Output::new(scope, owner, own.key.text());
            (own, stage::checked(&own, findings).and_then(|checked| stage::draft(&own, checked, &output, findings)))
        };
        entries.map(draft).collect()
    }
}

/// A stage with the inputs of a query, whose types are open.
fn placeholder<'t>(
    (entry, fields): (&Field<'t>, &Fields<'t>),
    inputs: Vec<Field<'t>>,
    output: &Output<'_, 't>,
    findings: &mut Findings,
) -> Option<Draft<'t>> {
    let declared = entry.key.location();
    let mapping = Mapping::Expression(Expression { text: "event".to_owned(), location: declared, verbatim: None });
    Some(Draft {
        name: entry.key.text().parse().ok()?,
        declared,
        was: None,
        inputs,
        operation: Operation::Map { mapping, into: output.payload(fields, findings)? },
        time: None,
        ttl: None,
        headers: Vec::new(),
        grace: None,
        result: None,
        // Only an error upstream leaves a placeholder for the last pass.
        is_untyped: output.scope.outputs.plan.is_some(),
    })
}

impl Text {
    fn read(field: &Field<'_>, project: &mut Project<'_>, findings: &mut Findings) -> Option<Self> {
        let named = field.text("a query, or the path of a `.sql` file", findings)?;
        let verbatim = if let Kind::Scalar(scalar) = field.value.kind() { scalar.verbatim.clone() } else { None };
        let inline = Expression { text: named.value.to_owned(), location: named.location, verbatim };
        let is_path = named
            .value
            .to_lowercase()
            .rsplit_once('.')
            .is_some_and(|(stem, extension)| extension == "sql" && !stem.contains("from "));
        if !is_path {
            return Some(Self { inline, file: None });
        }
        let path = file::path(&named, field, project, findings)?;
        let file = file::read_named(project, &path, field, findings)?;
        // Spaces in place of a byte order mark keep the positions of the rest.
        let text = &project.sources.get(file).text;
        let text = text.strip_prefix('\u{feff}').map_or_else(|| text.clone(), |rest| format!("   {rest}"));
        Some(Self { inline, file: Some((file, text)) })
    }

    fn sql(&self) -> &str {
        self.file.as_ref().map_or(&self.inline.text, |(_, text)| text)
    }

    fn finding(&self, error: &sql::Error, range: std::ops::Range<usize>) -> Diagnostic {
        match self.file {
            Some((file, _)) => error
                .finding(Location { file, span: range.into() })
                .label(self.inline.location, "the file is named here"),
            None => error.finding(self.inline.locate(range)),
        }
    }
}
