//! What generated code declares about the stores of a flow: identities, fingerprints and schemas.
//!
//! The runtime cannot depend on the crates that derive these from a manifest, so this module applies their rules by hand.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::rc::Rc;

use topology_codec::internal::migration::{COMPARED_FIELD, COMPARED_TYPE, COMPARISONS, MIGRATABLE};
use topology_codec::internal::reported::{DERIVABLE, DERIVED_FROM, READS_VALUES, record};
use topology_codec::offset_metadata::hash;
use topology_codec::state_identity::{AccumulatorField, Dependency, DependencyKind, Properties, StateIdentity, digest};

use super::accumulator::stored_functions;
use super::flow::{Field, Flow, Function, Stage, Windowed};
use crate::stream::{Layout, StoreIdentity, StoreSchema};

pub(super) const GROUPS_CHANGELOG: &str = "groups-changelog";
const RETRACTIONS: &str = "retractions of groups";

/// One version of the service.
pub(super) struct Build {
    /// How many versions were deployed before it.
    pub(super) number: usize,
    pub(super) flow: Flow,
    pub(super) holders: &'static [(&'static str, &'static str)],
    identities: Vec<StoreIdentity>,
    schemas: Vec<StoreSchema>,
}

impl Build {
    pub(super) fn new(number: usize, flow: Flow) -> Rc<Self> {
        let identities = [
            Some((Stage::Totals.changelog(), totals(&flow))),
            flow.single.map(|_| (Stage::Single.changelog(), single(&flow))),
            flow.groups.map(|_| (GROUPS_CHANGELOG, groups(&flow))),
            flow.windows.as_ref().map(|own| (Stage::Windows.changelog(), windows(own))),
        ];
        let identities = identities.into_iter().flatten().map(|(changelog, identity)| {
            StoreIdentity::new(changelog, serde_json::to_string(&identity).expect("it has string keys").leak())
        });
        let holders = [
            flow.groups.map(|_| ("groups", "the rows of stage `groups`")),
            flow.single.map(|_| ("single", "the rows of stage `single`")),
            Some(("totals", "the rows of stage `totals`")),
            flow.windows.as_ref().filter(|own| own.is_final).map(|_| ("windows", "a final window (stage `windows`)")),
        ];
        Rc::new(Self {
            number,
            holders: holders.into_iter().flatten().collect::<Vec<_>>().leak(),
            identities: identities.collect(),
            schemas: vec![schema(&flow, Stage::Totals), schema(&flow, Stage::Windows)],
            flow,
        })
    }

    pub(super) fn identities(&self, changelogs: &[&str]) -> Vec<StoreIdentity> {
        self.identities.iter().filter(|one| changelogs.contains(&one.changelog)).cloned().collect()
    }

    pub(super) fn schemas(&self, stage: Stage) -> Vec<StoreSchema> {
        self.schemas.iter().filter(|one| one.changelog == stage.changelog()).cloned().collect()
    }

    pub(super) fn fingerprint(&self, stage: Stage) -> u32 {
        hash(definition(&self.flow, stage).as_bytes())
    }
}

fn definition(flow: &Flow, stage: Stage) -> String {
    let functions = flow.fields(stage).iter().map(|field| field.function.name().to_owned());
    let windows = flow.windows.iter().filter(|_| stage == Stage::Windows);
    let shape = windows.map(|own| format!("Regular {{ size: {}ms, every: {}ms }} + 0 UTC", own.size, own.every));
    functions.chain(shape).collect::<Vec<_>>().join(", ")
}

fn schema(flow: &Flow, stage: Stage) -> StoreSchema {
    let definition = definition(flow, stage);
    let fingerprint = hash(definition.as_bytes());
    StoreSchema::new(stage.changelog(), fingerprint.into(), fingerprint, Layout::Aggregation)
        .aggregation(definition.leak(), stored_functions(flow.fields(stage)))
}

