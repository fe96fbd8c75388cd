//! Lowers a SQL query to the stages that compute it.
//!
//! The result is the text of ordinary stages, which `resolve` reads like any others. So no later step knows SQL, and the
//! names and expressions that this module writes are a stored format: they identify the state of a query. It is no
//! optimiser. It only applies a condition to the input of a join that it concerns, and omits stages that change nothing.
//!
//! * Text: [`parse`] reads it within limits; [`error`] points into it.
//! * Values: [`kind`] has the types, [`expr`] the typed expressions, [`cast`] their conversions, and [`operator`] the
//!   operators. [`bind`] types the syntax, and resolves its names and functions.
//! * Rows: [`boundary`] describes the stages around the query, [`relation`] an intermediate result, and [`plan`] the steps
//!   that produce it. [`mod@lower`] adds the steps of each clause.
//! * Output: [`stages`] decides which steps and fields are needed, and [`rust`] writes their expressions.

mod error;
mod parse;
mod kind;
mod expr;
mod cast;
mod operator;
mod boundary;
mod plan;
mod relation;
mod bind;
mod lower;
mod rust;
mod stages;
#[cfg(test)]
mod tests;

pub(crate) use boundary::{Environment, Input, KeyType, Mode, Options, Target};
pub(crate) use error::{Error, INEXACT};
pub(crate) use lower::lower;
pub(crate) use parse::Query;
pub(crate) use stages::{Lowered, without_digest};
