//! Tracks renamed Avro fields through all versions of a stored row.
//!
//! Schema resolution sees only the writer and the reader. It gives a renamed field its default if the alias is gone, or
//! if another field has taken the old name. The service, `lint --against` and `plan` share this check.

use std::fmt;

use serde::Deserialize;
use serde_json::Value;

use super::RowType;

/// A renamed field that would not get its stored values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostField {
    /// Its current name.
    pub field: String,
    /// Its name in the stored values.
    pub alias: String,
    /// Whether another field has that name now. Otherwise the alias is missing.
    pub is_reused: bool,
}

#[derive(Deserialize)]
struct Record {
    name: String,
    #[serde(default)]
    aliases: Vec<String>,
    fields: Vec<Field>,
}

#[derive(Deserialize)]
struct Field {
    name: String,
    #[serde(default)]
    aliases: Vec<String>,
}

impl RowType {
    /// Checks that this reader finds every field of `writer` that the version `renamer` renamed. The reader can be
    /// `renamer` itself.
    ///
    /// # Errors
    ///
    /// Returns the first field that is not found.
    pub fn follows_renames(&self, writer: &Self, renamer: &Self) -> Result<(), LostField> {
        let (readers, renamers) = (self.records(), renamer.records());
        let lost = writer.records().into_iter().find_map(|written| {
            let (reader, renamed) = (written.version_in(&readers)?, written.version_in(&renamers)?);
            let renames = renamed.fields.iter().flat_map(|new| new.aliases.iter().map(move |old| (old, &new.name)));
            renames
                .filter(|(old, new)| old != new)
                .find_map(|(old, new)| reader.lost_field(&written, (old, new), self == renamer))
        });
        lost.map_or(Ok(()), Err)
    }

    /// All Avro records of its schemas, including nested ones.
    fn records(&self) -> Vec<Record> {
        let schemas = self.schemas.iter().filter(|schema| schema.format == "AVRO");
        let schemas: Vec<Value> = schemas.filter_map(|schema| serde_json::from_str(&schema.text).ok()).collect();
        let (mut records, mut unvisited) = (Vec::new(), Vec::from_iter(&schemas));
        while let Some(value) = unvisited.pop() {
            match value {
                Value::Array(items) => unvisited.extend(items),
                Value::Object(members) => {
                    records.extend(Record::deserialize(value));
                    unvisited.extend(["type", "fields", "items", "values"].iter().filter_map(|key| members.get(*key)));
                }
                _ => {}
            }
        }
        records
    }
}

impl Record {
    /// The same record in another schema: by its name, else by its simple name or an alias.
    fn version_in<'r>(&self, records: &'r [Self]) -> Option<&'r Self> {
        let is_own = |name: &String| name.rsplit('.').next() == self.name.rsplit('.').next();
        let by_name = records.iter().find(|other| other.name == self.name);
        by_name.or_else(|| records.iter().find(|other| is_own(&other.name) || other.aliases.iter().any(is_own)))
    }

    fn field(&self, name: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.name == name)
    }

    fn lost_field(&self, written: &Self, (old, new): (&String, &String), is_renamer: bool) -> Option<LostField> {
        written.field(old)?;
        let own = self.field(new).or_else(|| self.fields.iter().find(|field| field.aliases.contains(new)))?;
        // A writer that has both names is newer than the rename, unless this version swaps the names of two fields.
        let is_later = written.field(new).is_some_and(|field| !is_renamer || field.aliases.contains(old));
        let is_reused = own.name != *old && self.field(old).is_some();
        let is_found = own.name == *old || own.aliases.contains(old);
        let is_written = written.fields.iter().any(|field| field.aliases.contains(&own.name));
        (!is_later && (is_reused || !(is_found || is_written))).then(|| LostField {
            field: own.name.clone(),
            alias: old.clone(),
            is_reused,
        })
    }
}

impl fmt::Display for LostField {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { field, alias, is_reused } = self;
        let remedy = if *is_reused {
            ", which another field has now; give that field another name"
        } else {
            "; give the field that alias again"
        };
        write!(f, "stored values have `{field}` under its earlier name `{alias}`{remedy}")
    }
}

impl std::error::Error for LostField {}

#[cfg(test)]
mod tests {
    use super::super::Definition;
    use super::*;

    /// A nested record with these fields, each of which is a name followed by its aliases.
    fn row(fields: &[&str]) -> RowType {
        let field = |field: &&str| {
            let names: Vec<&str> = field.split(' ').collect();
            serde_json::json!({ "name": names[0], "aliases": names[1..], "type": "long" })
        };
        let inner = serde_json::json!({ "type": "record", "name": "Inner", "fields": Vec::from_iter(fields.iter().map(field)) });
        let outer =
            serde_json::json!({ "type": "record", "name": "A", "fields": [{ "name": "a", "type": ["null", inner] }] });
        RowType { is_wrapped: false, schemas: vec![Definition::avro("A", &outer.to_string())] }
    }

    #[test]
    fn a_renamed_field_needs_its_alias_and_its_old_name_must_stay_unused() {
        let (first, renamed, reused) = (&["credit"][..], &["limit credit"][..], &["limit credit", "credit"][..]);
        let swapped = &["a b", "b a"][..];
        for (reader, writer, renamer, is_reused) in [
            (renamed, first, renamed, None),
            (first, first, renamed, None),
            (first, renamed, renamed, None),
            (&["other"], first, renamed, None),
            (reused, renamed, reused, None),
            (reused, reused, reused, None),
            (&["limit", "credit"], &["limit", "credit"], renamed, None),
            (&["limit"], first, renamed, Some(false)),
            (&["cap limit"], first, renamed, Some(false)),
            (reused, first, reused, Some(true)),
            (&["limit", "credit"], first, renamed, Some(true)),
            (swapped, &["a", "b"], swapped, Some(true)),
        ] {
            let lost = row(reader).follows_renames(&row(writer), &row(renamer)).err();
            assert_eq!(lost.map(|lost| lost.is_reused), is_reused, "{reader:?} {writer:?} {renamer:?}");
        }
    }
}