fn totals(flow: &Flow) -> StateIdentity {
    let mut identity = with_fields(Stage::Totals, &flow.totals);
    let sink = dependency(DependencyKind::Deletions, "totals-out", &flow.having.map(|divisor| (divisor, rows(flow))));
    identity.dependencies.insert("sink totals".to_owned(), sink);
    let mut derivable = vec![("sink totals".to_owned(), flow.having.map_or("", |_| READS_VALUES).to_owned())];
    if flow.groups.is_some() {
        identity.dependencies.insert(RETRACTIONS.to_owned(), retractions(flow));
        derivable.push((RETRACTIONS.to_owned(), READS_VALUES.to_owned()));
    }
    record(&mut identity, DERIVABLE, derivable);
    identity
}

fn single(flow: &Flow) -> StateIdentity {
    let mut identity = aggregation(Stage::Single.name(), flow.fields(Stage::Single), |_| String::new());
    identity.dependencies.insert("sink single".to_owned(), dependency(DependencyKind::Deletions, "single-out", &()));
    record(&mut identity, DERIVABLE, vec![("sink single".to_owned(), String::new())]);
    identity
}

fn groups(flow: &Flow) -> StateIdentity {
    let mut identity = aggregation("groups", &[Field::new(0, Function::Sum)], |_| String::new());
    identity.dependencies.insert(RETRACTIONS.to_owned(), retractions(flow));
    identity.dependencies.insert("sink groups".to_owned(), dependency(DependencyKind::Deletions, "groups-out", &()));
    record(&mut identity, DERIVED_FROM, vec![("totals".to_owned(), "totals".to_owned())]);
    identity
}

fn windows(windows: &Windowed) -> StateIdentity {
    let mut identity = with_fields(Stage::Windows, &windows.fields);
    identity.properties.insert("its window".to_owned(), format!("{} every {} + 0 ", windows.size, windows.every));
    identity.properties.insert("its `emit`".to_owned(), windows.is_final.to_string());
    StateIdentity { grace: windows.grace.unsigned_abs(), ..identity }
}

fn with_fields(stage: Stage, fields: &[Field]) -> StateIdentity {
    let mut identity = aggregation(stage.name(), fields, Field::name);
    identity.properties.insert(MIGRATABLE.to_owned(), String::new());
    if let Some(comparisons) = identity.dependencies.get_mut(COMPARISONS) {
        comparisons.properties.insert(format!("{COMPARED_TYPE}long"), String::new());
    }
    identity
}

fn aggregation(stage: &str, fields: &[Field], name: fn(Field) -> String) -> StateIdentity {
    let mut identity = StateIdentity { stage: stage.to_owned(), ..StateIdentity::default() };
    let properties = [("its key type", "String"), ("its operation", "aggregate"), ("its window", "")];
    identity.properties.extend(properties.map(|(what, value)| (what.to_owned(), value.to_owned())));
    identity.fields.extend(fields.iter().map(|field| AccumulatorField {
        name: name(*field),
        aliases: Vec::new(),
        format: field.function.name().to_owned(),
        arguments: field.divisor().to_string(),
    }));
    let compared = fields.iter().filter(|field| field.function == Function::CountDistinct);
    let compared: BTreeSet<(String, i64)> = compared.map(|field| (name(*field), field.divisor())).collect();
    identity.properties.extend(compared.iter().map(|(name, _)| (format!("{COMPARED_FIELD}{name}"), String::new())));
    if !compared.is_empty() {
        identity.dependencies.insert(COMPARISONS.to_owned(), dependency(DependencyKind::Comparisons, stage, &compared));
    }
    identity
}

fn retractions(flow: &Flow) -> Dependency {
    dependency(DependencyKind::Retractions, "groups", &(flow.groups, rows(flow)))
}

/// What a stage that reads the stored rows of `totals` depends on. That includes no argument, and not their order.
fn rows(flow: &Flow) -> BTreeSet<(String, Function)> {
    flow.totals.iter().map(|field| (field.name(), field.function)).collect()
}

fn dependency(kind: DependencyKind, stage: &str, definition: &dyn Debug) -> Dependency {
    let digests = vec![digest([format!("{definition:?}")])];
    Dependency { kind, stage: stage.to_owned(), digests, steps: Vec::new(), properties: Properties::new(), names: None }
}
