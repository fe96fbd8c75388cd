//! Checks the documentation against the binary.

pub(crate) mod manual;
mod tutorial;
