//! Checks the documentation against the binary.

mod languages;
pub(crate) mod manual;
mod publishing;
mod tutorial;
mod upgrading;
