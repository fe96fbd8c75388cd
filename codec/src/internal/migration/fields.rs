//! Matches the fields of two versions of an aggregation, and gives each of them a verb.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::derivation::changed_settings;
use super::{COMPARED_FIELD, COMPARISONS};
use crate::internal::description::is_code;
use crate::state_identity::{AccumulatorField, StateIdentity, changed};

/// What an edit does to one field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FieldChange {
    /// The name of the field; empty if the result is the whole value.
    pub name: String,
    /// What happens to its stored values.
    pub verb: Verb,
    /// Its earlier name, if it was renamed.
    pub was: Option<String>,
}

/// What happens to the stored values of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verb {
    /// Its definition is unchanged.
    Keep,
    /// It keeps its values, and another argument applies to later records.
    Continue,
    /// It is new, and starts empty.
    Add,
    /// It has another function, filter or type, so it loses its values and starts empty.
    Restart,
    /// It was removed.
    Drop,
}

type IsSame = fn(&AccumulatorField, &AccumulatorField) -> bool;

/// The verbs of the fields of `own`, followed by those of the dropped fields.
pub fn field_changes(own: &StateIdentity, recorded: &StateIdentity) -> Vec<FieldChange> {
    let kept = field_sources(own, recorded);
    let mut sources = kept.clone();
    assign(&mut sources, own, recorded, |new, old| new.name == old.name || is_alias(new, old));
    let current = own.fields.iter().zip(&sources).zip(kept).map(|((new, source), kept)| {
        let old = source.map(|position| &recorded.fields[position]);
        let verb = match old {
            None => Verb::Add,
            Some(_) if kept.is_none() => Verb::Restart,
            Some(old) if old.arguments != new.arguments => Verb::Continue,
            Some(_) => Verb::Keep,
        };
        let was = old.filter(|old| old.name != new.name).map(|old| old.name.clone());
        FieldChange { name: new.name.clone(), verb, was }
    });
    let dropped = recorded.fields.iter().enumerate().filter(|(position, _)| !sources.contains(&Some(*position)));
    current.chain(dropped.map(|(_, old)| FieldChange { name: old.name.clone(), verb: Verb::Drop, was: None })).collect()
}

/// For each field of `own`, the position of the recorded field whose values it keeps. As in
/// [`StateIdentity::order_of`], a field is identified by its name, else by an alias, else by its arguments.
pub fn field_sources(own: &StateIdentity, recorded: &StateIdentity) -> Vec<Option<usize>> {
    let rules: [IsSame; 3] = [|new, old| new.name == old.name, is_alias, |new, old| new.arguments == old.arguments];
    let mut sources = vec![None; own.fields.len()];
    for is_same in rules {
        assign(&mut sources, own, recorded, |new, old| {
            new.format == old.format && is_same(new, old) && is_comparable((own, new), (recorded, old))
        });
    }
    sources
}

/// Whether a field stores hashes or ranks.
pub fn compares(own: &StateIdentity, field: &str) -> bool {
    own.properties.contains_key(&format!("{COMPARED_FIELD}{field}"))
}

/// Whether new values may be comparable with the hashes or ranks of a field. All such fields share one dependency, so
/// an edit of the code is attributed only to a single one.
fn is_comparable(
    (own, new): (&StateIdentity, &AccumulatorField),
    (recorded, old): (&StateIdentity, &AccumulatorField),
) -> bool {
    let both = own.dependencies.get(COMPARISONS).zip(recorded.dependencies.get(COMPARISONS));
    let Some((now, before)) = both.filter(|_| compares(own, &new.name)) else { return true };
    if !now.digests.iter().any(|digest| before.digests.contains(digest)) {
        return new.arguments == old.arguments;
    }
    // Neither a schema, whose edit may be an accident, nor a setting, which a deployment can override, restarts it.
    !changed(&now.properties, &before.properties).is_some_and(is_code)
        || own.fields.iter().filter(|field| compares(own, &field.name)).count() > 1
        || !changed_settings(own, recorded).is_empty()
}

/// Gives each field without a source the first unused recorded field that matches it.
fn assign(
    sources: &mut [Option<usize>],
    own: &StateIdentity,
    recorded: &StateIdentity,
    is_same: impl Fn(&AccumulatorField, &AccumulatorField) -> bool,
) {
    for (position, new) in own.fields.iter().enumerate() {
        let mut unused = (0..recorded.fields.len()).filter(|old| !sources.contains(&Some(*old)));
        sources[position] = sources[position].or_else(|| unused.find(|old| is_same(new, &recorded.fields[*old])));
    }
}

fn is_alias(new: &AccumulatorField, old: &AccumulatorField) -> bool {
    new.aliases.contains(&old.name) || old.aliases.contains(&new.name)
}

impl fmt::Display for Verb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Keep => "keep",
            Self::Continue => "from now (continues)",
            Self::Add | Self::Restart => "from now (starts empty)",
            Self::Drop => "drop",
        })
    }
}
