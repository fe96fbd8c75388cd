//! Compares two versions of a schema in both directions.

use std::collections::BTreeMap;

use schema::Document;
use schema::compatibility::{Difference, Direction, Effect, Level, Older, Policy, check, differences};
use serde_json::{Value, json};

use crate::failure::Failure;

/// The differences between two schemas, and the compatibility levels that the new one satisfies.
#[derive(Debug)]
pub struct SchemaDiff {
    /// The differences, in the order in which they were found.
    pub changes: Vec<SchemaChange>,
    /// `BACKWARD`, `FORWARD` and `FULL`, each with whether it holds.
    pub levels: [(Level, bool); 3],
}

/// One difference between two schemas.
#[derive(Debug)]
pub struct SchemaChange {
    /// The compatibility rule that found it.
    pub rule: &'static str,
    /// Its path in the schema.
    pub path: String,
    /// Its description.
    pub what: String,
    effects: BTreeMap<Direction, Effect>,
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
                    changes.push(SchemaChange { rule: rule.name, path, what, effects: BTreeMap::new() });
                    changes.len() - 1
                });
                changes[index].effects.insert(direction, effect);
            }
        }
        let holds = |level| check(new, &[Older { version: 0, document: old }], level, policy).is_compatible();
        Ok(Self { changes, levels: [Level::Backward, Level::Forward, Level::Full].map(|level| (level, holds(level))) })
    }

    /// The document that `topology schema diff --format json` prints.
    pub fn to_json(&self) -> Value {
        let change = |change: &SchemaChange| {
            json!({
                "rule": change.rule,
                "path": change.path,
                "what": change.what,
                "backward": change.effect(Direction::Backward),
                "forward": change.effect(Direction::Forward),
            })
        };
        let changes: Value = self.changes.iter().map(change).collect();
        let levels: Value = self.levels.iter().map(|(level, holds)| (level.as_str(), *holds)).collect();
        json!({ "format_version": 1, "differences": changes, "levels": levels })
    }
}

impl SchemaChange {
    /// The effect on readers: `safe`, `risky` or `breaks`. `None` if only the other direction sees the change.
    pub fn effect(&self, direction: Direction) -> Option<&'static str> {
        Some(match self.effects.get(&direction)? {
            Effect::Safe => "safe",
            Effect::Risky => "risky",
            Effect::Breaking => "breaks",
        })
    }
}
