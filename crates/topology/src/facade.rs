//! The released API, on top of the IR.
//!
//! Programs build the released structs with literals and match their enums exhaustively, so those types can never
//! change. Each is therefore a *view* of the IR type with the same name, and each released function converts its
//! arguments, calls its counterpart and converts the result. Types that have not changed are shared with the IR.
//!
//! A view has no field for what was added later, or shows the closest thing that it can express. Converting it back takes
//! those facts from its *original*: the value of which it was made, which the released [`Topology`](public::Topology)
//! retains.
//!
//! * `view`: the conversions. [`bridge`] offers them to the facades of other crates.
//! * `topology`: the released topology; `queries`: its methods.
//! * `topic`, `service`, `flow`, `operation`, `aggregate`, `environment` and `schema`: the views of the declarations.
//! * `project`: loaded projects. `analysis`: methods of shared types that take a topology.
//! * [`public`]: the released paths.

#[macro_use]
mod view;
mod topology;
mod queries;
mod topic;
mod service;
mod flow;
mod operation;
mod aggregate;
mod environment;
mod schema;
mod project;
mod analysis;
pub mod bridge;
pub(crate) mod public;
