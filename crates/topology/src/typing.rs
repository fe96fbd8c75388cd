//! The types of expressions, as far as they follow from schemas, literals and the signatures of `functions`.
//!
//! This is no Rust compiler: any type may be [`Type::Unknown`], and the compiler has the last word. But a type that it
//! does give is certain, so `lint` reports errors from it, and `resolve` derives schemas from it.
//!
//! * `model`: the types, and which of them match or convert.
//! * `catalog`: the fields of records in every format; `written`: types in Rust syntax.
//! * `scope`: the variables of an expression.
//! * `infer`: the type of every subexpression; `method`: that of a method call.
//! * `aggregate`: the result types of aggregate functions.
//! * `schema_text`: writes a type as an Avro, Protobuf or JSON schema.

mod model;
mod catalog;
mod written;
mod scope;
mod infer;
mod method;
mod aggregate;
mod schema_text;

pub(crate) use aggregate::result_type;
pub use catalog::Types;
pub(crate) use catalog::{Defined, Member};
pub use infer::{Typed, macro_arguments};
pub(crate) use infer::{is_arithmetic, is_comparison, is_logical};
pub use model::{Named, Record, Type};
pub(crate) use schema_text::{SchemaText, Unrepresentable};
pub(crate) use scope::record;
pub use scope::{ProcessorScope, Scope};
pub(crate) use written::Parameter;
