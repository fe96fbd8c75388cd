//! Lists the fields of an Avro schema.

use monitoring::SchemaFields;
use schema::avro::{Document, Field, FixedLogical, Logical, NamedKind, Schemas, Type, TypeId};

use super::{RECURSIVE, field, note, push};

pub(super) fn list(document: &Document, schema: &mut SchemaFields) {
    let mut walk = Walk { types: document.schemas(), schema, ancestors: Vec::new() };
    let root = document.root();
    walk.schema.name = document.record_name().unwrap_or_else(|| walk.type_name(root));
    walk.schema.doc = walk.doc(root);
    walk.expand(root, "", None);
}

struct Walk<'a> {
    types: &'a Schemas,
    schema: &'a mut SchemaFields,
    /// The records that are being expanded.
    ancestors: Vec<TypeId>,
}

impl Walk<'_> {
    /// Adds the fields of every record within the type `of`. `owner` is the index of the field that has this type.
    fn expand(&mut self, of: &Type, path: &str, owner: Option<usize>) {
        let types = self.types;
        match of {
            Type::Array(items) => self.expand(items, &format!("{path}[]"), owner),
            Type::Map(values) => self.expand(values, &field(path, "*", String::new()).path, owner),
            Type::Union(branches) => {
                let is_record = |branch: &&Type| matches!(branch, Type::Named(id) if matches!(types.get(*id).kind, NamedKind::Record(_)));
                let is_ambiguous = branches.iter().filter(is_record).count() > 1;
                for branch in branches {
                    let name = if is_ambiguous && is_record(&branch) {
                        format!("({})", self.type_name(branch))
                    } else {
                        String::new()
                    };
                    self.expand(branch, &format!("{path}{name}"), owner);
                }
            }
            Type::Named(id) if self.ancestors.contains(id) => note(self.schema, owner, RECURSIVE),
            Type::Named(id) => {
                let NamedKind::Record(fields) = &types.get(*id).kind else { return };
                self.ancestors.push(*id);
                for member in fields {
                    if self.add(member, path).is_none() {
                        break;
                    }
                }
                self.ancestors.pop();
            }
            _ => {}
        }
    }

    fn add(&mut self, member: &Field, parent: &str) -> Option<()> {
        let mut row = field(parent, &member.name, self.type_name(&member.schema));
        row.default = member.default.as_ref().map(ToString::to_string);
        row.doc = member.doc.as_ref().map_or_else(|| self.doc(&member.schema), ToString::to_string);
        row.symbols = self.symbols(&member.schema);
        row.notes = member.aliases.iter().map(|alias| format!("alias {alias}")).collect();
        let path = row.path.clone();
        let index = push(self.schema, row, self.ancestors.len())?;
        self.expand(&member.schema, &path, Some(index));
        Some(())
    }

    /// The documentation of a named type, or of the items of an array.
    fn doc(&self, of: &Type) -> String {
        match of {
            Type::Named(id) => self.types.get(*id).doc.as_ref().map_or_default(ToString::to_string),
            Type::Array(items) => self.doc(items),
            _ => String::new(),
        }
    }

    fn symbols(&self, of: &Type) -> Vec<String> {
        match of {
            Type::Array(inner) | Type::Map(inner) => self.symbols(inner),
            Type::Union(branches) => branches.iter().flat_map(|branch| self.symbols(branch)).collect(),
            Type::Named(id) => match &self.types.get(*id).kind {
                NamedKind::Enum { symbols, .. } => symbols.iter().map(|symbol| symbol.name.to_string()).collect(),
                _ => Vec::new(),
            },
            _ => Vec::new(),
        }
    }

    fn type_name(&self, of: &Type) -> String {
        match of {
            Type::Null => "null".to_owned(),
            Type::Boolean => "boolean".to_owned(),
            Type::Int => "int".to_owned(),
            Type::Long => "long".to_owned(),
            Type::Float => "float".to_owned(),
            Type::Double => "double".to_owned(),
            Type::Bytes => "bytes".to_owned(),
            Type::String => "string".to_owned(),
            Type::Logical(logical) => logical_name(*logical),
            Type::Array(items) => format!("array<{}>", self.type_name(items)),
            Type::Map(values) => format!("map<{}>", self.type_name(values)),
            Type::Union(branches) => {
                branches.iter().map(|branch| self.type_name(branch)).collect::<Vec<_>>().join(" | ")
            }
            Type::Named(id) => {
                let named = self.types.get(*id);
                let name = &named.name.name;
                match &named.kind {
                    NamedKind::Record(_) => name.to_string(),
                    NamedKind::Enum { .. } => format!("enum {name}"),
                    NamedKind::Fixed { size, logical } => match logical {
                        None => format!("fixed[{size}]"),
                        Some(FixedLogical::Duration) => format!("fixed[{size}] (duration)"),
                        Some(FixedLogical::Uuid) => format!("fixed[{size}] (uuid)"),
                        Some(FixedLogical::Decimal { precision, scale }) => {
                            format!("fixed[{size}] (decimal {precision},{scale})")
                        }
                    },
                }
            }
        }
    }
}

fn logical_name(logical: Logical) -> String {
    let name = match logical {
        Logical::Date => "int (date)",
        Logical::TimeMillis => "int (time-millis)",
        Logical::TimeMicros => "long (time-micros)",
        Logical::TimestampMillis => "long (timestamp-millis)",
        Logical::TimestampMicros => "long (timestamp-micros)",
        Logical::TimestampNanos => "long (timestamp-nanos)",
        Logical::LocalTimestampMillis => "long (local-timestamp-millis)",
        Logical::LocalTimestampMicros => "long (local-timestamp-micros)",
        Logical::LocalTimestampNanos => "long (local-timestamp-nanos)",
        Logical::Uuid => "string (uuid)",
        Logical::Decimal { precision, scale } => return format!("bytes (decimal {precision},{scale})"),
    };
    name.to_owned()
}
