//! Converts a submitted schema to its stored form, and finds an equivalent version in a subject.

use std::sync::Arc;

use schema::identity::Identity;
use schema::{Document, Strictness};

use super::documents::reference_visibility;
use super::draft::Draft;
use super::{Engine, Unparsed, resolve};
use crate::core::config::Config;
use crate::core::content::{Content, Reference};
use crate::core::error::ApiError;
use crate::core::names::{Context, Subject};
use crate::core::request::SchemaRequest;
use crate::core::state::{Entry, State, Visibility};

/// A submitted schema: its parsed document, and its content with the canonical text.
#[derive(Clone, Debug)]
pub(crate) struct Candidate {
    pub(crate) content: Arc<Content>,
    pub(crate) document: Arc<Document>,
    is_normalized: bool,
}

#[derive(Clone, Copy, Debug)]
struct BuildOptions {
    strictness: Strictness,
    normalize: bool,
}

impl Candidate {
    /// Builds the next version of a subject, with the fields that it inherits from the previous version and the
    /// configuration. An error lists the problems in the schema.
    pub(crate) fn new(
        state: &State,
        engine: &Engine,
        subject: &Subject,
        config: &Config,
        request: &SchemaRequest,
        normalize: bool,
    ) -> Result<Self, ApiError> {
        let options = BuildOptions { strictness: strictness(config), normalize };
        Self::build(state, engine, &subject.context(), Draft::next(state, subject, config, request)?, options)
    }

    /// Builds a candidate for a lookup or an import. It inherits nothing and is parsed leniently, because the schema
    /// may predate the rules for new schemas or come from another registry. Fails if the schema cannot be parsed.
    pub(crate) fn lenient(
        state: &State,
        engine: &Engine,
        subject: &Subject,
        request: &SchemaRequest,
        normalize: bool,
    ) -> Result<Self, ApiError> {
        let options = BuildOptions { strictness: Strictness::Lenient, normalize };
        Self::build(state, engine, &subject.context(), Draft::from_request(request)?, options)
    }

    fn build(
        state: &State,
        engine: &Engine,
        context: &Context,
        draft: Draft<'_>,
        options: BuildOptions,
    ) -> Result<Self, ApiError> {
        let format = draft.schema_type.format()?;
        let mut references = pin_versions(state, context, draft.references, reference_visibility(options.strictness))?;
        let unparsed = Unparsed { context, format, text: &draft.text, references: &references };
        let document = engine.parse_submitted(state, unparsed, options.strictness)?;
        let text = if options.normalize { document.normalized() } else { document.canonical() };
        if options.normalize {
            references.sort();
            references.dedup();
        }
        let content = Content::new(draft.schema_type.clone(), &text, references, draft.contract);
        Ok(Self { content: Arc::new(content), document, is_normalized: options.normalize })
    }
}

/// How strictly new schemas are validated.
fn strictness(config: &Config) -> Strictness {
    if config.validate_new_schemas == Some(false) { Strictness::Lenient } else { Strictness::Strict }
}

/// Returns the references with each version -1 replaced by the latest version.
fn pin_versions(
    state: &State,
    context: &Context,
    references: &[Reference],
    visibility: Visibility,
) -> Result<Vec<Reference>, ApiError> {
    let number = |reference: &Reference| {
        let (_, entry) = resolve(state, context, reference, visibility)?;
        let version = i32::try_from(entry.version.get()).unwrap_or(i32::MAX);
        Ok(Reference { version, ..reference.clone() })
    };
    references.iter().map(number).collect()
}

impl Engine {
    /// Finds the newest version of a subject that has the candidate's schema.
    ///
    /// Clients and registries spell the same schema differently, so if no version has the same identity hash, the
    /// versions are compared semantically.
    pub(crate) fn find<'a>(
        &self,
        state: &'a State,
        subject: &Subject,
        candidate: &Candidate,
        visibility: Visibility,
    ) -> Option<&'a Entry> {
        let wanted = &candidate.content;
        let newest_first = || state.versions(subject, visibility).rev();
        let identical = newest_first().find(|entry| *entry.content == **wanted);
        identical.or_else(|| {
            let context = &subject.context();
            newest_first().next()?;
            let equivalence = self.equivalence(state, context, candidate)?;
            let check = EquivalenceCheck { engine: self, state, context, wanted, equivalence };
            newest_first().find(|entry| check.matches(&entry.content))
        })
    }

    fn equivalence(&self, state: &State, context: &Context, candidate: &Candidate) -> Option<Identity> {
        let Candidate { content, document, is_normalized } = candidate;
        content.equivalence(|| {
            // Normalization rewrites default values, so the normalized text must be parsed again.
            if *is_normalized { self.parse_stored(state, context, content).ok() } else { Some(Arc::clone(document)) }
        })
    }
}

/// Tests whether a stored schema is equivalent to the candidate, like Confluent's `ParsedSchema.canLookup`.
struct EquivalenceCheck<'a> {
    engine: &'a Engine,
    state: &'a State,
    context: &'a Context,
    wanted: &'a Content,
    equivalence: Identity,
}

impl EquivalenceCheck<'_> {
    fn matches(&self, stored: &Content) -> bool {
        let has_same_type_and_contract =
            stored.schema_type() == self.wanted.schema_type() && same_contract(stored, self.wanted);
        has_same_type_and_contract && self.same_references(stored) && self.same_schema(stored)
    }

    /// A candidate without references matches any references: a client may send the inlined form of a schema.
    fn same_references(&self, stored: &Content) -> bool {
        let wanted = self.wanted.references();
        let pinned = || pin_versions(self.state, self.context, stored.references(), Visibility::All);
        wanted.is_empty() || pinned().is_ok_and(|references| references == wanted)
    }

    fn same_schema(&self, stored: &Content) -> bool {
        let document = || self.engine.parse_stored(self.state, self.context, stored).ok();
        stored.equivalence(document) == Some(self.equivalence)
    }
}

/// Whether both schemas have the same metadata and rules, ignoring the property `confluent:version`.
fn same_contract(one: &Content, other: &Content) -> bool {
    let metadata = |content: &Content| content.metadata().and_then(schema::contract::Metadata::without_version);
    one.rule_set() == other.rule_set() && metadata(one) == metadata(other)
}
