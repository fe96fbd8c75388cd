//! The Rust names and types of schemas in generated code.

pub use crate::internal::rust::{
    NullPlace, Part, RustField, RustType, RustTypes, TypePath, Union, UnionId, Variant, aggregate, default, ident,
    shape, traits,
};

/// The Rust types of JSON Schemas.
pub mod json {
    use crate::facade::schema::Schema;
    use crate::facade::view::View as _;
    use crate::internal::rust::json;
    pub use crate::internal::rust::json::{
        Definition, DefinitionId, Fallback, Field, JsonTypes, Kind, Shape, camel_case,
    };

    /// The fields of a schema whose root is an object.
    pub fn fields(schema: &Schema, document: &schema::json_schema::Document) -> Option<Vec<Field>> {
        json::fields(&schema.to_model(None), document)
    }
}

/// The fields of records, in any schema format.
pub mod record {
    use super::RustType;
    use crate::facade::schema::Schema;
    use crate::facade::view::View as _;
    use crate::internal::rust::record;
    pub use crate::internal::rust::record::RecordField;

    /// The fields of a schema's records, if they have fields.
    pub fn fields(schema: &Schema, avro: &schema::avro::Schemas) -> Option<Vec<RecordField>> {
        record::fields(&schema.to_model(None), avro)
    }

    /// The type of a field that an aggregate function writes.
    pub fn aggregated_type(schema: &Schema, avro: &schema::avro::Schemas, name: &str) -> Option<RustType> {
        record::aggregated_type(&schema.to_model(None), avro, name)
    }
}
