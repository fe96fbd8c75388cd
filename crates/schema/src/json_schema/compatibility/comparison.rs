//! Drives a comparison, and compares each pair of subschemas once, even if the schemas are recursive.
//!
//! A recursive pair is first assumed to be compatible. If that assumption proves wrong, the comparison restarts with
//! the corrected result, until every assumption holds (the greatest fixpoint). The work is bounded: a comparison that
//! exceeds a limit is reported as too complex.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::diff;
use super::finding::{Change, Findings, Outcome, Places, Wanted};
use super::model::{Key, Kind, Part, Schema};
use super::pattern::Patterns;
use super::rule::extra;
use super::value;
use crate::collect::CollectMap as _;
use crate::compatibility::{Effect, Policy};
use crate::json::Json;
use crate::json_schema::Node;

/// The step budget. Each pair of subschemas costs one step, and other work is charged at the rates below.
const MAX_STEPS: usize = 50_000;

/// The number of differences that cost one step. Each difference occupies memory until the comparison ends.
const DIFFERENCES_PER_STEP: usize = 4;

/// The number of bytes of compared text that cost one step.
const BYTES_PER_STEP: usize = 512;

/// The maximum depth of nested comparisons, counting both inline and referenced subschemas.
const MAX_DEPTH: usize = 96;

type Pair = (Key, Key);

/// JSON values, indexed by a key that is equal for equal values.
pub(super) type Values<'a> = BTreeMap<String, &'a Json>;

/// If a pair has more differences than this, its safe ones are not repeated when the pair occurs again.
const MAX_REPEATED: usize = 64;

/// A comparison that is in progress.
#[derive(Clone, Copy, Debug)]
struct Active {
    /// The value of `Comparison::instance_depth` when this comparison began.
    instance_depth: usize,
    /// Whether a nested comparison relied on the assumed result of this one.
    is_assumed: bool,
}

/// The cached result of a finished comparison.
#[derive(Debug)]
struct Finished {
    outcome: Rc<Outcome>,
    /// Whether the outcome has been reduced to its effect and its cause.
    is_summary: bool,
}

#[derive(Debug)]
pub(super) struct Comparison<'a> {
    policy: Policy,
    wanted: Wanted,
    steps: usize,
    depth: usize,
    /// The message of the limit that was exceeded, and where that happened.
    exceeded: Option<(String, Places)>,
    /// The assumed effect of each recursive pair. A pair without an entry is assumed to be safe.
    assumed: BTreeMap<Pair, Effect>,
    /// The pairs that are being compared.
    active: BTreeMap<Pair, Active>,
    /// The current depth in the instance. It grows, for example, from an object to one of its properties.
    instance_depth: usize,
    done: BTreeMap<Pair, Finished>,
    is_unstable: bool,
    schemas: BTreeMap<Key, Rc<Schema<'a>>>,
    /// A cache of the values of each `enum` and `const`.
    values: BTreeMap<Key, Rc<Values<'a>>>,
    pub(super) identical: BTreeSet<(usize, usize)>,
    pub(super) patterns: Patterns,
    /// The work spent on deciding whether schemas are disjoint.
    pub(super) overlap_steps: usize,
}

impl<'a> Comparison<'a> {
    pub(super) fn new(policy: Policy, wanted: Wanted) -> Self {
        Self {
            policy,
            wanted,
            steps: 0,
            depth: 0,
            exceeded: None,
            assumed: BTreeMap::new(),
            active: BTreeMap::new(),
            instance_depth: 0,
            done: BTreeMap::new(),
            is_unstable: false,
            schemas: BTreeMap::new(),
            values: BTreeMap::new(),
            identical: BTreeSet::new(),
            patterns: Patterns::default(),
            overlap_steps: 0,
        }
    }

