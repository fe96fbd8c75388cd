//! Runs each command across all kinds of resource: observe, plan, apply, undo and drift.
//!
//! `order` names the kinds and orders them. The other modules add what applies to every kind: ownership, the lease, the
//! run history, and the comparison of risks with the reviewed plan. They have special rules for topics, subjects, ACLs
//! and users, and treat all other kinds alike.

pub(crate) mod order;
pub(crate) mod observe;
pub(crate) mod plan;
pub(crate) mod ownership;
pub(crate) mod apply;
pub(crate) mod runs;
pub(crate) mod undo;
pub(crate) mod drift;
pub(crate) mod render;
