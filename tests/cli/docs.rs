//! Checks the documentation against the binary.

mod languages;
pub(crate) mod manual;
mod publishing;
mod python_applications;
mod spring_boot;
mod topic;
mod tutorial;
mod upgrading;