    /// Every difference between two documents.
    pub(super) fn run(mut self, writer: Node<'a>, reader: Node<'a>) -> Vec<Change> {
        let (from, to) = (Part::whole(writer), Part::whole(reader));
        let mut outcome = self.compare(from, to);
        while self.is_unstable && self.exceeded.is_none() {
            self.is_unstable = false;
            self.done.clear();
            outcome = self.compare(from, to);
        }
        let mut out = self.findings();
        if writer.draft() != reader.draft() {
            let what =
                format!("the writer's schema is written in {} and the reader's in {}", writer.draft(), reader.draft());
            out.add(extra::SCHEMA_VERSION_CHANGED, "/$schema", places_of("$schema", writer, reader), what);
        }
        out.merge("", &outcome);
        if let Some((limit, places)) = self.exceeded.take() {
            let whole = Places::new(writer.place(), reader.place());
            out.add(extra::COMPARISON_TOO_COMPLEX, "", places.or(whole), limit);
        }
        out.finish().found
    }

    pub(super) fn findings(&self) -> Findings {
        Findings::new(self.policy, self.wanted)
    }

    pub(super) fn wanted(&self) -> Wanted {
        self.wanted
    }

    pub(super) fn load(&mut self, part: Part<'a>) -> Rc<Schema<'a>> {
        self.schemas.entry(part.key()).or_insert_with(|| Rc::new(part.load())).clone()
    }

    /// The values of an `enum` or `const` schema.
    pub(super) fn values(&mut self, schema: &Schema<'a>) -> Rc<Values<'a>> {
        let values = match &schema.kind {
            Kind::Enum(values) => values,
            Kind::Const(value) => std::slice::from_ref(*value),
            _ => &[],
        };
        let make = || Rc::new(values.iter().map(|json| (value::key(json), json)).collect_map());
        self.values.entry(schema.part().key()).or_insert_with(make).clone()
    }

    /// Charges steps to the budget. Returns whether the comparison may continue.
    pub(super) fn spend(&mut self, steps: usize, places: Places) -> bool {
        self.steps = self.steps.saturating_add(steps);
        if self.steps > MAX_STEPS {
            self.exceed(places, || format!("the comparison did not finish within {MAX_STEPS} steps"));
        }
        !self.is_exceeded()
    }

    /// Charges for comparing two JSON values as text.
    pub(super) fn spend_text(&mut self, writer: &Json, reader: &Json, places: Places) -> bool {
        let bytes = writer.span.range().len() + reader.span.range().len();
        self.spend(bytes / BYTES_PER_STEP, places)
    }

    /// Stops the comparison at a limit. Only the first limit is reported.
    pub(super) fn exceed(&mut self, places: Places, limit: impl FnOnce() -> String) {
        self.exceeded.get_or_insert_with(|| (limit(), places));
    }

    pub(super) fn is_exceeded(&self) -> bool {
        self.exceeded.is_some()
    }

    /// Determines whether `reader` accepts the instances that `writer` accepts.
    pub(super) fn compare(&mut self, writer: Part<'a>, reader: Part<'a>) -> Rc<Outcome> {
        if self.is_exceeded() {
            return exhausted();
        }
        if self.are_copies(writer, reader) {
            return Rc::new(Outcome::nothing(Effect::Safe));
        }
        let (writer, reader) = (writer.resolved(), reader.resolved());
        let pair = (writer.key(), reader.key());
        let places = Places::new(writer.place(), reader.place());
        if let Some(done) = self.done.get(&pair).filter(|done| !done.is_summary) {
            let done = done.outcome.clone();
            let within_budget = self.spend(1 + done.found.len(), places);
            return if within_budget { done } else { exhausted() };
        }
        if let Some(active) = self.active.get(&pair).copied() {
            return Rc::new(self.assume(pair, active, [writer, reader]));
        }
        if self.depth == MAX_DEPTH {
            self.exceed(places, || format!("schemas refer to each other through more than {MAX_DEPTH} levels"));
        }
        if !self.spend(1, places) {
            return exhausted();
        }
        self.active.insert(pair, Active { instance_depth: self.instance_depth, is_assumed: false });
        self.depth += 1;
        let outcome = diff::compare(self, writer, reader);
        self.depth -= 1;
        self.spend(outcome.found.len() / DIFFERENCES_PER_STEP, places);
        self.finish_pair(pair, outcome)
    }

    /// Like [`Self::compare`], but keeps only the cause of an incompatible pair and discards its other differences.
    pub(super) fn probe(&mut self, writer: Part<'a>, reader: Part<'a>) -> Rc<Outcome> {
        if self.is_exceeded() {
            return exhausted();
        }
        let (writer, reader) = (writer.resolved(), reader.resolved());
        let pair = (writer.key(), reader.key());
        if let Some(done) = self.done.get(&pair).filter(|done| done.is_summary) {
            let done = done.outcome.clone();
            let within_budget = self.spend(1, Places::new(writer.place(), reader.place()));
            return if within_budget { done } else { exhausted() };
        }
        let outcome = self.compare(writer, reader);
        let Some(done) = self.done.get_mut(&pair).filter(|_| !outcome.is_compatible()) else { return outcome };
        *done = Finished { outcome: Rc::new(outcome.summary()), is_summary: true };
        done.outcome.clone()
    }

    /// Like [`Self::compare`], for subschemas that apply to a child of the instance, such as a property.
    pub(super) fn compare_inside(&mut self, writer: Part<'a>, reader: Part<'a>) -> Rc<Outcome> {
        self.instance_depth += 1;
        let outcome = self.compare(writer, reader);
        self.instance_depth -= 1;
        outcome
    }

    /// The assumed outcome of a pair that recurs during its own comparison.
    fn assume(&mut self, pair: Pair, active: Active, [writer, reader]: [Part<'a>; 2]) -> Outcome {
        if active.instance_depth == self.instance_depth && !self.are_identical(writer.node, reader.node) {
            // The cycle never descends into the instance, so the schema is defined only in terms of itself.
            let mut out = self.findings();
            let what = "a reference cycle applies a schema to the same value without end";
            let help = "point one of the references to a concrete schema, or move it under a keyword such as \
                `properties` or `items`";
            let places = Places::new(writer.place(), reader.place());
            out.add_with_help(
                extra::REFERENCE_NOT_RESOLVED,
                String::new(),
                places,
                [what, help, help].map(str::to_owned),
            );
            return out.finish();
        }
        self.active.insert(pair, Active { is_assumed: true, ..active });
        Outcome::nothing(self.assumed.get(&pair).copied().unwrap_or(Effect::Safe))
    }

    fn finish_pair(&mut self, pair: Pair, outcome: Outcome) -> Rc<Outcome> {
        let was_assumed = self.active.remove(&pair).is_some_and(|active| active.is_assumed);
        let assumed = self.assumed.get(&pair).copied().unwrap_or(Effect::Safe);
        if was_assumed && outcome.effect > assumed {
            self.assumed.insert(pair, outcome.effect);
            self.is_unstable = true;
        }
        let outcome = Rc::new(outcome);
        let mut again = outcome.clone();
        if again.found.len() > MAX_REPEATED {
            Rc::make_mut(&mut again).found.retain(|found| found.effect > Effect::Safe);
        }
        self.done.insert(pair, Finished { outcome: again, is_summary: false });
        outcome
    }
}

/// The outcome of a comparison that was skipped because a limit was exceeded.
fn exhausted() -> Rc<Outcome> {
    Rc::new(Outcome::nothing(Effect::Breaking))
}

/// The locations of a keyword in both schemas.
pub(super) fn places_of(keyword: &str, writer: Node<'_>, reader: Node<'_>) -> Places {
    Places::new(super::model::keyword_place(writer, keyword), super::model::keyword_place(reader, keyword))
}
