//! Compares two versions of a schema in both directions.

use std::collections::BTreeMap;

use schema::Document;
use schema::compatibility::{Difference, Direction, Effect, Level, Older, Policy, check, differences};
use serde::{Serialize, Serializer};

use crate::FORMAT_VERSION;
use crate::failure::Failure;

/// The differences between two schemas, and the compatibility levels that the new one satisfies.
#[derive(Debug, Serialize)]
pub struct SchemaDiff {
    format_version: u32,
    /// The differences, in the order in which they were found.
    pub differences: Vec<SchemaChange>,
    /// `BACKWARD`, `FORWARD` and `FULL`, each with whether it holds.
    #[serde(serialize_with = "by_level")]
    pub levels: [(Level, bool); 3],
}

/// One difference between two schemas.
#[derive(Debug, Serialize)]
pub struct SchemaChange {
    /// The compatibility rule that found it.
    pub rule: &'static str,
    /// Its path in the schema.
    pub path: String,
    /// Its description.
    pub what: String,
    /// The effect on new readers of old data: `safe`, `risky` or `breaks`. `None` if the change does not affect them.
    pub backward: Option<&'static str>,
    /// The effect on old readers of new data.
    pub forward: Option<&'static str>,
}

impl SchemaDiff {
    /// Compares two schemas of the same format.
    pub fn between(old: &Document, new: &Document, policy: Policy) -> Result<Self, Failure> {
        let formats_differ = || {
            Failure::findings(format!("one schema is {} and the other {}", old.format(), new.format()))
                .help("only schemas of the same format can be compared")
        };
        let (mut changes, mut indexes) = (Vec::new(), BTreeMap::new());
        for direction in [Direction::Backward, Direction::Forward] {
            let found = differences(new, old, direction, policy).ok_or_else(formats_differ)?;
            for Difference { rule, effect, path, what, .. } in found {
                let index = *indexes.entry((rule.name, path.clone(), what.clone())).or_insert_with(|| {
                    changes.push(SchemaChange { rule: rule.name, path, what, backward: None, forward: None });
                    changes.len() - 1
                });
                match direction {
                    Direction::Backward => changes[index].backward = Some(effect_name(effect)),
                    Direction::Forward => changes[index].forward = Some(effect_name(effect)),
                }
            }
        }
        let holds = |level| check(new, &[Older { version: 0, document: old }], level, policy).is_compatible();
        let levels = [Level::Backward, Level::Forward, Level::Full].map(|level| (level, holds(level)));
        Ok(Self { format_version: FORMAT_VERSION, differences: changes, levels })
    }
}

fn effect_name(effect: Effect) -> &'static str {
    match effect {
        Effect::Safe => "safe",
        Effect::Risky => "risky",
        Effect::Breaking => "breaks",
    }
}

fn by_level<S: Serializer>(levels: &[(Level, bool)], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(levels.iter().map(|(level, holds)| (level.as_str(), holds)))
}
