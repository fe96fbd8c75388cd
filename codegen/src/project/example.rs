//! Generates the sample values that a scaffolded producer sends. They match the schema, and differ between records.
//!
//! Each is an expression that can use the variable `number: u32`.

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use schema::avro::{FixedLogical, Logical, NamedKind, TypeId};
use topology::internal::ir::{Payload, SchemaId};
use topology::internal::rust::RustType;

use crate::internal::services::fields;
use crate::internal::services::names::{Names, ident};
use crate::internal::services::types::path;

/// The maximum nesting depth of a sample. A record that must contain itself has no finite value.
const MAX_DEPTH: usize = 12;

pub(super) struct Examples<'a> {
    names: &'a Names<'a>,
}

impl<'a> Examples<'a> {
    pub(super) fn new(names: &'a Names<'a>) -> Self {
        Self { names }
    }

    /// A sample value as an argument of a producer's method.
    pub(super) fn argument(&self, payload: Payload, role: &str) -> Option<TokenStream> {
        Some(match payload {
            Payload::Nothing => quote!(&()),
            Payload::Bytes => quote!(&number.to_be_bytes()),
            Payload::String => {
                let format = format!("{role}-{{number}}");
                quote!(&format!(#format))
            }
            Payload::Int => quote!(number.cast_signed()),
            Payload::Long => quote!(i64::from(number)),
            Payload::Schema(_) if self.names.application_type(payload).is_some() => return None,
            Payload::Schema(schema) => {
                let record = self.record(schema)?;
                quote!(&#record)
            }
            // The type of the record selects the variant.
            Payload::OneOf(_) => {
                let schemas = self.names.topology.schemas_of(payload);
                schemas.into_iter().find_map(|schema| self.record(schema))?
            }
        })
    }

    fn record(&self, schema: SchemaId) -> Option<TokenStream> {
        let Some(root) = self.names.topology[schema].avro_root() else {
            // Protobuf and JSON Schema types all implement `Default`.
            let record = self.names.schema(schema);
            // A field named `default` may have a getter that hides `Default::default`.
            let is_hidden =
                fields::in_scope(self.names, Payload::Schema(schema)).iter().any(|field| field.ident == "default");
            return Some(if is_hidden { quote!(<#record as Default>::default()) } else { quote!(#record::default()) });
        };
        self.named(root, 0)
    }

    fn value(&self, rust_type: &RustType, name: &str, depth: usize) -> Option<TokenStream> {
        if depth > MAX_DEPTH {
            return None;
        }
        Some(match rust_type {
            RustType::Unit => quote!(()),
            RustType::Bool => quote!(true),
            RustType::I32 => quote!(1),
            RustType::I64 => quote!(i64::from(number)),
            RustType::F32 => quote!(1.0),
            RustType::F64 => quote!(f64::from(number)),
            RustType::Bytes | RustType::Vec(_) => quote!(Vec::new()),
            RustType::Map(_) => quote!(std::collections::BTreeMap::new()),
            RustType::String => {
                let format = format!("{name}-{{number}}");
                quote!(format!(#format))
            }
            RustType::Option(..) => quote!(None),
            RustType::Logical(
                instant @ (Logical::TimestampMillis | Logical::TimestampMicros | Logical::TimestampNanos),
            ) => self
                .names
                .reexported_type(*instant)
                .map_or_else(|| quote!(Default::default()), |name| quote!(events::#name::now())),
            // With this precision, every `u32` fits.
            RustType::Logical(decimal @ Logical::Decimal { precision: 10.., .. })
                if let Some(name) = self.names.reexported_type(*decimal) =>
            {
                quote!(events::#name::from_unscaled(i128::from(number)))
            }
            RustType::Logical(_) => quote!(Default::default()),
            RustType::Boxed(inner) => {
                let inner = self.value(inner, name, depth + 1)?;
                quote!(Box::new(#inner))
            }
            RustType::Named(id) => self.named(*id, depth + 1)?,
            RustType::Union(id) => {
                let union = self.names.types.union(*id);
                if union.null.is_some() {
                    return Some(quote!(None));
                }
                let enum_path = path(&union.path);
                union.variants.iter().find_map(|variant| {
                    let value = self.value(&variant.rust_type, name, depth + 1)?;
                    let variant = ident(&variant.ident);
                    Some(quote!(#enum_path::#variant(#value)))
                })?
            }
        })
    }

    fn named(&self, id: TypeId, depth: usize) -> Option<TokenStream> {
        let path = self.names.record(id);
        match &self.names.topology.avro.get(id).kind {
            // Calls `new`, so that the code still compiles when a field with a default is added to the schema.
            NamedKind::Record(fields) => {
                let (signature, rust_fields) = (self.names.signature(id), self.names.types.fields(id));
                let argument =
                    |index: &usize| self.value(&rust_fields[*index].rust_type, &fields[*index].name, depth + 1);
                let arguments: Option<Vec<TokenStream>> = signature.field_indexes.iter().map(argument).collect();
                Some(self.names.new_record(id, &signature, &arguments?))
            }
            NamedKind::Enum { .. } => {
                let first = ident(self.names.types.symbols(id).first()?);
                Some(quote!(#path::#first))
            }
            NamedKind::Fixed { logical: Some(FixedLogical::Decimal { .. }), .. } => Some(quote!(#path::default())),
            NamedKind::Fixed { logical: Some(_), .. } => Some(quote!(#path(Default::default()))),
            NamedKind::Fixed { logical: None, size } => {
                let size = Literal::u32_unsuffixed(*size);
                Some(quote!(#path([0; #size])))
            }
        }
    }
}
