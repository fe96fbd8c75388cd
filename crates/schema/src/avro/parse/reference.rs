//! Resolves references to types by name.

use super::{Parser, Scope, Validation};
use crate::Finding;
use crate::avro::model::{FullName, Place, Type, TypeId};
use crate::avro::name::PRIMITIVES;
use crate::json::Json;
use crate::suggest::nearest;

/// The maximum number of unknown names that get a suggestion. Each search compares against every known name.
const MAX_SUGGESTIONS: usize = 20;

impl Parser<'_> {
    /// Resolves a name to a primitive, or to a named type: that of the file, of its references, or of any file.
    pub(super) fn reference(&mut self, written: &str, json: &Json, scope: Scope<'_>) -> Type {
        if let Some(primitive) = primitive(written) {
            return primitive;
        }
        let name = FullName::resolve(written, scope.namespace);
        let references = self.pins.references.get(&scope.file).map_or(&[][..], Vec::as_slice);
        if let Some(id) = [scope.file].iter().chain(references).find_map(|file| self.definition_for(&name, *file)) {
            return Type::Named(id);
        }
        if let Some(id) = self.names.get(&name).copied() {
            self.external_uses.push((name, scope.place(json.span)));
            return Type::Named(id);
        }
        if let Some(id) = self.without_namespace(&name, written, scope.place(json.span)) {
            return Type::Named(id);
        }
        let finding =
            Finding::error("schema::unknown-type", scope.place(json.span), format!("unknown type `{written}`")).label(
                if self.validation.is_registry() {
                    format!("neither the schema nor its references define `{name}`")
                } else {
                    format!("no schema file defines `{name}`")
                },
            );
        let finding = match self.hint(written, &name) {
            Some(hint) => finding.help(hint),
            None if self.validation.is_registry() => {
                finding.help("add the schema that defines it to the references, or correct the name")
            }
            None => finding.help("list the file that defines it under `schemas`, or correct the name"),
        };
        self.report(finding);
        Type::Null
    }

    /// Falls back to the null namespace, as Java does when the enclosing namespace lacks a simple name. Since Avro
    /// 1.12, the definition must end before the reference. Stored schemas are exempt, because earlier Avro versions did
    /// not require this.
    fn without_namespace(&self, name: &FullName, written: &str, at: Place) -> Option<TypeId> {
        if !self.validation.is_registry() || written.contains('.') || self.is_idl[at.file] {
            return None;
        }
        let id = self.names.get(&FullName { namespace: None, name: name.name.clone() }).copied()?;
        let file = self.types[id.0 as usize].place.file;
        let has_ended = file != at.file || self.definitions[id.0 as usize].span.end <= at.span.start;
        (has_ended || self.validation == Validation::Stored).then_some(id)
    }

    fn hint(&mut self, written: &str, name: &FullName) -> Option<String> {
        if let Some(hint) = foreign_name(written) {
            return Some(hint);
        }
        self.suggestions += 1;
        if self.suggestions > MAX_SUGGESTIONS {
            return None;
        }
        let elsewhere = self.names.keys().filter(|known| known.name == name.name).min();
        if let Some(known) = elsewhere {
            return Some(match &known.namespace {
                Some(_) => {
                    format!("did you mean `{known}`? An unqualified name is resolved in the enclosing namespace.")
                }
                None => format!("`{known}` is defined without a namespace; give its definition one, and use it here."),
            });
        }
        let known = self.names.keys().map(ToString::to_string);
        let suggestion =
            nearest(written, PRIMITIVES).map(str::to_owned).or_else(|| nearest(&name.to_string(), known))?;
        Some(format!("did you mean `{suggestion}`?"))
    }
}

fn primitive(name: &str) -> Option<Type> {
    Some(match name {
        "null" => Type::Null,
        "boolean" => Type::Boolean,
        "int" => Type::Int,
        "long" => Type::Long,
        "float" => Type::Float,
        "double" => Type::Double,
        "bytes" => Type::Bytes,
        "string" => Type::String,
        _ => return None,
    })
}

/// A hint for type names from other languages, and for logical types that are used as types.
fn foreign_name(written: &str) -> Option<String> {
    let avro = match written {
        "bool" => "boolean",
        "integer" | "int32" | "i32" | "short" | "byte" => "int",
        "int64" | "i64" | "bigint" => "long",
        "float32" | "f32" => "float",
        "float64" | "f64" | "number" => "double",
        "str" | "text" | "String" | "varchar" => "string",
        "binary" | "blob" => "bytes",
        _ => return logical_name(written),
    };
    Some(format!("did you mean `{avro}`?"))
}

fn logical_name(written: &str) -> Option<String> {
    let base = match written {
        "date" | "time-millis" => "int",
        "uuid" => "string",
        "decimal" => "bytes",
        _ if written.contains("time") && (written.ends_with("-millis") || written.ends_with("-micros")) => "long",
        _ => return None,
    };
    Some(format!("`{written}` is a logical type; write `{{\"type\": \"{base}\", \"logicalType\": \"{written}\"}}`."))
}
