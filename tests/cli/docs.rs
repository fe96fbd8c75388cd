//! Checks the documentation against the binary.

mod cookbook;
mod examples;
mod languages;
pub(crate) mod manual;
mod publishing;
mod python_applications;
mod spring_boot;
mod tables;
mod topic;
